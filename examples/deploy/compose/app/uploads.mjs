// Stores a document on the volume that it shares with the worker, and queues it.
import { randomUUID } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { serve } from './serve.mjs';
import { redis, sql } from './stores.mjs';

serve(8001, async (request) => {
  if (request.method !== 'POST') return [405, 'Use POST\n'];
  const file = randomUUID();
  await writeFile(`/uploads/${file}`, request, { flush: true });
  const id = await sql(`INSERT INTO documents (file) VALUES ('${file}') RETURNING id`);
  await redis('RPUSH', 'queue', file);
  return [201, id];
});

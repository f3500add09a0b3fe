// Counts the words of queued documents. A document leaves the queue last, so a restart loses no work.
import { readFile } from 'node:fs/promises';
import { redis, sql } from './stores.mjs';

process.on('SIGTERM', () => process.exit());

for (;;) {
  // Moving the first entry to its own place waits for one without removing it.
  const file = (await redis('BLMOVE', 'queue', 'queue', 'LEFT', 'LEFT', '10')).trim();
  if (file === '') continue;
  const words = (await readFile(`/uploads/${file}`, 'utf8')).match(/\S+/g)?.length ?? 0;
  const id = await sql(`UPDATE documents SET words = ${words} WHERE file = '${file}' AND words IS NULL RETURNING id`);
  if (id !== '') await redis('INCRBY', 'total', `${words}`);
  await redis('LREM', 'queue', '1', file);
  process.stdout.write(`${file} has ${words} words\n`);
}

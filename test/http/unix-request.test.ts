import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { keeperClient } from '../../src/apps/storage/pool/client.ts';
import { treeClient } from '../../src/lithos/tree/client.ts';

/** Closes the connection instead of answering the requests with these numbers, as a daemon that restarts does. */
async function daemon(...unanswered: readonly number[]) {
  const folder = mkdtempSync(join(tmpdir(), 'kept-'));
  const seen = { requests: 0, connections: 0 };
  const server = createServer((asked, reply) => {
    if (unanswered.includes(++seen.requests)) asked.socket.destroy();
    else reply.end('{"value": {"pool": {"kind": "none", "obstacle": null}, "volumes": {}}, "containers": []}');
  }).on('connection', () => seen.connections++);
  onTestFinished(() => {
    server.close();
    rmSync(folder, { recursive: true });
  });
  const path = join(folder, 'socket');
  await once(server.listen(path), 'listening');
  return { path, seen };
}

describe.each([
  ['the status of the tree', (path: string) => treeClient(path).status()],
  ['the list of the keeper', (path: string) => keeperClient(path).list()],
])('%s', (_, ask) => {
  it('uses one connection, and a new one if the daemon has closed it', async () => {
    const { path, seen } = await daemon(3);
    for (let count = 0; count < 4; count++) await ask(path);
    expect(seen).toEqual({ requests: 5, connections: 2 });
  });

  it('fails if the daemon closes a new connection', async () => {
    await expect(ask((await daemon(1)).path)).rejects.toThrow();
  });
});

it('never repeats a request that changes something', async () => {
  const { path, seen } = await daemon(2);
  await treeClient(path).status();
  await expect(treeClient(path).restart('app@shop/web.0', 'anna')).rejects.toThrow('ECONNRESET');
  expect(seen).toEqual({ requests: 2, connections: 2 });
});

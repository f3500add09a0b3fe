import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { treeClient } from '../../src/lithos/tree/client.ts';

it('a tree that exits before its answer has shut down, but has not reloaded', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'tree-'));
  const server = createServer((request) => request.socket.destroy()).listen(join(dir, 'tree.sock'));
  onTestFinished(() => {
    server.close();
    rmSync(dir, { recursive: true });
  });
  await once(server, 'listening');
  const tree = treeClient(join(dir, 'tree.sock'));
  await expect(tree.shutdown()).resolves.toBeUndefined();
  await expect(tree.reload()).rejects.toThrow('ECONNRESET');
});

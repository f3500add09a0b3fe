import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { type TreeClient, treeClient } from '../../src/lithos/tree/client.ts';

async function treeThatAnswers(answer: unknown): Promise<TreeClient> {
  const dir = mkdtempSync(join(tmpdir(), 'tree-'));
  const server = createServer((_, reply) => reply.end(JSON.stringify(answer))).listen(join(dir, 'tree.sock'));
  onTestFinished(() => {
    server.close();
    rmSync(dir, { recursive: true });
  });
  await once(server, 'listening');
  return treeClient(join(dir, 'tree.sock'));
}

it('the status of another version passes with the fields that it has', async () => {
  const status = { version: '9.0.0', containers: [{ name: 'box/web.0', phase: 'moving', later: 1 }], later: [] };
  expect(await (await treeThatAnswers(status)).status()).toEqual(status);
});

it.each([null, {}, { containers: [null] }])('the answer %j is an error that names the socket', async (answer) => {
  const tree = await treeThatAnswers(answer);
  await expect(tree.status()).rejects.toThrow('tree.sock: its answer is invalid: expected a status');
  await expect(tree.floating()).rejects.toThrow('tree.sock: its answer is invalid');
});

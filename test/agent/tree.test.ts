import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { NoMaster, treeOf } from '../../src/agent/containers/tree.ts';

const folder = mkdtempSync(join(tmpdir(), 'tree-'));
afterAll(() => rmSync(folder, { recursive: true }));

it('the tree of a host has its last answer while it is busy, and none after it has ended', async () => {
  const master = join(folder, 'master.yaml');
  const { status } = treeOf(master);
  await expect(status()).rejects.toBeInstanceOf(NoMaster);
  writeFileSync(master, 'runtime-dir: 3\n');
  await expect(status()).rejects.toThrow(`${master}:1`);
  writeFileSync(master, `runtime-dir: ${folder}\n`);
  let isBusy = true;
  const tree = createServer((_, reply) => {
    if (!isBusy) reply.end('{"version":"1"}');
  }).listen(join(folder, 'tree.sock'));
  await once(tree, 'listening');
  await expect(status()).rejects.toThrow('no answer for');
  isBusy = false;
  expect(await status()).toEqual({ version: '1' });
  isBusy = true;
  expect(await status()).toEqual({ version: '1' });
  tree.closeAllConnections();
  tree.close();
  await once(tree, 'close');
  await expect(status()).rejects.toThrow('no tree is running');
});

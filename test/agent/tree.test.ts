import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { NoMaster, treeOf } from '../../src/agent/tree.ts';
import { changeFeed } from '../../src/lithos/tree/change-feed.ts';
import { until } from '../support/until.ts';

const folder = mkdtempSync(join(tmpdir(), 'tree-'));
afterAll(() => rmSync(folder, { recursive: true }));

it('an answer of the tree is used again only while the tree would announce a change', async () => {
  const dir = mkdtempSync(join(folder, 'watched-'));
  writeFileSync(join(dir, 'master.yaml'), `runtime-dir: ${dir}\n`);
  vi.useFakeTimers({ toFake: ['performance'] });
  const [feed, leaving, counts] = [changeFeed(), new AbortController(), { asked: 0, told: 0 }];
  const server = createServer(({ url }, reply) =>
    url === '/v1/changes' ? feed.add(reply) : reply.end(`{"pid":${++counts.asked},"containers":[]}`),
  ).listen(join(dir, 'tree.sock'));
  onTestFinished(() => {
    vi.useRealTimers();
    leaving.abort();
    server.close();
  });
  await once(server, 'listening');
  const tree = treeOf(join(dir, 'master.yaml'));
  const asksAgain = async (): Promise<boolean> => {
    const before = counts.asked;
    await tree.recentStatus();
    return counts.asked > before;
  };
  expect([await asksAgain(), await asksAgain()]).toEqual([true, true]);
  tree.watch(() => counts.told++, leaving.signal);
  await until(tree.isWatched);
  expect([await asksAgain(), await asksAgain()]).toEqual([true, false]);
  feed.changed();
  await until(() => counts.told === 2);
  expect([await asksAgain(), await asksAgain()]).toEqual([true, false]);
  server.closeAllConnections();
  await until(() => !tree.isWatched());
  expect([counts.told, await asksAgain(), await asksAgain()]).toEqual([3, true, true]);
});

it('the tree of a host has its last answer while it is busy, and none after it has ended', async () => {
  const master = join(folder, 'master.yaml');
  const { status } = treeOf(master);
  await expect(status()).rejects.toBeInstanceOf(NoMaster);
  writeFileSync(master, 'runtime-dir: 3\n');
  await expect(status()).rejects.toThrow(`${master}:1`);
  writeFileSync(master, `runtime-dir: ${folder}\n`);
  let isBusy = true;
  const tree = createServer((_, reply) => {
    if (!isBusy) reply.end('{"version":"1","containers":[]}');
  }).listen(join(folder, 'tree.sock'));
  await once(tree, 'listening');
  await expect(status()).rejects.toThrow('no answer for');
  isBusy = false;
  expect(await status()).toEqual({ version: '1', containers: [] });
  isBusy = true;
  expect(await status()).toEqual({ version: '1', containers: [] });
  tree.closeAllConnections();
  tree.close();
  await once(tree, 'close');
  await expect(status()).rejects.toThrow('no supervisor is running');
});

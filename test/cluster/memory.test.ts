import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { openMemory } from '../../src/cluster/memory.ts';

let folder: string;
let lines: string[];
const log = (line: string) => lines.push(line);
const open = (wallMs: number) => openMemory(folder, wallMs, log);

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'stellwerk-memory-'));
  lines = [];
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

test('the number of a start always increases, even if the clock was set back', async () => {
  expect((await open(5_000)).life).toBe(5_000);
  expect((await open(9_000)).life).toBe(9_000);
  expect((await open(1_000)).life).toBe(9_001);
  expect((await open(1_000)).life).toBe(9_002);
  expect(lines).toEqual([]);
});

test('the peers are restored after a restart, and of several writes the newest one remains', async () => {
  const memory = await open(1);
  expect(memory.peers).toEqual([]);
  const writes = [1, 2, 3, 4].map((port) => memory.remember([`127.0.0.1:${port}`, '[::1]:9'], 2));
  await Promise.all(writes);
  expect(await open(2)).toMatchObject({ peers: ['127.0.0.1:4', '[::1]:9'], others: 2 });
  expect(readFileSync(join(folder, 'peers.json'), 'utf8')).toBe(
    '{"ip_addresses":["127.0.0.1:4","[::1]:9"],"nodes":2}\n',
  );
  expect(readdirSync(folder).sort()).toEqual(['life', 'peers.json']);
});

test('a new peer is stored after an unchanged list, and after a failed write', async () => {
  const memory = await open(1);
  const [one, two] = [['127.0.0.1:1'], ['127.0.0.1:1', '127.0.0.1:2']];
  for (const peers of [one, one, two]) await memory.remember(peers, peers.length);
  expect((await open(2)).others).toBe(2);
  rmSync(join(folder, 'peers.json'));
  mkdirSync(join(folder, 'peers.json'));
  await memory.remember(one, 1);
  rmSync(join(folder, 'peers.json'), { recursive: true });
  await memory.remember(one, 1);
  expect((await open(3)).others).toBe(1);
});

test('the ids of the peers are restored, and a list that is none does not count', async () => {
  const ids = ['1'.repeat(32), '2'.repeat(32)];
  const memory = await open(1);
  expect(memory.ids).toBeNull();
  await memory.remember(['127.0.0.1:1', '127.0.0.1:2'], 2, ids);
  expect(await open(2)).toMatchObject({ others: 2, ids });
  writeFileSync(join(folder, 'peers.json'), '{"ip_addresses":["127.0.0.1:1"],"nodes":1,"ids":["node1"]}');
  expect(await open(3)).toMatchObject({ others: 1, ids: null });
});

test.each([
  ['life', '', 'not the number of a start'],
  ['life', '12', 'not the number of a start'],
  ['life', '999999999999999\n', 'not the number of a start'],
  ['peers.json', '{"ip_addresses":["127.0.0.1', /JSON/],
  ['peers.json', '[]', 'ip_addresses: is missing'],
  ['peers.json', '{"ip_addresses":["127.0.0.1:1","node2:1"]}', 'ip_addresses.1: is not IP:PORT'],
])('a damaged %s %j is said, and the start goes on without it', async (name, text, reason) => {
  writeFileSync(join(folder, name), text);
  const memory = await open(7_000);
  expect(memory).toMatchObject({ life: 7_000, peers: [] });
  expect(lines).toHaveLength(1);
  expect(lines[0]).toMatch(reason);
  expect(lines[0]).toContain(join(folder, name));
  await memory.remember(['127.0.0.1:1'], 1);
  expect(await open(7_000)).toMatchObject({ life: 7_001, peers: ['127.0.0.1:1'] });
});

test.each([
  ['{"ip_addresses":["127.0.0.1:1"]}', 0],
  ['{"ip_addresses":["127.0.0.1:1"],"nodes":7}', 1],
  ['{"ip_addresses":["127.0.0.1:1"],"nodes":-1}', 0],
  ['{"ip_addresses":["127.0.0.1:1"],"nodes":"1"}', 0],
])('%s speaks of %d others', async (text, others) => {
  writeFileSync(join(folder, 'peers.json'), text);
  expect(await open(1)).toMatchObject({ peers: ['127.0.0.1:1'], others });
});

test('arbitrary bytes in both files never prevent a start', async () => {
  await fc.assert(
    fc.property(fc.uint8Array(), fc.uint8Array(), async (life, peers) => {
      writeFileSync(join(folder, 'life'), life);
      writeFileSync(join(folder, 'peers.json'), peers);
      const memory = await open(7_000);
      expect(Number.isSafeInteger(memory.life)).toBe(true);
    }),
    { numRuns: 50 },
  );
});

test('a folder that is not writable is reported, and the start continues', async () => {
  const file = join(folder, 'file');
  writeFileSync(file, '');
  folder = join(file, 'below');
  const memory = await open(5);
  await memory.remember(['127.0.0.1:1'], 1);
  expect(memory).toMatchObject({ life: 5, peers: [] });
  expect(lines.join('\n')).toMatch(/cannot be written, going on/);
  folder = file;
  rmSync(file);
  mkdirSync(file);
});

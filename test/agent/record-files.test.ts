import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { storageFindings } from '../../src/agent/problems/storage.ts';
import { openRecords, type RecordStore } from '../../src/agent/records/store.ts';
import { keptFilesIn } from '../../src/formats/stored-file.ts';

const [a, b, c] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2), Buffer.alloc(32, 3)];
let folder = '';
let running: RecordStore | undefined;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'record-files-'));
});
afterEach(() => {
  running?.stop();
  rmSync(folder, { recursive: true });
});

/** Starts the store of a single node again, with these cluster keys. */
function restart(...keys: readonly Uint8Array[]): RecordStore {
  running?.stop();
  running = openRecords({
    storageDir: folder,
    keys,
    peers: { members: () => [], onChange: () => () => {} },
    needed: () => 1,
    http: { postJson: () => Promise.reject(new Error('there are no peers')) },
    nowMs: Date.now,
    random: Math.random,
    log() {},
  });
  return running;
}

const findingsOf = (store: RecordStore) => storageFindings({ records: store.facts(), keptFiles: keptFilesIn(folder) });

test.each([
  ['in three steps', [[a, b], [b, a], [b]]],
  ['without the second step', [[a, b], [b]]],
  ['without the first step', [[b, a], [b]]],
  ['and changed back', [[a, b], [b, a], [a]]],
])('records stay if the key is changed %s', async (_, steps) => {
  await restart(a).set({ 'persons/anna': 1 });
  for (const keys of steps) expect(restart(...keys).get('persons/anna')).toBe(1);
  expect(readdirSync(folder)).toEqual(['records.json']);
});

test('records of version 0.2.0 stay through a change of the key', () => {
  const key = Buffer.from('29d7f7c8dc6ab0b08f1ea098ce49a8d9f99be207f9b31f37992027e6fba5b04f', 'hex');
  const records = [
    {
      key: 'people/anna',
      value: {
        role: 'admin',
        schedulerRoles: null,
        digest: 'f8cd33b4ec7850752e76338110aaeb15fd5a6de360f83724ffa75eeca67a45ce',
        at: 1798255146435,
      },
      at: 1798255148129,
      mac: '736debad79dc6746fc8c091af37b018de586ebeccc67edd82d7e3d06d9982616',
    },
  ];
  writeFileSync(join(folder, 'records.json'), JSON.stringify({ version: 1, records }));
  for (const keys of [[key], [key, b], [b, key], [b]])
    expect(restart(...keys).get('people/anna')).toEqual(records[0]?.value);
});

test('unverified records have no effect, are reported, and return with their key', async () => {
  await restart(a).set({ 'persons/anna': 1, 'persons/bob': 1, 'app-values/shop:KEY': 1 });
  const store = restart(b);
  await store.set({ 'persons/bob': 2 });
  expect([...store.all('persons')]).toEqual([['bob', 2]]);
  expect([store.isComplete('persons'), store.isComplete('drained')]).toEqual([false, true]);
  expect(findingsOf(restart(b))).toMatchObject([
    { kind: 'records-unverified', message: expect.stringContaining('(app-values: 1, persons: 1)') },
  ]);
  expect(Object.fromEntries(restart(b, a).all('persons'))).toEqual({ anna: 1, bob: 2 });
  expect(readdirSync(folder)).toEqual(['records.json']);
});

test('deleting the file of unverified records gives them up', async () => {
  await restart(a).set({ 'persons/anna': 1 });
  const store = restart(b);
  rmSync(findingsOf(store)[0]?.file ?? '');
  expect(findingsOf(store)).toEqual([]);
  expect(findingsOf(restart(b))).toEqual([]);
});

test('unverified records stay if they cannot be moved to their own file', async () => {
  await restart(a).set({ 'persons/anna': 1 });
  mkdirSync(join(folder, 'records-unverified.json.new'));
  await restart(b).set({ 'persons/bob': 1 });
  expect([...restart(a, b).all('persons').keys()]).toEqual(['anna', 'bob']);
});

test('no sequence of key files loses a record', async () => {
  const keyFiles = fc.array(fc.shuffledSubarray([a, b, c], { minLength: 1 }), { maxLength: 6 });
  const property = fc.property(keyFiles, async (steps) => {
    for (const name of readdirSync(folder)) rmSync(join(folder, name));
    for (const [step, keys] of steps.entries())
      await restart(...keys).set({ [`persons/p${step}`]: 1, 'last/step': step });
    const store = restart(a, b, c);
    expect([store.all('persons').size, store.get('last/step') ?? -1]).toEqual([steps.length, steps.length - 1]);
  });
  await fc.assert(property, { numRuns: 20 });
});

test('a file of a later version is refused by name, and stays as it is', async () => {
  await restart(a).set({ 'persons/anna': 1 });
  const file = join(folder, 'records.json');
  const later = readFileSync(file, 'utf8').replace('"version":1', '"version":2');
  writeFileSync(file, later);
  expect(() => restart(a)).toThrow(`${file}: the list of shared records has format 2`);
  expect([readFileSync(file, 'utf8'), keptFilesIn(folder)]).toEqual([later, []]);
});

test('a file that is cut is kept and reported, and is merged after a repair', async () => {
  const damage = (text: string) => text.slice(0, 40);
  await restart(a).set({ 'persons/anna': 1 });
  const text = readFileSync(join(folder, 'records.json'), 'utf8');
  writeFileSync(join(folder, 'records.json'), damage(text));
  await restart(a).set({ 'persons/bob': 1 });
  const kept = join(folder, 'damaged-1.records.json');
  expect(findingsOf(restart(a))).toMatchObject([{ kind: 'file-damaged', severity: 'error', file: kept }]);
  expect(running?.isComplete('own-certificate')).toBe(false);
  expect(readFileSync(kept, 'utf8')).toBe(damage(text));
  writeFileSync(kept, text);
  expect([...restart(a).all('persons').keys()]).toEqual(['anna', 'bob']);
  expect(keptFilesIn(folder)).toEqual([]);
});

test('a start with the same keys writes nothing', async () => {
  await restart(c).set({ 'persons/anna': 1 });
  await restart(a, b).set({ 'persons/bob': 1 });
  const times = () => readdirSync(folder).map((name) => statSync(join(folder, name), { bigint: true }).ctimeNs);
  const before = times();
  restart(a, b);
  expect(times()).toEqual(before);
});

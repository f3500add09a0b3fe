import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { macOf } from '../../src/agent/records/merge.ts';
import { openRecords, type RecordStore } from '../../src/agent/records/store.ts';
import { doubtedAtBoot } from '../../src/features/access/agent/boot-doubt.ts';
import { peopleOf, tokenHolders } from '../../src/features/access/token-holders.ts';
import { digestOf, readTokens } from '../../src/http/access/token.ts';

const key = Buffer.alloc(32, 1);
let folder = '';
let records: RecordStore;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'holders-'));
  records = openRecords({
    needed: () => 1,
    storageDir: folder,
    keys: [key],
    peers: { members: () => [], onChange: () => () => {} },
    http: { postJson: () => Promise.reject(new Error('there are no other hosts')) },
    nowMs: Date.now,
    random: Math.random,
    log() {},
  });
});
afterEach(() => {
  records.stop();
  rmSync(folder, { recursive: true });
});

const person = { role: 'act', schedulerRoles: ['web'], digest: digestOf('annas'), at: 1 };

describe('the accepted tokens', () => {
  it('are those of the file and of the people, as they are now', async () => {
    const file = join(folder, 'tokens');
    writeFileSync(file, 'ci view one\n');
    const warnings: string[] = [];
    const people = peopleOf(records, [key]);
    const holders = tokenHolders(file, readTokens('ci view one\n', file), people, (line) => warnings.push(line));
    let told = 0;
    const quiet = holders.onChange(() => {
      told += 1;
    });
    const names = () => holders.now().map(({ name, role }) => `${name} ${role}`);

    await records.set({ 'people/anna': person });
    expect(names()).toEqual(['anna act', 'ci view']);
    expect(holders.now()[0]).toEqual({ name: 'anna', role: 'act', schedulerRoles: ['web'], digest: digestOf('annas') });
    writeFileSync(file, 'ci act one\nops admin two\n');
    holders.reload();
    expect(names()).toEqual(['anna act', 'ci act', 'ops admin']);
    writeFileSync(file, 'ci root one\n');
    holders.reload();
    expect(names()).toEqual(['anna act', 'ci act', 'ops admin']);
    expect(warnings).toEqual([expect.stringContaining(`${file}:1: no such ROLE`)]);
    await records.set({ 'people/anna': null });
    expect(names()).toEqual(['ci act', 'ops admin']);
    expect(told).toBe(3);
    quiet();
    await records.set({ 'people/anna': person });
    expect(told).toBe(3);
  });

  it('do not include people of a cluster without a key, or records that make no sense', async () => {
    await records.set({ 'people/anna': person });
    expect(peopleOf(records, []).now()).toEqual([]);
    await records.set({ 'people/cluster': person });
    // The store refuses to write these, so they come from another host.
    const odd = {
      ben: { ...person, role: 'root' },
      carl: { ...person, digest: 'x' },
      dora: { ...person, schedulerRoles: 'web' },
      emil: 'admin',
      finn: { ...person, role: 'admin' },
    };
    const sent = Object.entries(odd).map(([name, value]) => ({ key: `people/${name}`, value, at: 1 }));
    await records.route.handle({
      body: { records: sent.map((each) => ({ ...each, mac: macOf(key, each) })) },
    } as never);
    expect(records.all('people').size).toBe(7);
    expect(
      peopleOf(records, [key])
        .now()
        .map(({ name }) => name),
    ).toEqual(['anna']);
  });
});

it.each(['hasCompared', 'isAlone'] as const)('people are doubted after a boot until the host %s', async (end) => {
  await records.set({ 'people/anna': person });
  const [known, stops] = [{ hasCompared: false, isAlone: false }, []];
  const people = doubtedAtBoot(
    peopleOf(records, [key]),
    { hasCompared: () => known.hasCompared },
    () => !known.isAlone,
    { stops },
  );
  expect(people.now()).toMatchObject([{ isDoubted: true }]);
  known[end] = true;
  await new Promise<void>((resolve) => people.onChange(resolve));
  expect(people.now()[0]).not.toHaveProperty('isDoubted');
});

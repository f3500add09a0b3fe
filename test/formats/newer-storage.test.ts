import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { readChoices } from '../../src/apps/setup/choices.ts';
import { Receiver, type ReceiverOptions } from '../../src/apps/storage/durability/receiver.ts';
import { change, planOf } from '../../src/apps/storage/pool/live.ts';
import { readPoolSettings, writePoolSettings } from '../../src/apps/storage/pool/pool.ts';
import { Store } from '../../src/apps/storage/pool/store.ts';
import { backupNamed, encodedTag, readCatalog } from '../../src/features/backups/catalog.ts';
import { requireKnownFormats } from '../../src/lithos/tree/known-formats.ts';
import { claimVolume } from '../../src/lithos/volumes/identity.ts';
import { lockPathOf } from '../../src/lithos/volumes/pool.ts';
import { writeVolumeRecord } from '../../src/lithos/volumes/record.ts';
import { Ledger } from '../../src/sync/placer/ledger.ts';

let top = '';
beforeEach(() => {
  top = mkdtempSync(join(tmpdir(), 'formats-'));
});
afterEach(() => rmSync(top, { recursive: true }));

const at = (path: string): string => join(top, path);
const id = '20270101T000000-0123abcd';
const snapshot = `v/.snapshots/shop/db/${id}/snapshot.json`;
const store = (): Store => new Store(at('v'));

function startTree(): void {
  const folders = { runtimeDir: at('run'), processesDir: at('processes'), stateDir: at('state') };
  requireKnownFormats({ path: at('master.yaml'), ...folders });
}

function listSnapshots(): unknown {
  mkdirSync(join(dirname(at(snapshot)), 'data'));
  return store().snapshots('shop/db');
}

describe('a file of a newer format', () => {
  const record = { id: 'a', generation: 1, usedAtMs: 0, folder: null };
  const claim = () =>
    claimVolume(at('v/shop/db'), { ...record, content: 'empty' }, { nowMs: 0, holder: null } as never);
  const replace = () => change({ live: () => at('v/shop/db') } as never, 'shop/db', () => expect.fail('no plan'));

  it.each<[string, string, string, () => unknown]>([
    ['run/journal.json', 'version', 'the journal of the tree', startTree],
    ['run/doors.json', 'format', 'the table of doors', startTree],
    ['processes/.doors.json', 'format', 'the table of doors', startTree],
    ['processes/.machine.json', 'version', 'the record of the machine', startTree],
    ['floating/table.json', 'version', 'the table of floating addresses', startTree],
    ['state/box/web.0/definition.json', 'format', 'the definition of a container', startTree],
    ['state/box/web.0/status', 'version', 'the status of a container', startTree],
    ['ledger.json', 'version', 'the ledger of images', () => new Ledger(at('ledger.json'))],
    ['v.pool/settings.json', 'format', 'the description of the pool', () => readPoolSettings(at('v'))],
    [
      'v.pool/settings.json',
      'format',
      'the description of the pool',
      () => writePoolSettings(at('v'), { kind: 'file' }),
    ],
    ['v/shop/.db.volume', 'format', 'the record of a volume', () => writeVolumeRecord(at('v/shop/db'), record)],
    [
      'v/.snapshots/shop/db/notes.json',
      'format',
      'the list of notes about a volume',
      () => store().note('shop/db', {}),
    ],
    ['v/shop/.db.volume', 'format', 'the record of a volume', claim],
    ['v/shop/.db.volume', 'format', 'the record of a volume', replace],
    [lockPathOf('v/shop/db'), 'format', 'the plan for the change of a volume', () => planOf(at('v/shop/db'))],
    ['setup.json', 'format', 'the list of choices of setup', () => readChoices(top)],
    [snapshot, 'format', 'the description of a snapshot', listSnapshots],
    [snapshot, 'format', 'the description of a snapshot', () => store().sweep('shop/db')],
  ])('%s with its number in "%s" is refused as %s, and stays', async (path, field, name, use) => {
    const text = JSON.stringify({ [field]: 2 });
    mkdirSync(dirname(at(path)), { recursive: true });
    writeFileSync(at(path), text);
    await expect(async () => use()).rejects.toThrow(`${name} has format 2`);
    expect(readFileSync(at(path), 'utf8')).toBe(text);
  });
});

it('the pool has the same settings with and without a number', () => {
  writePoolSettings(at('v'), { kind: 'file' });
  expect(readPoolSettings(at('v'))).toEqual({ kind: 'file' });
  writeFileSync(at('v.pool/settings.json'), '{"kind":"file"}');
  expect(readPoolSettings(at('v'))).toEqual({ kind: 'file' });
});

it.each([
  ['receipt', 'the receipt of a backup'],
  ['log', 'the saved log of a database'],
])('a repository names a %s of a newer format', (tag, name) => {
  const listed = [{ id: 'a'.repeat(64), time: '2027-01-01T00:00:00Z', tags: [encodedTag(tag, { format: 2 })] }];
  const { backups, logs, newer } = readCatalog(JSON.stringify(listed));
  expect([backups, logs]).toEqual([[], []]);
  expect(() => backupNamed(backups, 'aaaaaaaa', newer)).toThrow(`${name} has format 2`);
});

it('a received log of a newer format is reported, and outlasts one that is only unneeded', async () => {
  const unneeded = { id: 'a', generation: 1, epoch: 1, isUnreadable: true };
  const remove = vi.fn();
  const receiver = new Receiver({
    store: { list: () => [unneeded, { ...unneeded, id: 'b', newer: 'it has format 2' }], remove },
    state: () => ({ apps: {}, hosts: {} }),
    isConfirmed: () => true,
  } as unknown as ReceiverOptions);
  await receiver.follow({ volumes: {} } as never);
  expect([remove.mock.calls, receiver.problems]).toEqual([[[unneeded]], ['it has format 2']]);
});

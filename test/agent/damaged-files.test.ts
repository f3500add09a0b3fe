import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { keepFileWriter } from '../../src/apps/host/keep-files.ts';
import { type Choices, readChoices, writeChoices } from '../../src/apps/setup/choices.ts';
import { openMemory } from '../../src/cluster/memory.ts';
import { openLedger } from '../../src/features/alerts/agent/ledger.ts';
import { keptFilesBelow, keptFilesIn, readStoredFile } from '../../src/formats/stored-file.ts';
import { openTlsNodes } from '../../src/http/peers/tls-nodes.ts';
import { readSavedDoors } from '../../src/lithos/doors/saved.ts';
import { loadRecords } from '../../src/verwalter/render/render-records.ts';
import { hasDamagedSchedule, loadSchedule } from '../../src/verwalter/schedule/storage.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'damaged-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

type Log = (line: string) => void;

const stores: readonly [string, (log: Log) => unknown][] = [
  ['alerts.json', (log) => openLedger(join(folder, 'alerts.json'), Date.now, log)],
  ['life', (log) => openMemory(folder, 1, log)],
  ['peers.json', (log) => openMemory(folder, 1, log)],
  ['tls-nodes.json', (log) => openTlsNodes(folder, log)],
  ['doors.json', (log) => readSavedDoors(join(folder, 'doors.json'), log)],
  ['render/roles.json', (log) => loadRecords(folder, log)],
  ['schedule/schedule.json', (log) => loadSchedule(folder, log)],
];

describe.each(stores)('%s', (name, open) => {
  test('is kept each time that it is damaged', async () => {
    const file = join(folder, name);
    const texts = ['{"cut', '', '{"version":"x","format":"x"}'];
    const lines: string[] = [];
    mkdirSync(dirname(file), { recursive: true });
    for (const text of texts) {
      writeFileSync(file, text);
      await open((line) => lines.push(line));
    }
    expect(lines).toEqual(texts.map(() => expect.stringContaining(`${file} cannot be used`)));
    expect(keptFilesIn(dirname(file)).map(({ path }) => readFileSync(path, 'utf8'))).toEqual(texts);
  });
});

test('the files that were moved aside are listed until they are deleted, whenever their stores have read them', () => {
  const damage = (name: string) => {
    mkdirSync(join(folder, name), { recursive: true });
    writeFileSync(join(folder, name, 'life'), '');
    readStoredFile(
      join(folder, name, 'life'),
      (bytes) => JSON.parse(`${bytes}`),
      () => {},
    );
    return join(folder, name, 'damaged-1.life');
  };
  mkdirSync(join(folder, 'events'));
  const ofLastRun = join(folder, 'events', 'damaged-1.day.json');
  writeFileSync(ofLastRun, '');
  const early = damage('early');
  const kept = keptFilesBelow([folder]);
  const late = damage('late');
  expect(
    kept()
      .map(({ path }) => path)
      .sort(),
  ).toEqual([early, ofLastRun, late]);
  rmSync(early);
  expect(kept()).toHaveLength(2);
});

test.each(stores.filter(([name]) => ['alerts.json', 'tls-nodes.json', 'doors.json'].includes(name)))(
  '%s of a newer format is refused, and stays',
  async (name, open) => {
    const [file, text] = [join(folder, name), '{"version":9,"format":9}'];
    writeFileSync(file, text);
    await expect((async () => open(expect.unreachable))()).rejects.toMatchObject({ code: 'newer-format' });
    expect(readFileSync(file, 'utf8')).toBe(text);
  },
);

test('setup.json keeps unknown keys, and an invalid value is not replaced', () => {
  const file = join(folder, 'setup.json');
  const choices: Choices = {
    router: true,
    http: 80,
    https: 443,
    trustedProxy: [],
    acme: 'off',
    acmeRoots: '',
    imageMode: true,
    tunnel: true,
    publishPorts: [],
    sshUser: 'deploy',
    firewall: true,
  };
  writeFileSync(file, '{"later": 1}');
  writeChoices(folder, choices);
  expect(JSON.parse(readFileSync(file, 'utf8'))).toEqual({ later: 1, ...choices, format: 1 });
  writeFileSync(file, '{"http": "8080"}');
  expect(() => readChoices(folder)).toThrow('setup.json: http: expected a whole number from 1 to 65535');
});

test('the images of apps stay until a damaged schedule is given up', async () => {
  const [list, write] = [join(folder, 'keep-apps'), keepFileWriter(() => hasDamagedSchedule(folder))];
  writeFileSync(list, 'shop/a\n');
  mkdirSync(join(folder, 'schedule'));
  writeFileSync(join(folder, 'schedule/schedule.json'), '{"cut');
  loadSchedule(folder, () => {});
  await write(folder, { 'keep-apps': 'blog/b\n' });
  expect(readFileSync(list, 'utf8')).toBe('shop/a\nblog/b\n');
  rmSync(join(folder, 'schedule/damaged-1.schedule.json'));
  await write(folder, { 'keep-apps': 'blog/b\n' });
  expect(readFileSync(list, 'utf8')).toBe('blog/b\n');
});

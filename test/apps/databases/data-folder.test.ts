import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { dataFolderIn } from '../../../src/apps/storage/pool/log/files.ts';
import { scriptCall } from '../../../src/features/databases/scripts.ts';

/** The folder on which a test restore starts its server. */
function triedFolderIn(top: string): string {
  const call = scriptCall({ engine: { family: 'postgres' } as never, port: 5432 }, 'trial', [top]);
  const [shell = '', ...words] = call.map((word) => (word === 'do_trial' ? 'find_data' : word));
  return spawnSync(shell, words, { encoding: 'utf8' }).stdout.trim();
}

/** The numbers are the times at which a server last started in each folder. Null: never, as in a base backup. */
it.each<[string, Record<string, number | null>, string | null]>([
  ['no database', {}, null],
  ['a database at the top', { '': 1 }, ''],
  ['a database in a subpath', { 'a/b/18/docker': 1 }, 'a/b/18/docker'],
  ['a database that has not started yet', { 'pg/18/docker': null }, 'pg/18/docker'],
  ['a base backup', { backup: null, 'pg/18/docker': 1 }, 'pg/18/docker'],
  ['an earlier version', { data: 1, '17/docker': 2, '18/docker': 3 }, '18/docker'],
  ['an earlier version in a subpath', { 'a/17/docker': 1, 'a/18/docker': 2 }, 'a/18/docker'],
  ['a later version that was given up', { data: 2, '18/docker': 1 }, 'data'],
  ['a clone inside the database', { '': 1, 'stellwerk-former/clone-a/files': 2 }, ''],
])('finds the data folder in a volume with %s', (_, starts, expected) => {
  const top = mkdtempSync(join(tmpdir(), 'data-folder-'));
  onTestFinished(() => rmSync(top, { recursive: true }));
  for (const [folder, seconds] of Object.entries(starts)) {
    mkdirSync(join(top, folder, 'global'), { recursive: true });
    for (const name of ['PG_VERSION', 'global/pg_control']) writeFileSync(join(top, folder, name), '');
    if (seconds === null) continue;
    writeFileSync(join(top, folder, 'postmaster.opts'), '');
    utimesSync(join(top, folder, 'postmaster.opts'), seconds, seconds);
  }
  expect(dataFolderIn(top)).toBe(expected);
  expect(triedFolderIn(top)).toBe(expected === null ? '' : join(top, expected));
});

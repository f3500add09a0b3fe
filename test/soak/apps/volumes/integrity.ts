// Opens the files of a snapshot with the database's own programs, outside the cluster.
import { execFile } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type Database, postgresProgram, sqlite } from './databases.ts';

const nobody = 65_534;

async function run(program: string, ...words: readonly string[]): Promise<string> {
  const options = { cwd: '/', maxBuffer: 2 ** 28 };
  const { stdout } = await promisify(execFile)(program, words, options).catch((error: Error & { stdout: string }) => {
    throw new Error(`${error.message}${error.stdout}`);
  });
  return stdout;
}

async function sqliteRows(folder: string): Promise<string> {
  const file = join(folder, 'notes.db');
  const verdict = await run('sqlite3', file, 'PRAGMA integrity_check');
  if (verdict !== 'ok\n') throw new Error(`integrity_check: ${verdict}`);
  return run('sqlite3', file, 'SELECT id FROM writes');
}

async function postgresRows(folder: string): Promise<string> {
  const [data, asNobody] = [join(folder, 'db'), [`--reuid=${nobody}`, `--regid=${nobody}`, '--clear-groups']];
  const control = (...words: readonly string[]) =>
    run('setpriv', ...asNobody, postgresProgram('pg_ctl'), '-D', data, '-l', join(folder, 'log'), ...words);
  // The pid in this file is that of a container.
  rmSync(join(data, 'postmaster.pid'), { force: true });
  writeFileSync(join(data, 'pg_hba.conf'), 'local all all trust\n');
  await run('chown', '-R', `${nobody}:${nobody}`, folder);
  await control('-o', `-h '' -k ${folder} -c fsync=off -c shared_buffers=8MB`, 'start').catch(async () => {
    throw new Error(`PostgreSQL does not start: ${await run('tail', join(folder, 'log'))}`);
  });
  try {
    const server = ['-h', folder, '-U', 'postgres'];
    await run(postgresProgram('pg_amcheck'), ...server, '--install-missing', '--heapallindexed', 'postgres');
    return await run(postgresProgram('psql'), ...server, '-XAtc', 'SELECT id FROM writes');
  } finally {
    await control('-m', 'fast', 'stop');
  }
}

/** Returns the stored numbers. Throws if the database does not recover, or fails its integrity check. */
export async function checkedRows(database: Database, files: string, logFiles?: string): Promise<ReadonlySet<number>> {
  const scratch = mkdtempSync(join(tmpdir(), 'copy-'));
  try {
    chmodSync(scratch, 0o711);
    const folder = join(scratch, 'data');
    await run('cp', '-a', files, folder);
    if (logFiles !== undefined) {
      rmSync(join(folder, 'db/pg_wal'));
      await run('cp', '-a', join(logFiles, 'wal'), join(folder, 'db/pg_wal'));
    }
    const rows = await (database === sqlite ? sqliteRows(folder) : postgresRows(folder));
    return new Set(rows.split('\n').map(Number));
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

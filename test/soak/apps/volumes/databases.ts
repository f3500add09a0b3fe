import { cpSync, mkdirSync, realpathSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import type { StorageView } from '../../../../src/apps/model/api.ts';
import { ensureText } from '../../../../src/apps/setup/files.ts';
import { findProgram } from '../../../../src/base/find-program.ts';
import type { DeployCluster } from '../../../support/cluster/deploy-cluster.ts';
import { type Host, stellwerk } from '../../../support/cluster/host.ts';
import { poolsObstacle } from '../../../support/cluster/pool.ts';
import { copyLibraries } from '../../../support/libraries.ts';
import { succeed } from '../../../support/running.ts';
import { postgresVersion, writeImage } from '../project.ts';

export interface Database {
  readonly engine: 'PostgreSQL' | 'SQLite';
  readonly app: string;
  /** The process with the volume. */
  readonly process: string;
  /** Its write-ahead log is in a second volume, named `log`. */
  readonly hasLogVolume?: true;
}

export const postgres: Database = { engine: 'PostgreSQL', app: 'ledger', process: 'db' };
export const splitPostgres: Database = { ...postgres, hasLogVolume: true };
export const sqlite: Database = { engine: 'SQLite', app: 'notes', process: 'web' };
export const password = 'test';

/** Why the apps cannot run in pools here; null: they can. */
export function databasesObstacle(): string | null {
  if (postgresVersion() === null) return 'needs the package postgresql';
  return findProgram('sqlite3') ? poolsObstacle() : 'needs the package sqlite3';
}

export function postgresProgram(name: string): string {
  return `/usr/lib/postgresql/${postgresVersion()}/bin/${name}`;
}

const sqliteScript = `#!/bin/sh
case $QUERY_STRING in
  create) sql='PRAGMA journal_mode = WAL; CREATE TABLE IF NOT EXISTS writes (id integer UNIQUE)' ;;
  all) sql='SELECT id FROM writes' ;;
  '' | *[!0-9]*) sql='SELECT 1' ;;
  *) sql="INSERT OR IGNORE INTO writes VALUES ($QUERY_STRING)" ;;
esac
if rows=$(sqlite3 -init /dev/null -cmd '.timeout 3000' /data/notes.db "$sql" 2>&1)
then printf 'Content-Type: text/plain\\r\\n\\r\\n%s\\ndone' "$rows"
else printf 'Status: 503 Unavailable\\r\\nContent-Type: text/plain\\r\\n\\r\\n%s' "$rows"
fi
`;

export function writeSqliteImage(folder: string): void {
  const programs = { busybox: findProgram('busybox') ?? '', sqlite3: findProgram('sqlite3') ?? '' };
  copyLibraries(Object.values(programs), folder);
  for (const name of ['bin', 'data', 'dev', 'proc', 'sys', 'tmp']) mkdirSync(join(folder, name), { recursive: true });
  for (const [name, path] of Object.entries(programs)) cpSync(realpathSync(path), join(folder, 'bin', name));
  for (const name of ['sh', 'httpd']) symlinkSync('busybox', join(folder, 'bin', name));
  ensureText(join(folder, 'www/index.html'), 'notes\n');
  ensureText(join(folder, 'www/cgi-bin/sql'), sqliteScript, 0o755);
  ensureText(
    join(folder, 'config/web.yaml'),
    'executable: /bin/httpd\narguments: [-f, -p, "8080", -h, /www]\nenviron: { PATH: /bin }\n',
  );
}

const common = { files: [], update: { watch: '0s', drain: '1s' } };
const server = { ...common, config: '/config/web.yaml', port: 8080, memory: '64Mi' };

export function postgresProcess(volume: string): object {
  return {
    ...common,
    config: '/config/database.yaml',
    port: 5432,
    memory: '512Mi',
    'stop-signal': 'SIGINT',
    environ: { PGPASSWORD: password, FOLDER: '/data' },
    volumes: { '/data': volume },
  };
}

function processesOf(database: Database, environ: object): object {
  if (database === sqlite) return { web: { ...server, volumes: { '/data': 'data' } } };
  const web = { ...server, instances: 2, environ: { PGPASSWORD: password, DATABASE: 'DB', ...environ } };
  const log = {
    environ: { PGPASSWORD: password, FOLDER: '/data', LOG: '/log/wal' },
    volumes: { '/data': 'data', '/log': 'log' },
  };
  return { web, db: { ...postgresProcess('data'), ...(database.hasLogVolume && log) } };
}

/** Runs `stellwerk` and returns its output. Throws if it fails. */
export async function command(cluster: DeployCluster, line: string, cwd = cluster.home): Promise<string> {
  const words = [...stellwerk, ...line.split(' '), '--to', cluster.entry.addr];
  return (await succeed(cluster.exec(words, { cwd }))).output;
}

export function writeProject(cluster: DeployCluster, database: Database): void {
  const folder = join(cluster.home, database.app);
  if (database === sqlite) writeSqliteImage(folder);
  else writeImage(folder, postgresVersion() ?? '');
}

/** `keys` replace those of the usual manifest. `environ` is for the web server in front of PostgreSQL. */
export async function deploy(
  cluster: DeployCluster,
  database: Database,
  keys: object = {},
  environ: object = {},
): Promise<void> {
  const folder = join(cluster.home, database.app);
  const manifest = { tls: 'off', processes: processesOf(database, environ), ...keys };
  ensureText(join(folder, 'stellwerk.yaml'), stringify(manifest, { aliasDuplicateObjects: false }));
  await command(cluster, 'deploy', folder);
}

/** A number is inserted. Returns the lines of the result. Throws unless the database has confirmed the statement. */
export async function query(router: Host, { app }: Database, what: 'create' | 'all' | number): Promise<string[]> {
  const { status, body } = await router.http(`http://${app}.apps.test/cgi-bin/sql?${what}`, { timeout: 8_000 });
  const lines = body.split('\n').filter((line) => line !== '');
  if (status === 200 && lines.pop() === 'done') return lines;
  throw new Error(`${status} ${lines[0]?.slice(0, 120) ?? ''}`);
}

export async function volumeOf(cluster: DeployCluster, { app }: Database, name = 'data'): Promise<StorageView> {
  const volume = (await cluster.app(app)).storage?.find((each) => each.name === name);
  if (volume === undefined) throw new Error(`${app} has no volume ${name}`);
  return volume;
}

/**
 * Waits until each volume has a current copy with all writes up to `sinceMs`, and returns the name of their host. The
 * data of PostgreSQL is idle between checkpoints, so its copy can be current while that of the log lacks commits.
 */
export async function copied(cluster: DeployCluster, database: Database, sinceMs: number, limitMs = 120_000) {
  async function look() {
    const { storage = [] } = await cluster.app(database.app);
    const found = storage.map(({ copies }) =>
      copies.find(({ state, upTo }) => state === 'current' && (upTo ?? 0) >= sinceMs),
    );
    return found.every(Boolean) ? found[0] : undefined;
  }
  return (await cluster.until(`current copies of the volumes of ${database.app}`, look, { limitMs })).host;
}

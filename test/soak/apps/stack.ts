// The projects of the soak: a Compose stack with PostgreSQL and a job, an app with SQLite, and a sleeping app with a stage.
import { execFileSync, spawn } from 'node:child_process';
import { cpSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { ensureText } from '../../../src/apps/setup/files.ts';
import { push } from '../../support/cluster/registry.ts';
import { compiled } from '../../support/compiled.ts';
import { until } from '../../support/until.ts';
import { postgresVersion, writeImage } from './project.ts';
import { writeSqliteImage } from './volumes/databases.ts';

export const volume = 'data';
/** The soak itself has this number in the network of the hosts. */
export const clientNumber = 254;
export const registryUrl = `http://10.78.0.${clientNumber}:5000`;

/** What the releases of the ledger differ in. */
export interface Shape {
  readonly version: number;
  readonly database: 'db' | 'pg';
  /** A service with the other name exists too, without a volume. */
  readonly hasSpare: boolean;
  /** Null: the database is in a temporary folder. Only `volume` has its write-ahead log in a second volume. */
  readonly volume: string | null;
}

export function otherName(database: Shape['database']): Shape['database'] {
  return database === 'db' ? 'pg' : 'db';
}

export function writeYaml(file: string, value: object): void {
  ensureText(file, stringify(value, { aliasDuplicateObjects: false }));
}

export function writeLedger(projects: string, shape: Shape): void {
  const common = { image: 'ledger:1', user: '65534:65534', tmpfs: ['/tmp'], restart: 'always' };
  const server = { ...common, command: ['httpd', '-f', '-p', '8080', '-h', '/www'], expose: ['8080'], init: true };
  const password = { PGPASSWORD: `\${PGPASSWORD}` };
  const store = { DATABASE: 'STORE', STORE_HOST: shape.database, STORE_PORT: '5432' };
  const volumes =
    shape.volume === null ? [] : [`${shape.volume}:/data`, ...(shape.volume === volume ? ['log:/log'] : [])];
  const services = {
    web: {
      ...server,
      environment: { ...password, ...store, TOKEN: 'none', VERSION: `${shape.version}` },
      'x-stellwerk': { http: '/', instances: 3 },
    },
    [shape.database]: {
      ...common,
      command: ['sh', '/database.sh'],
      expose: ['5432'],
      stop_signal: 'SIGINT',
      environment: {
        ...password,
        FOLDER: shape.volume === null ? '/tmp' : '/data',
        ...(shape.volume === volume && { LOG: '/log/wal' }),
      },
      volumes,
    },
    ...(shape.hasSpare && { [otherName(shape.database)]: server }),
  };
  const count = ['psql', '-h', shape.database, '-U', 'postgres', '-c', 'SELECT count(*) FROM writes'];
  writeYaml(join(projects, 'ledger/compose.yaml'), {
    'x-stellwerk': { tls: 'off', jobs: { count: { run: count, at: '* * * * *' } } },
    services,
    volumes: Object.fromEntries(volumes.map((mount) => [mount.split(':')[0], {}])),
  });
  ensureText(join(projects, 'ledger/.env'), 'PGPASSWORD=made-up\n');
}

const lithosServer = { tls: 'off', config: '/config/web.yaml', files: [], port: 8080, memory: '64Mi' };

export function writeSite(projects: string, version: number): void {
  writeYaml(join(projects, 'site/stellwerk.yaml'), {
    ...lithosServer,
    environ: { VERSION: `${version}` },
    instances: { min: 0, 'sleep-after': '5s' },
    stages: { staging: { instances: 2 } },
  });
}

export function writeProjects(projects: string): void {
  writeLedger(projects, { version: 0, database: 'db', hasSpare: false, volume });
  writeSqliteImage(join(projects, 'notes'));
  const storage = { [volume]: { failover: 'auto' } };
  writeYaml(join(projects, 'notes/stellwerk.yaml'), { ...lithosServer, volumes: { '/data': volume }, storage });
  for (const name of ['dev', 'proc', 'sys', 'tmp']) mkdirSync(join(projects, 'site', name), { recursive: true });
  cpSync(compiled('test/soak/apps/site.cc', '-static'), join(projects, 'site/bin/site'));
  ensureText(join(projects, 'site/config/web.yaml'), 'executable: /bin/site\nfileno-limit: 16384\n');
  writeSite(projects, 0);
}

/** Runs a registry with the image of the ledger. Returns a function that ends it. */
export async function serveLedgerImage(dir: string): Promise<() => void> {
  const [files, config, version] = [join(dir, 'image'), join(dir, 'registry.json'), postgresVersion() ?? ''];
  const storage = { filesystem: { rootdirectory: join(dir, 'registry') } };
  ensureText(config, JSON.stringify({ version: '0.1', storage, http: { addr: new URL(registryUrl).host } }));
  const registry = spawn('setpriv', ['--pdeathsig', 'KILL', 'docker-registry', 'serve', config], { stdio: 'ignore' });
  writeImage(files, version);
  const layer = execFileSync('tar', ['-c', '-C', files, '--exclude=man', '.'], { maxBuffer: 2 ** 30 });
  await until(async () => (await fetch(`${registryUrl}/v2/`)).ok, { what: 'the registry', retryErrors: true });
  await push(registryUrl, {
    name: 'ledger:1',
    config: { Env: [`PATH=/usr/lib/postgresql/${version}/bin:/bin`] },
    layer,
  });
  return () => void registry.kill('SIGKILL');
}

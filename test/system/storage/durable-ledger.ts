// Three hosts with a PostgreSQL, and clients that record their commits.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { stringify } from 'yaml';
import type { AppView, StorageView } from '../../../src/apps/model/api.ts';
import { ensureText } from '../../../src/apps/setup/files.ts';
import { postgresVersion } from '../../soak/apps/project.ts';
import type { AppHost } from '../../support/cluster/app-host.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../support/cluster/host.ts';
import { poolsObstacle } from '../../support/cluster/pool.ts';
import { serveImages } from '../../support/cluster/registry.ts';
import { withLibraries } from '../../support/libraries.ts';
import { succeed } from '../../support/running.ts';
import { missingPrograms } from '../../support/skipped.ts';
import { nssWrapper, postgresImage, psqlImage, upgradeTools } from '../../support/stack-images.ts';

const version = postgresVersion() ?? '';
const long = { limitMs: 240_000, intervalMs: 300 };

export function ledgerObstacle(): string | null {
  const lacksServer = version === '' ? 'PostgreSQL is missing (apt-get install postgresql)' : null;
  return clusterObstacle() ?? poolsObstacle() ?? missingPrograms('docker-registry') ?? lacksServer;
}

/** A warning counts as a failure: a commit whose wait was cancelled returns with one. */
const page = `#!/bin/sh
printf 'Content-Type: text/plain\\r\\n\\r\\n'
[ -z "$QUERY_STRING" ] || { PGCONNECT_TIMEOUT=2 psql -XAtq "$DATABASE_URL" -c "$(httpd -d "$QUERY_STRING")" 2>&1 && echo done; }
`;

export interface LedgerOptions {
  /** The number of `db upgrade` for which the registry has images. All tags have the installed version. */
  readonly upgrades?: number;
  readonly poolBytes?: number;
  /** Runs before the first boot of each host. */
  readonly prepare?: (host: AppHost) => void;
}

const lastMajor = 17;

export class Ledger {
  readonly cluster = new DeployCluster(3, 'disk');
  /** The tag of the image that serves. Whoever upgrades the database sets it. */
  major = lastMajor;
  /** When each commit was acknowledged. */
  readonly acknowledged = new Map<number, number>();
  #env: NodeJS.ProcessEnv = {};
  #count = 0;

  get title(): string {
    return `ledger/db-${this.major}`;
  }

  async start({ upgrades = 0, poolBytes = 2 ** 30, prepare = () => {} }: LedgerOptions = {}): Promise<void> {
    const { cluster } = this;
    this.major = lastMajor - upgrades;
    // A failover is timed against the detection of a lost host and the election.
    cluster.timing = 'lan';
    const share = `/usr/share/postgresql/${version}/extension`;
    const amcheck = [
      `/usr/lib/postgresql/${version}/lib/amcheck.so`,
      ...readdirSync(share).flatMap((name) => (name.startsWith('amcheck') ? join(share, name) : [])),
    ].map((path) => ({ name: path.slice(1), mode: 0o755, content: readFileSync(path) }));
    const tools = [
      'psql',
      'pg_dump',
      'pg_restore',
      'pg_amcheck',
      ...(upgrades > 0 ? ['pg_dumpall', ...upgradeTools] : []),
    ];
    const files = [...amcheck, ...(upgrades > 0 ? withLibraries([nssWrapper() ?? '']) : [])];
    const [server, client] = await Promise.all([postgresImage(version, tools, files), psqlImage(version)]);
    const servers = Array.from({ length: upgrades + 1 }, (_, age) => ({
      ...server,
      name: `postgres:${lastMajor - age}`,
    }));
    [this.#env] = await Promise.all([
      serveImages(cluster, [...servers, client]),
      cluster.start({ pool: { bytes: poolBytes }, prepare }),
    ]);
    ensureText(this.#path('Dockerfile'), 'FROM psql:17\nCOPY page /www/cgi-bin/page\n');
    ensureText(this.#path('page'), page, 0o755);
    await this.deploy();
  }

  stop(): Promise<void> {
    return this.cluster.stop();
  }

  deploy(durability?: string, keys: object = {}): Promise<string> {
    this.writeManifest(this.major, durability, keys);
    return this.run('deploy');
  }

  writeManifest(major: number, durability?: string, keys: object = {}): void {
    const update = { watch: '0s', drain: '0s' };
    const manifest = {
      databases: {
        db: {
          image: `postgres:${major}`,
          memory: '128Mi',
          update: { watch: '0s' },
          ...(durability && { durability }),
          ...keys,
        },
      },
      prepare: `psql "$DATABASE_URL" -c 'CREATE TABLE IF NOT EXISTS entries (id int PRIMARY KEY)'`,
      ...{ run: 'httpd -f -p 8000 -h /www', port: 8000, check: '/cgi-bin/page', instances: 3, memory: '64Mi' },
      ...{ tls: 'off', update, stages: { '*': { instances: 1 } } },
    };
    ensureText(this.#path('stellwerk.yaml'), stringify(manifest));
  }

  async run(words: string, input?: string, at?: AppHost): Promise<string> {
    return (await succeed(this.#start(words, input, at))).stdout;
  }

  async status(at?: AppHost): Promise<string> {
    return (await this.#start('status ledger', undefined, at).catch(() => ({ output: '' }))).output;
  }

  /** Throws unless the statement has succeeded. */
  async sql(text: string, through: AppHost = this.cluster.entry): Promise<string> {
    const url = `http://ledger.apps.test/cgi-bin/page?${encodeURIComponent(text)}`;
    const { body } = await through.http(url, { method: 'POST' });
    if (!body.endsWith('done\n') || body.includes('WARNING')) throw new Error(`${text}: ${body}`);
    return body.slice(0, -'done\n'.length).trim();
  }

  nextId(): number {
    return ++this.#count;
  }

  async write(): Promise<boolean> {
    const [id, hosts] = [this.nextId(), this.cluster.hosts.filter(({ isOn }) => isOn)];
    const isStored = await this.sql(`INSERT INTO entries VALUES (${id})`, hosts[id % hosts.length]).then(
      () => true,
      () => false,
    );
    if (isStored) this.acknowledged.set(id, Date.now());
    return isStored;
  }

  /** The clients have just committed when `work` begins. */
  async underWrites<T>(work: () => Promise<T>): Promise<T> {
    let isDone = false;
    const clients = [0, 1].map(async () => {
      while (!isDone) await sleep((await this.write()) ? 100 : 500);
    });
    try {
      await this.resumed();
      return await work();
    } finally {
      isDone = true;
      await Promise.all(clients);
    }
  }

  async resumed(): Promise<void> {
    await this.cluster.until('a commit', () => this.write(), long);
  }

  /** The acknowledged commits that the database lacks. */
  async missing(through?: AppHost): Promise<readonly number[]> {
    const ids = [...this.acknowledged.keys()];
    const rows = await this.cluster.untilPasses('the rows', () => this.sql('SELECT id FROM entries', through), long);
    const present = new Set(rows.split('\n').map(Number));
    return ids.filter((id) => !present.has(id));
  }

  checkFiles(): Promise<string> {
    return this.run('exec ledger/db -- pg_amcheck -h 127.0.0.1 -U postgres --install-missing --heapallindexed app');
  }

  async volume(at: AppHost = this.cluster.entry): Promise<StorageView> {
    const { storage } = await at.get<AppView>('/v1/apps/ledger');
    return storage?.find(({ name }) => name === `db-${this.major}`) as StorageView;
  }

  /** Waits until a living host has every commit. */
  protected(): Promise<{ readonly holder: AppHost; readonly receiver: AppHost }> {
    const look = async () => {
      const { host, durability } = await this.volume();
      if (durability?.state !== 'synchronous') return null;
      const [holder, receiver] = [this.cluster.host(host), this.cluster.host(durability.receiver ?? '')];
      const isStreaming = await this.sql("SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'sync'");
      return holder.isOn && receiver.isOn && isStreaming === '1' ? { holder, receiver } : null;
    };
    return this.cluster.until('a synchronous receiver', look, long);
  }

  /** Waits until all copies have the commits so far. */
  async copied(): Promise<void> {
    const nowMs = Date.now();
    const areCurrent = async () =>
      (await this.volume()).copies.every(({ state, upTo }) => state === 'current' && (upTo ?? 0) > nowMs);
    await this.cluster.until('the copies', areCurrent, long);
  }

  receivedLogs(host: AppHost): readonly string[] {
    const folder = host.path('storage/received-logs');
    return existsSync(folder) ? readdirSync(folder) : [];
  }

  #path(name: string): string {
    return join(this.cluster.home, 'ledger', name);
  }

  #start(words: string, input?: string, at: AppHost = this.cluster.entry) {
    const [given, rest] = words.split(' -- ') as [string, string?];
    const all = [...given.split(' '), '--to', at.addr, ...(rest ? ['--', ...rest.split(' ')] : [])];
    const options = { cwd: this.#path(''), env: this.#env, ...(input !== undefined && { input }) };
    return this.cluster.exec([...stellwerk, ...all], options);
  }
}

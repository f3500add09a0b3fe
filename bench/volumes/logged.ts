// The peak write rate of entries of `databases`, whose log is outside the pool.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ensureText } from '../../src/apps/setup/files.ts';
import { postgresVersion } from '../../test/soak/apps/project.ts';
import type { DeployCluster } from '../../test/support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../test/support/cluster/host.ts';
import { serveImages } from '../../test/support/cluster/registry.ts';
import { succeed } from '../../test/support/running.ts';
import { postgresImage } from '../../test/support/stack-images.ts';
import { type BenchRow, benchRow, median } from '../row.ts';
import { pgbench, rateIn } from './postgres.ts';
import { processorMs, startStandby } from './standby.ts';

const rounds = 3;
/** The last copy or replay of a round must not slow the next server. */
const restMs = 3_000;
const entry = 'image: "postgres:17", args: [--checkpoint_timeout=30s]';
const asynchronous = `databases: {db: {${entry}, durability: off}}`;
const plain = `${asynchronous}\nstorage: {db: {snapshots: false}}`;

/** Each is an app. */
const manifests = {
  plain,
  alone: `${asynchronous}\nstorage: {db: {copies: 0}}`,
  copied: asynchronous,
  synchronous: `databases: {db: {${entry}}}`,
  standby: plain,
};
type App = keyof typeof manifests;

/** Deploys the apps, and returns a function that runs SQL in one of them. */
async function deployAll(cluster: DeployCluster, apps: readonly App[]) {
  const env = await serveImages(cluster, [await postgresImage(postgresVersion() ?? '', ['psql'])]);
  const run = async (app: App, ...words: readonly string[]): Promise<string> =>
    (await succeed(cluster.exec([...stellwerk, ...words], { cwd: join(cluster.home, app), env }))).stdout;
  for (const app of apps) {
    ensureText(
      join(cluster.home, app, 'stellwerk.yaml'),
      `cluster: ${cluster.entry.addr}\nprocesses: {}\n${manifests[app]}\n`,
    );
    await run(app, 'deploy');
    await pgbench(cluster, 'db', '-i -q -s 4', app);
  }
  return (app: App, statement: string) => run(app, 'db', 'console', '--', '-Atc', statement);
}

const bench = 'volumes';
const unit = 'transactions/s';

async function peakRate(cluster: DeployCluster, app: App, seconds: number): Promise<number> {
  const rate = rateIn(await pgbench(cluster, 'db', `-n -c 4 -T ${seconds}`, app));
  process.stderr.write(`volumes: ${app}: ${Math.round(rate)} ${unit}\n`);
  return rate;
}

/** With `durability: off`. */
export async function* loggedRates(cluster: DeployCluster, seconds: number): AsyncIterable<BenchRow> {
  const rates = { plain: [] as number[], alone: [] as number[], copied: [] as number[] };
  const apps = Object.keys(rates) as readonly (keyof typeof rates)[];
  const sql = await deployAll(cluster, apps);
  for (let round = 0; round < rounds; round++) {
    for (const app of apps) {
      await sleep(restMs);
      rates[app].push(await peakRate(cluster, app, seconds));
      await sql(app, 'CHECKPOINT');
    }
  }
  const peer = { bench, unit, peer: 'plain folder', peerValue: median(rates.plain) };
  yield benchRow({ ...peer, figure: 'peak write rate of an entry, without a copy', value: median(rates.alone) });
  const figure = 'peak write rate of an entry, with a copy';
  yield benchRow({ ...peer, figure, value: median(rates.copied) }, { minRatio: 0.85 });
}

/** With the default, beside PostgreSQL's own synchronous standby. */
export async function* synchronousRates(cluster: DeployCluster, seconds: number): AsyncIterable<BenchRow> {
  const apps = ['synchronous', 'standby'] as const;
  const sql = await deployAll(cluster, apps);
  const standby = await startStandby(cluster, 'standby', (statement) => sql('standby', statement));
  const requireSynchronous = async (): Promise<void> => {
    for (const app of apps) {
      const states = await sql(app, 'SELECT sync_state FROM pg_stat_replication');
      if (!/^(?:sync|quorum)$/m.test(states)) throw new Error(`the commits of the app ${app} wait for no other host`);
    }
  };
  await cluster.untilPasses('the receiver and the standby', requireSynchronous);
  const receiver = cluster.hosts.find((host) => existsSync(host.path('storage/received-logs')));
  const pids = { synchronous: await cluster.host(receiver?.name ?? '').pidOf('agent'), standby };
  const results: { readonly app: App; readonly rate: number; readonly micros: number }[] = [];
  for (let round = 0; round < 2 * rounds; round++) {
    for (const app of round % 2 === 0 ? apps : apps.toReversed()) {
      await sleep(restMs);
      const startMs = processorMs(pids[app]);
      const rate = await peakRate(cluster, app, seconds);
      results.push({ app, rate, micros: (1000 * (processorMs(pids[app]) - startMs)) / (rate * seconds) });
      await sql(app, 'CHECKPOINT');
    }
  }
  await requireSynchronous();
  const compared = (key: 'rate' | 'micros') => {
    const of = (app: App) => median(results.flatMap((each) => (each.app === app ? each[key] : [])));
    return { bench, value: of('synchronous'), peer: 'synchronous standby', peerValue: of('standby') };
  };
  yield benchRow({ ...compared('rate'), figure: 'peak write rate with a receiver', unit }, { minRatio: 1 });
  yield benchRow({ ...compared('micros'), figure: "processor time of the receiver's agent", unit: 'µs/transaction' });
}

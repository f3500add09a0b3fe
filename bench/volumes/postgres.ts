// pgbench against PostgreSQL in containers: the peak write rate, and the copy under a steady load.

import { setTimeout as sleep } from 'node:timers/promises';
import {
  deploy,
  password,
  postgres,
  postgresProcess,
  postgresProgram,
  volumeOf,
  writeProject,
} from '../../test/soak/apps/volumes/databases.ts';
import type { AppHost } from '../../test/support/cluster/app-host.ts';
import type { DeployCluster } from '../../test/support/cluster/deploy-cluster.ts';
import { succeed } from '../../test/support/running.ts';
import { type BenchRow, benchRow, median } from '../row.ts';

const bench = 'volumes';
const rounds = 3;
const warmSeconds = 6;
/** Each volume has a server with the same name. */
const storage = { data: { copies: 1 }, alone: { copies: 0 }, plain: { snapshots: false } };
type Server = keyof typeof storage;
const servers = Object.keys(storage) as readonly Server[];

/** Runs in the network of the server's container, so that its traffic does not pass the host's link. */
export async function pgbench(
  cluster: DeployCluster,
  server: string,
  options: string,
  app = postgres.app,
): Promise<string> {
  const [instance] = (await cluster.app(app)).processes.find(({ name }) => name === server)?.instances ?? [];
  const host = cluster.host(instance?.host ?? '');
  const env = { PGHOST: '127.0.0.1', PGUSER: 'postgres', PGPASSWORD: password };
  const pid = await host.pidOf(instance?.container ?? '');
  const words = ['nsenter', `--net=/proc/${pid}/ns/net`, postgresProgram('pgbench'), ...options.split(' ')];
  return (await succeed(cluster.exec(words, { env }))).stdout;
}

export function rateIn(output: string): number {
  const [, rate] = /^tps = ([\d.]+)/m.exec(output) ?? [];
  if (rate === undefined) throw new Error(`pgbench reports no rate: ${output}`);
  return Number(rate);
}

/** The ages of the receiver's newest snapshot until the load ends, in seconds. */
export async function lagsUnderLoad(receiver: AppHost, load: Promise<unknown>): Promise<readonly number[]> {
  const startMs = Date.now();
  const ended = load.then(
    () => true,
    () => true,
  );
  const lags: number[] = [];
  do {
    const { snapshots = [] } = (await receiver.keeper.list()).volumes[`${postgres.app}/data`] ?? {};
    lags.push((Date.now() - Math.max(startMs, ...snapshots.map(({ atMs }) => atMs))) / 1000);
  } while (!(await Promise.race([ended, sleep(250, false)])));
  return lags;
}

/** Returns the host of the copy. The other volumes of the app have none. */
async function copied(cluster: DeployCluster, sinceMs: number): Promise<string> {
  const look = async () =>
    (await volumeOf(cluster, postgres)).copies.find(({ state, upTo }) => state === 'current' && (upTo ?? 0) >= sinceMs);
  return (await cluster.until('a current copy', look)).host;
}

async function* steadyLoad(cluster: DeployCluster, seconds: number): AsyncIterable<BenchRow> {
  const holder = cluster.host((await volumeOf(cluster, postgres)).host);
  const warmMs = Date.now();
  await pgbench(cluster, 'data', '-n -t 1');
  const receiver = cluster.host(await copied(cluster, warmMs));
  const startBytes = cluster.network.sentBytes(holder.number);
  const load = pgbench(cluster, 'data', `-n -c 4 -R 200 -T ${seconds}`);
  const lags = await lagsUnderLoad(receiver, load);
  const rate = rateIn(await load);
  const endMs = Date.now();
  await pgbench(cluster, 'data', '-n -t 1');
  await copied(cluster, endMs);
  const traffic = (cluster.network.sentBytes(holder.number) - startBytes) / 1000 / seconds;
  yield benchRow({ bench, figure: 'steady load, reached rate', value: rate, unit: 'transactions/s' });
  yield benchRow({ bench, figure: 'steady load, median lag of the copy', value: median(lags), unit: 's' });
  const longest = { bench, figure: 'steady load, longest lag of the copy', value: Math.max(...lags), unit: 's' };
  yield benchRow(longest, { maxValue: 15 });
  yield benchRow({ bench, figure: 'steady load, sent by the holder', value: traffic, unit: 'kB/s' });
}

async function* peakRates(cluster: DeployCluster, seconds: number): AsyncIterable<BenchRow> {
  const rates: Record<Server, number[]> = { data: [], alone: [], plain: [] };
  for (let round = 0; round < rounds; round++) {
    for (const server of servers) {
      // The first transfers after a quiet time follow each other closely, and the last one of a round comes after it.
      await pgbench(cluster, server, `-n -c 4 -T ${warmSeconds}`);
      rates[server].push(rateIn(await pgbench(cluster, server, `-n -c 4 -T ${seconds}`)));
    }
  }
  const peer = { bench, unit: 'transactions/s', peer: 'plain folder', peerValue: median(rates.plain) };
  yield benchRow({ ...peer, figure: 'peak write rate in a pool', value: median(rates.alone) });
  yield benchRow({ ...peer, figure: 'peak write rate in a pool, with a copy', value: median(rates.data) });
  const cost = { ...peer, peer: 'without a copy', peerValue: median(rates.alone), value: median(rates.data) };
  yield benchRow({ ...cost, figure: 'constant writes, rate with a copy' }, { minRatio: 0.9 });
}

export async function* postgresLoad(cluster: DeployCluster, seconds: number): AsyncIterable<BenchRow> {
  writeProject(cluster, postgres);
  const processes = Object.fromEntries(servers.map((name) => [name, postgresProcess(name)]));
  await deploy(cluster, postgres, { processes, storage });
  for (const server of servers) await cluster.untilPasses('the tables', () => pgbench(cluster, server, '-i -q -s 4'));
  yield* steadyLoad(cluster, seconds);
  yield* peakRates(cluster, Math.ceil(seconds / 2));
}

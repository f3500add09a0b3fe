// Requests that fail or wait while instances are replaced, moved or lost.
import { setTimeout as sleep } from 'node:timers/promises';
import { groupBy } from '../../src/base/group-by.ts';
import type { DeployCluster } from '../../test/support/cluster/deploy-cluster.ts';
import type { LoadReport, Outcome } from '../../test/support/cluster/load.ts';
import { Peers } from '../peers.ts';
import { type BenchRow, benchRow } from '../row.ts';
import { startKamalProxy, startNginx } from './proxies.ts';
import { appUrl, readyInstance, type Service, startApp, startPeer } from './service.ts';

const rate = Number(process.env.DEPLOY_RATE ?? 1000);
const proxies = { 'kamal-proxy': startKamalProxy, nginx: startNginx };
const bench = 'deploy';

export function roundsOr(usual: number): number {
  return Number(process.env.DEPLOY_ROUNDS ?? usual);
}

interface Disturbance {
  readonly name: string;
  readonly rounds: number;
  /** The shortest time between two steps. */
  readonly periodMs: number;
  step(service: Service, round: number): Promise<void>;
}

export function deployments(cluster: DeployCluster): Promise<readonly BenchRow[]> {
  return compare(cluster, {
    name: 'deployments',
    rounds: roundsOr(50),
    periodMs: 1000,
    async step(service, round) {
      const version = `v${round + 1}`;
      await service.deploy(version);
      await cluster.until(
        `an answer of ${version}`,
        async () => (await cluster.entry.http(service.url)).body === version,
      );
    },
  });
}

export function drains(cluster: DeployCluster): Promise<readonly BenchRow[]> {
  return compare(cluster, {
    name: 'drains',
    rounds: roundsOr(10),
    periodMs: 1000,
    step: (service, round) => service.drain(round),
  });
}

export function kills(cluster: DeployCluster): Promise<readonly BenchRow[]> {
  // No proxy may repeat a POST that has reached the killed instance.
  const isUnavoidable = ({ method, result }: Outcome): boolean => method === 'POST' && result === 502;
  return compare(
    cluster,
    { name: 'kills', rounds: roundsOr(10), periodMs: 2000, step: (service, round) => service.kill(round) },
    isUnavoidable,
  );
}

async function compare(
  cluster: DeployCluster,
  disturbance: Disturbance,
  isExcused?: (failure: Outcome) => boolean,
): Promise<readonly BenchRow[]> {
  const own = await disturb(cluster, 'stellwerk', await startApp(cluster), disturbance);
  const peers = new Peers<LoadReport>();
  for (const [name, start] of Object.entries(proxies))
    await peers.measure(name, async () => disturb(cluster, name, await startPeer(cluster, start), disturbance));
  function rows(
    what: string,
    counts: (failure: Outcome) => boolean,
    aim?: { readonly maxValue: number },
  ): readonly BenchRow[] {
    const count = ({ failures }: LoadReport): number => failures.filter(counts).length;
    const figure = `${what} in ${disturbance.rounds} ${disturbance.name} at ${rate}/s, of ${own.sent}`;
    return Object.keys(proxies).map((name) => {
      const label = `${name}, of ${peers.values(name)[0]?.sent ?? 0}`;
      return {
        ...peers.row({ bench, figure, value: count(own), unit: 'requests' }, name, count, aim, label),
        ratio: null,
      };
    });
  }
  if (isExcused === undefined) return rows('failed', () => true, { maxValue: 0 });
  return [
    ...rows('POST with 502', isExcused),
    ...rows('failed otherwise', (each) => !isExcused(each), { maxValue: 0 }),
  ];
}

async function disturb(
  cluster: DeployCluster,
  who: string,
  service: Service,
  { name, rounds, periodMs, step }: Disturbance,
): Promise<LoadReport> {
  const load = cluster.load(service.url, rate);
  const startMs = performance.now();
  try {
    await sleep(1000);
    for (let round = 0; round < rounds; round++) await Promise.all([step(service, round), sleep(periodMs)]);
    // The last of the old instances must also end under load.
    await cluster.until('the end of the old instances', async () =>
      (await cluster.app('shop')).processes.every(({ instances }) => instances.every(({ state }) => state === 'ready')),
    );
  } finally {
    explain(`${who}, ${name}, ${((performance.now() - startMs) / 1000).toFixed(0)} s`, await load.stop());
    await service.stop();
  }
  return load.report;
}

function explain(what: string, { sent, failures, delayed }: LoadReport): void {
  process.stderr.write(`${what}: ${sent} requests, ${failures.length} failed, ${delayed.length} delayed\n`);
  for (const [kind, all] of groupBy(failures, ({ method, result }) => `${method} ${result}`)) {
    const first = all.slice(0, 3).map(({ at, ip, ms }) => `${new Date(at).toISOString()} ${ip} ${ms} ms`);
    process.stderr.write(`  ${all.length} × ${kind}: ${first.join(', ')}\n`);
  }
}

/** The load goes through the routers of the other hosts. */
export async function hostOff(cluster: DeployCluster): Promise<readonly BenchRow[]> {
  await startApp(cluster);
  const lost = cluster.host((await readyInstance(cluster, 0)).host);
  const what = lost === (await cluster.leader()) ? 'leader off' : 'host off';
  const load = cluster.load(
    appUrl,
    rate,
    cluster.hosts.filter((host) => host !== lost),
  );
  await sleep(2000);
  const offMs = Date.now();
  await lost.switchOff();
  await sleep(25_000);
  const report = await load.stop();
  explain(what, report);
  const seconds = (of: (outcome: Outcome) => number): number =>
    report.delayed.reduce((max, each) => Math.max(max, of(each)), 0) / 1000;
  return [
    benchRow(
      { bench, figure: `${what}, until the last delayed request`, value: seconds(({ at }) => at - offMs), unit: 's' },
      { maxValue: 12 },
    ),
    benchRow({ bench, figure: `${what}, longest delay`, value: seconds(({ ms }) => ms), unit: 's' }, { maxValue: 2 }),
    benchRow({ bench, figure: `${what}, failed of ${report.sent}`, value: report.failures.length, unit: 'requests' }),
  ];
}

// The time for which a request waits for an app that sleeps.
import type { DeployCluster } from '../../test/support/cluster/deploy-cluster.ts';
import { succeed } from '../../test/support/running.ts';
import { type BenchRow, benchRow, median } from '../row.ts';
import { roundsOr } from './failures.ts';
import { appUrl, readyInstance } from './service.ts';

const bench = 'deploy';
const manifest = 'instances: { min: 0, sleep-after: 1s }\nmemory: 256Mi\ntls: "off"\nupdate: { watch: 0s }\n';
const crowd = 1000;

/** The sample server listens within a few milliseconds, so the whole wait counts as the share of Stellwerk. */
export async function wake(cluster: DeployCluster): Promise<readonly BenchRow[]> {
  await succeed(cluster.run(['deploy'], { cwd: cluster.sample('shop', { manifest }) }));
  const { host, container } = await readyInstance(cluster, 0);

  async function asleep(): Promise<void> {
    await cluster.until('the sleep of the app', async () => {
      const { containers } = await cluster.host(host).tree.status();
      const isStopped = containers.some(({ name, phase }) => name === container && phase === 'asleep');
      return isStopped && (await cluster.app('shop')).processes[0]?.sleep?.state === 'asleep';
    });
  }

  /** Null: it has failed. */
  async function timeOf(turn: number): Promise<number | null> {
    const startMs = performance.now();
    const answer = await cluster.hosts[turn % cluster.hosts.length]
      ?.http(appUrl, { method: turn % 2 === 0 ? 'GET' : 'POST' })
      .catch(() => null);
    return answer?.status === 200 ? performance.now() - startMs : null;
  }

  const times: number[] = [];
  for (let round = 0; round < roundsOr(15); round++) {
    await asleep();
    const ms = await timeOf(round);
    if (ms === null) throw new Error('a request to the sleeping app has failed');
    times.push(ms);
  }
  await asleep();
  const together = await Promise.all(Array.from({ length: crowd }, (_, turn) => timeOf(turn)));
  const answered = together.filter((ms) => ms !== null);
  const row = (figure: string, value: number, unit: string, maxValue?: number): BenchRow =>
    benchRow({ bench, figure, value, unit }, maxValue === undefined ? undefined : { maxValue });
  return [
    row('a request wakes an app, median', median(times), 'ms', 300),
    row('a request wakes an app, slowest', Math.max(...times), 'ms', 300),
    row(`${crowd} requests wake an app, failed`, crowd - answered.length, 'requests', 0),
    row(`${crowd} requests wake an app, slowest`, Math.max(...answered), 'ms'),
  ];
}

// The time from a write that is not synced until a complete copy on the other host has it.
import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { replicasOf } from '../../src/apps/storage/model/replicas.ts';
import { copied, deploy, sqlite, volumeOf, writeProject } from '../../test/soak/apps/volumes/databases.ts';
import type { AppHost } from '../../test/support/cluster/app-host.ts';
import type { DeployCluster } from '../../test/support/cluster/deploy-cluster.ts';
import { type BenchRow, benchRow, median } from '../row.ts';
import { volume } from './moves.ts';

const bench = 'volumes';
const lookMs = 40;
const limitMs = 60_000;

/** The number of the last write in the copy. */
async function copiedCount(receiver: AppHost): Promise<number> {
  const { snapshots = [] } = (await receiver.keeper.list()).volumes[volume] ?? {};
  const countIn = (id: string) => readFileSync(receiver.path('data/volumes/.snapshots', volume, id, 'data/count'));
  return Math.max(0, ...replicasOf(snapshots).map(({ snapshot }) => Number(countIn(snapshot).toString())));
}

/** The pauses vary, so that the writes do not keep step with a timer of the hosts. Returns seconds. */
async function lagsOf(holder: AppHost, receiver: AppHost, count: number, everyMs: number): Promise<readonly number[]> {
  const first = (await copiedCount(receiver)) + 1;
  const [writtenAtMs, lags]: [number[], number[]] = [[], []];
  for (let dueMs = performance.now() + everyMs; lags.length < count; await sleep(lookMs)) {
    if (writtenAtMs.length < count && performance.now() >= dueMs) {
      writeFileSync(holder.path('data/volumes', volume, 'count'), `${first + writtenAtMs.length}`);
      writtenAtMs.push(performance.now());
      dueMs += everyMs * (0.5 + Math.random());
    }
    const oldestMs = writtenAtMs[lags.length];
    if (oldestMs === undefined) continue;
    if (performance.now() - oldestMs > limitMs) throw new Error('a write has not reached the copy within a minute');
    const arrived = writtenAtMs.slice(lags.length, Math.max(0, (await copiedCount(receiver)) - first + 1));
    lags.push(...arrived.map((atMs) => (performance.now() - atMs) / 1000));
  }
  return lags;
}

export async function* writeLag(cluster: DeployCluster, seconds: number): AsyncIterable<BenchRow> {
  writeProject(cluster, sqlite);
  await deploy(cluster, sqlite);
  const holder = cluster.host((await volumeOf(cluster, sqlite)).host);
  writeFileSync(holder.path('data/volumes', volume, 'count'), '0');
  const receiver = cluster.host(await copied(cluster, sqlite, Date.now()));
  const single = await lagsOf(holder, receiver, Math.ceil(seconds / 2), 5_000);
  yield benchRow({ bench, figure: 'single write, median lag', value: median(single), unit: 's' }, { maxValue: 1 });
  yield benchRow({ bench, figure: 'single write, longest lag', value: Math.max(...single), unit: 's' });
  const steady = await lagsOf(holder, receiver, 2 * seconds, 1_000);
  yield benchRow({ bench, figure: 'a write each second, median lag', value: median(steady), unit: 's' });
  yield benchRow({ bench, figure: 'a write each second, longest lag', value: Math.max(...steady), unit: 's' });
}

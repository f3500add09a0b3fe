import { setTimeout as sleep } from 'node:timers/promises';
import type { PeerRecord } from '../../../src/cluster/peer-record.ts';
import type { SyncCluster } from './sync.ts';

/** Samples what four nodes know of their peers until the work ends. */
export async function watchGossip(
  cluster: Pick<SyncCluster, 'all' | 'get'>,
  work: Promise<unknown>,
): Promise<{ readonly p99: number; readonly disturbances: number }> {
  const [trips, suspected, epochs] = [new Map<string, number>(), new Set<string>(), new Set<number>()];
  let lateScans = 0;
  const startMs = Date.now();
  const ended = work.then(() => true);
  do {
    for (const node of cluster.all.slice(0, 4)) {
      if (!(await cluster.get<{ readonly ok: boolean }>(node, '/health')).ok) lateScans += 1;
      for (const { id, liveness, last_roundtrip: trip } of (
        await cluster.get<{ readonly peers: readonly PeerRecord[] }>(node, '/all_peers')
      ).peers) {
        if (trip !== null && trip[1] > startMs) trips.set(`${node} ${id} ${trip[1]}`, trip[2]);
        if (liveness !== 'alive') suspected.add(id);
      }
    }
    epochs.add((await cluster.get<{ readonly epoch: number }>(1, '/v1/election')).epoch);
  } while (!(await Promise.race([ended, sleep(1_000)])));
  const sorted = [...trips.values()].sort((a, b) => a - b);
  return {
    p99: sorted[Math.floor(0.99 * sorted.length)] ?? Number.NaN,
    disturbances: suspected.size + epochs.size - 1 + lateScans,
  };
}

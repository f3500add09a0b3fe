// Decides about the snapshots of an app's volumes that show one moment.
import type { Snapshot } from './keeper-api.ts';
import { expired, weekMs } from './retention.ts';

type Member = Pick<Snapshot, 'id' | 'set'>;

/** The one of these snapshots whose set has all the others. */
export function leadOf<T extends Member>(snapshots: readonly T[]): T | undefined {
  return snapshots.find((lead) => snapshots.every(({ id }) => id === lead.id || lead.set?.others.includes(id)));
}

/** When `count` volumes last had their snapshots together. `snapshots` are those of all of them. */
export function lastSetMs(snapshots: readonly Snapshot[], count: number): number | null {
  const times = snapshots.flatMap(({ atMs, set }) => ((set?.others.length ?? 0) + 1 >= count ? atMs : []));
  return times.length === 0 ? null : Math.max(...times);
}

/**
 * The ids in the sets that stay, given all snapshots of an app. Sets are thinned like the snapshots of one volume.
 * Those for a copy may lack volumes, so they do not displace larger ones.
 */
export function keptMembers(snapshots: readonly Snapshot[], nowMs: number): ReadonlySet<string> {
  const leads = snapshots
    .filter(({ set, atMs, removedAtMs }) => set && removedAtMs === undefined && nowMs - atMs < weekMs)
    .sort((a, b) => a.atMs - b.atMs);
  const kept = [...new Set(leads.map(({ set }) => set?.others.length))].flatMap((size) => {
    const moments = leads
      .filter(({ set }) => set?.others.length === size)
      .map((each) => ({ ...each, volume: null, marks: [], holds: [] }));
    const thinned = expired({ snapshots: moments, last: null, nowMs });
    return moments.filter((each) => !thinned.includes(each));
  });
  return new Set(kept.flatMap(({ id, set }) => [id, ...(set?.others ?? [])]));
}

// Decides to which times the snapshots and the archive of a log lead, and what they need for that.
import { groupBy } from '../../../../base/group-by.ts';
import { type LogIdentity, segmentAt } from '../../../../features/databases/model/wal/segments.ts';
import type { VolumeIdentity } from '../../../../lithos/volumes/record.ts';
import { hasLeft } from '../../../model/lineage.ts';
import type { Snapshot } from '../../model/keeper-api.ts';
import type { SnapshotLog, TimeRange } from '../../model/log-api.ts';
import { weekMs } from '../../model/retention.ts';

export type Logged = Snapshot & { readonly log: SnapshotLog; readonly volume: VolumeIdentity };

/** Whether the archive of this history has a segment. */
export type IsArchived = (history: string, segment: number) => boolean;

/** Each generation may continue the log in its own way. */
export function historyName({ id, generation }: VolumeIdentity, { system, timeline }: LogIdentity): string {
  return [id, generation, system, timeline].join('.');
}

/** An imported backup names the volume and the log of its source, but is no further step in their history. */
export function isLogged(snapshot: Snapshot): snapshot is Logged {
  return snapshot.log !== undefined && snapshot.volume !== null && snapshot.reason !== 'import';
}

/** By the name of the history, oldest first. */
export function historiesOf(snapshots: readonly Snapshot[]): ReadonlyMap<string, readonly Logged[]> {
  const logged = snapshots.filter(isLogged).sort((a, b) => a.atMs - b.atMs);
  return groupBy(logged, ({ volume, log }) => historyName(volume, log));
}

/** Without `end`. A container controls the positions, so a span can be too long for a list. */
export interface Span {
  readonly first: number;
  readonly end: number;
}

/** The segments that were completed between two snapshots, up to a position. */
export function segmentsBetween(before: Logged, after: Logged, upTo = after.log.end): Span {
  return { first: segmentAt(before.log.end, before.log), end: segmentAt(upTo, after.log) };
}

export function hasAll({ first, end }: Span, has: (segment: number) => boolean): boolean {
  for (let number = first; number < end; number++) if (!has(number)) return false;
  return true;
}

/** False after the disk of the holder was reset, which repeats positions. */
export function continues(before: Logged, after: Logged): boolean {
  return after.log.end >= before.log.end && !hasLeft(after, before);
}

/** The runs of snapshots between which the log has no gap, oldest first. */
export function chainsOf(snapshots: readonly Snapshot[], isArchived: IsArchived): readonly (readonly Logged[])[] {
  const chains: Logged[][] = [];
  for (const [history, all] of historiesOf(snapshots.filter(({ removedAtMs }) => removedAtMs === undefined))) {
    for (const [index, after] of all.entries()) {
      const before = all[index - 1];
      const isLinked =
        before !== undefined &&
        continues(before, after) &&
        hasAll(segmentsBetween(before, after, Math.min(after.log.start, after.log.end)), (number) =>
          isArchived(history, number),
        );
      if (isLinked) chains.at(-1)?.push(after);
      else chains.push([after]);
    }
  }
  return chains.sort((a, b) => (a[0]?.atMs ?? 0) - (b[0]?.atMs ?? 0));
}

/** A snapshot is complete a moment after its time, and may have the commits of that moment. */
export function earliestMs({ atMs, log }: Logged): number {
  return Math.max(atMs, log.lastCommitMs ?? 0);
}

/** `live` is the id of the snapshot that the live folder continues. */
export function rangeOf(chain: readonly Logged[], live: string | null, nowMs: number): TimeRange {
  const [first, last] = [chain[0] as Logged, chain.at(-1) as Logged];
  const fromMs = earliestMs(first);
  return last.id === live
    ? { fromMs, toMs: Math.max(fromMs, nowMs), isOpen: true }
    : { fromMs, toMs: Math.max(fromMs, earliestMs(last)) };
}

const maxEdges = 40;

/** The ids of the snapshots whose deletion would widen a gap. The retention keeps them for a week. */
export function edgesOf(chains: readonly (readonly Logged[])[], nowMs: number): ReadonlySet<string> {
  const edges = chains.filter(({ length }) => length > 1).flatMap((chain) => [chain[0], chain.at(-1)] as Logged[]);
  // A chain with one snapshot that may still grow.
  const young = chains.at(-1)?.slice(0, 1) ?? [];
  return new Set([...edges.slice(-maxEdges), ...young].flatMap(({ id, atMs }) => (nowMs - atMs < weekMs ? id : [])));
}

/** The first segment that a return to the last week can need. `history` has the snapshots of one history. */
export function firstNeeded(history: readonly Logged[], nowMs: number): number {
  const base = history.findLast(({ atMs }) => nowMs - atMs >= weekMs) ?? history[0];
  return base === undefined ? Number.POSITIVE_INFINITY : segmentAt(base.log.end, base.log);
}

// Decides which snapshots of a volume are deleted.
import type { VolumeIdentity } from '../../../lithos/volumes/record.ts';
import type { Snapshot, SnapshotReason } from './keeper-api.ts';

const minute = 60_000;
const hour = 60 * minute;
export const weekMs = 7 * 24 * hour;

/** Up to each age, the last snapshot of each period stays. That makes 75 for a volume that always changes. */
const tiers = [
  { ageMs: 15 * minute, periodMs: minute },
  { ageMs: 2 * hour, periodMs: 10 * minute },
  { ageMs: 24 * hour, periodMs: hour },
  { ageMs: Number.POSITIVE_INFINITY, periodMs: 6 * hour },
] as const;

/** Whoever has asked for a snapshot has this long to use or hold it. */
const graceMs = 30_000;

/** These have data that may exist nowhere else. */
const irreplaceable: readonly SnapshotReason[] = ['restore', 'import', 'removal', 'manual'];
/** These are not thinned, but give way. */
const lastingReasons: readonly SnapshotReason[] = ['release', 'move'];

export interface History {
  /** Oldest first. */
  readonly snapshots: readonly Snapshot[];
  /** The id of the snapshot from which the live folder descends. */
  readonly last: string | null;
  /** That of the live folder. It still counts after `last` has given way. */
  readonly live?: VolumeIdentity | undefined;
  readonly nowMs: number;
}

function isMarked({ marks }: Snapshot, reasons: readonly SnapshotReason[], sinceMs: number): boolean {
  return marks.some(({ reason, atMs }) => reasons.includes(reason) && atMs > sinceMs);
}

/** Whether it stays even if the disk is full. */
function isProtected(snapshot: Snapshot, { snapshots, last, live: folder, nowMs }: History): boolean {
  const { holds, removedAtMs, receivedAtMs, volume, id } = snapshot;
  if (holds.length > 0) return true;
  if (removedAtMs !== undefined && nowMs - removedAtMs >= weekMs) return false;
  if (isMarked(snapshot, ['diverged'], Number.NEGATIVE_INFINITY)) return true;
  if (isMarked(snapshot, irreplaceable, nowMs - weekMs)) return true;
  if (volume === null) return false;
  const related = snapshots.filter((each) => each.volume?.id === volume.id && each.removedAtMs === removedAtMs);
  // The live folder has all that its own snapshots have.
  const live = related.find((each) => each.id === last);
  if (live?.volume?.generation === volume.generation) return false;
  const isOwn = folder?.id === volume.id && folder.generation === volume.generation;
  if (isOwn && receivedAtMs === undefined && removedAtMs === undefined) return false;
  // Clocks differ, so the order of arrival counts as well.
  const peers = related.filter((each) => each.volume?.generation === volume.generation);
  const arrived = peers.reduce((a, b) => ((b.receivedAtMs ?? b.atMs) >= (a.receivedAtMs ?? a.atMs) ? b : a));
  if (id !== peers.at(-1)?.id && id !== arrived.id) return false;
  // The end of a generation may have writes that the next one lacks.
  const later = related.filter((each) => (each.volume?.generation ?? 0) > volume.generation);
  return later.every((each) => nowMs - (each.receivedAtMs ?? each.atMs) < weekMs);
}

/** Whether a protected snapshot stays only in case a person wants it back. Copies, transfers and backups need the others. */
export function isOperatorsChoice(snapshot: Snapshot, { nowMs }: History): boolean {
  if (snapshot.holds.length > 0) return false;
  const isDiverged = isMarked(snapshot, ['diverged'], Number.NEGATIVE_INFINITY);
  return snapshot.removedAtMs !== undefined || isDiverged || isMarked(snapshot, irreplaceable, nowMs - weekMs);
}

function periodOf(atMs: number, nowMs: number): string {
  const { periodMs } = tiers.find(({ ageMs }) => nowMs - atMs < ageMs) ?? tiers[3];
  return `${periodMs} ${Math.floor(atMs / periodMs)}`;
}

/** The scheduler may have chosen a copy for a recovery before it heard of the next one, so the grace of a copy begins again. */
export function withoutHold<T extends Snapshot>(snapshot: T, owner: string, nowMs: number): T {
  const holds = snapshot.holds.filter((each) => each !== owner);
  return { ...snapshot, holds, ...(snapshot.receivedAtMs !== undefined && { releasedAtMs: nowMs }) };
}

/** The snapshots that are due for deletion. */
export function expired(history: History): readonly Snapshot[] {
  const { snapshots, last, nowMs } = history;
  return snapshots.filter((snapshot, index) => {
    const { id, atMs, removedAtMs, receivedAtMs = atMs, releasedAtMs = receivedAtMs } = snapshot;
    if (isProtected(snapshot, history)) return false;
    if (removedAtMs !== undefined && nowMs - removedAtMs >= weekMs) return true;
    if (id === last || nowMs - releasedAtMs < graceMs || isMarked(snapshot, lastingReasons, nowMs - weekMs))
      return false;
    // A snapshot shows the volume up to the next one, however long it was idle.
    const next = snapshots[index + 1];
    if (next === undefined) return snapshot.volume === null && isMarked(snapshot, ['import'], Number.NEGATIVE_INFINITY);
    return nowMs - next.atMs >= weekMs || periodOf(next.atMs, nowMs) === periodOf(atMs, nowMs);
  });
}

/** The holds of a sender only save work: without them, it starts again or sends more. They must not keep a pool full. */
const senderHold = /^(?:parent|sending) /;

/** The snapshots that may be deleted to free space, in that order. */
export function expendable(history: History): readonly Snapshot[] {
  const rank = (snapshot: Snapshot): number =>
    snapshot.holds.length > 0 ? 2 : Number(isMarked(snapshot, lastingReasons, history.nowMs - weekMs));
  return history.snapshots
    .filter((each) => !isProtected({ ...each, holds: each.holds.filter((hold) => !senderHold.test(hold)) }, history))
    .sort((a, b) => rank(a) - rank(b));
}

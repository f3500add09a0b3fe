// Tells the data of one volume from that of others which have had the same name on this host.
import type { VolumeCopy } from '../../../lithos/volumes/record.ts';
import type { Scope, Snapshot } from '../model/keeper-api.ts';

function covers({ id, others, untilMs }: Scope, owner: string | undefined, atMs: number): boolean {
  if (owner !== undefined && owner === id) return true;
  return atMs <= untilMs && (owner === undefined || !others.includes(owner));
}

export function coversFolder(scope: Scope, folder: VolumeCopy | null): boolean {
  return folder !== null && covers(scope, folder.id, folder.used ?? folder.born ?? 0);
}

/** It leaves out removed snapshots. They keep the name under which their removal can be undone. */
export function coveredSnapshots<T extends Snapshot>(scope: Scope, snapshots: readonly T[]): readonly T[] {
  return snapshots.filter(
    ({ volume, atMs, receivedAtMs = atMs, removedAtMs }) =>
      removedAtMs === undefined && covers(scope, volume?.id, receivedAtMs),
  );
}

/** The snapshots that were removed together with the volume. Without a scope: those of the last removal. */
export function removedSnapshots<T extends Snapshot>(scope: Scope | undefined, snapshots: readonly T[]): readonly T[] {
  const removed = snapshots.filter(({ removedAtMs }) => removedAtMs !== undefined);
  const own = removed.filter(({ volume }) => scope === undefined || volume?.id === scope.id);
  const all = own.map(({ removedAtMs = 0 }) => removedAtMs);
  const times = scope?.id === undefined ? [Math.max(...all)] : all;
  return removed.filter(({ removedAtMs = 0 }) => times.includes(removedAtMs));
}

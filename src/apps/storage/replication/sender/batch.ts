// Decides which snapshots an attempt sends, and which may serve as their parents.
import { filesText, liveDamageOf } from '../../model/damage-view.ts';
import type { LiveFolder, Snapshot } from '../../model/keeper-api.ts';
import type { Order } from '../orders.ts';
import { holds } from '../plan.ts';
import type { Attempt, Batch, Progress, SenderState } from './state.ts';

export type BatchPlan =
  | { readonly kind: 'resume'; readonly batch: Batch }
  /** `abandoned`: the volumes that still have the hold of an earlier attempt. */
  | { readonly kind: 'take'; readonly volumes: readonly string[]; readonly abandoned: readonly string[] };

/** An interrupted transfer continues with its snapshots, also after a restart of the agent. */
export function planBatch({ progress, lanes }: SenderState, { order, list }: Attempt, hasPool: boolean): BatchPlan {
  const { target, move } = order;
  const volumes = order.volumes.flatMap(({ volume }) =>
    hasPool && !list.volumes[volume]?.live?.obstacle ? volume : [],
  );
  const heldOf = (volume: string) =>
    list.volumes[volume]?.snapshots.filter((each) => each.holds.includes(holds.sending(target))) ?? [];
  const begun = volumes.flatMap((volume) => {
    const snapshot = heldOf(volume).findLast((each) => isOrdered(order, volume, each));
    if (snapshot === undefined) return [];
    const known = progress.get(volume)?.get(target);
    return [{ volume, snapshot, known, upToMs: completeUpTo(snapshot, list.volumes[volume]?.live, known) }];
  });
  // The list may be older than the end of the last transfer.
  const isOld = begun.every(({ snapshot, known }) => known?.snapshot === snapshot.id);
  // The own time of a snapshot that the target has already would date the new copy before the one that it replaces.
  const isUndated = begun.some(
    ({ snapshot, upToMs }) => upToMs === null && snapshot.holds.includes(holds.parent(target)),
  );
  // The file may have been replaced since.
  const isDamaged = begun.some(({ snapshot }) => snapshot.damaged);
  // The files for which the target had no room may have been deleted since.
  const isHopeless = isDamaged || lanes.get(order.key)?.wasFull;
  if (move?.phase === 'stop' || begun.length < volumes.length || isOld || isUndated || isHopeless)
    return { kind: 'take', volumes, abandoned: volumes.filter((volume) => heldOf(volume).length > 0) };
  const snapshots = new Map(begun.map(({ volume, snapshot }) => [volume, snapshot]));
  const atMs = Math.min(
    Math.max(...begun.map(({ snapshot }) => snapshot.atMs)),
    ...begun.map(({ snapshot, upToMs }) => Math.max(snapshot.atMs, upToMs ?? 0)),
  );
  return { kind: 'resume', batch: { snapshots, atMs, isResumed: true } };
}

/** A snapshot stands for its volume for as long as that is idle. Null: it is unknown when that ended. */
function completeUpTo(
  { id }: Snapshot,
  live: LiveFolder | null | undefined,
  known: Progress | undefined,
): number | null {
  if (known?.offered?.snapshot === id) return known.offered.atMs;
  return live?.last === id && !live.changed ? live.checkedAtMs : null;
}

/** A clause for each volume of the attempt that has damaged files on this host. */
export function ownDamageOf({ order, list }: Attempt): readonly string[] {
  return order.volumes.flatMap(({ volume }) => {
    const files = list.volumes[volume] && liveDamageOf(list.volumes[volume]);
    return files ? `the live volume ${volume} is damaged: ${filesText(files)} cannot be read` : [];
  });
}

/** The receiver learns only that a stream has broken off. */
export function withDamage(attempt: Attempt, failure: string): string {
  const damage = ownDamageOf(attempt);
  return damage.length === 0 ? failure : `${damage.join('; ')} (${failure})`;
}

export function isOrdered({ volumes }: Order, volume: string, { volume: identity }: Snapshot): boolean {
  return volumes.some(
    (each) => each.volume === volume && each.id === identity?.id && each.generation === identity.generation,
  );
}

/** The one that the target is known to have comes first, so that a repeated transfer has the same bytes. */
export function parentsOf({ order, list }: Attempt, volume: string, { id }: Snapshot): readonly string[] {
  const others = (list.volumes[volume]?.snapshots ?? []).filter((each) => each.kind === 'subvolume' && each.id !== id);
  const known = others.filter((each) => each.holds.includes(holds.parent(order.target)));
  return [...new Set([...known, ...others.toReversed()])].map((each) => each.id);
}

// Finds the copies that have writes which their volume lacks, because it has gone back in time.
import { groupBy } from '../../../base/group-by.ts';
import { hasLeft, isOffBranches } from '../../model/lineage.ts';
import type { AppsState } from '../../model/state.ts';
import { forkPointOf, isInGap } from '../model/diverged.ts';
import type { ForkPoint, KeeperList, Snapshot } from '../model/keeper-api.ts';
import { replicasOf } from '../model/replicas.ts';
import { appOf } from '../pool/context.ts';
import type { Part } from './contract.ts';
import { identityAt, isSpareFor } from './plan.ts';

type Kept = KeeperList['volumes'];

export interface LeftCopy {
  readonly volume: string;
  readonly snapshot: string;
  readonly fork: ForkPoint;
}

interface Compared {
  readonly volume: string;
  /** The snapshot with which the volume continues. */
  readonly next: string;
  isLeft(copy: Snapshot): boolean;
}

/** Copies of one moment can only be restored together, so all get the mark. */
function unmarkedOf(compared: readonly Compared[], kept: Kept): readonly LeftCopy[] {
  const copies = compared.flatMap(({ volume, next, isLeft }) =>
    (kept[volume]?.snapshots ?? []).flatMap((copy) =>
      replicasOf([copy]).map(({ at }) => ({ volume, next, copy, at, isLeft: isLeft(copy) })),
    ),
  );
  const atMs = Math.max(...copies.flatMap(({ isLeft, at }) => (isLeft ? at : [])));
  return copies
    .filter(({ at, copy }) => at === atMs && !copy.marks.some(({ fork }) => fork && fork.atMs >= atMs))
    .map(({ volume, next, copy, isLeft }) => ({
      volume,
      snapshot: copy.id,
      fork: { snapshot: isLeft ? next : copy.id, atMs, isReset: true },
    }));
}

/** Whether this host has a copy with writes that the offered parts lack. */
export function isAheadOf(parts: readonly Part[], kept: Kept): boolean {
  return parts.some(({ volume, meta }) =>
    kept[volume]?.snapshots.some((copy) => replicasOf([copy]).length > 0 && hasLeft(meta, copy)),
  );
}

/** The copies to mark as diverged data before the parts replace them. */
export function leftCopies(parts: readonly Part[], kept: Kept): readonly LeftCopy[] {
  return unmarkedOf(
    parts.map(({ volume, meta }) => ({ volume, next: meta.id, isLeft: (copy) => hasLeft(meta, copy) })),
    kept,
  );
}

/** Those to mark before this host drops them. It gets no offer, because other hosts have replaced it. */
export function leftSpares(state: AppsState | null, hostId: string, kept: Kept): readonly LeftCopy[] {
  const compared = Object.keys(kept).flatMap((volume): readonly Compared[] => {
    const identity = identityAt(state, volume);
    if (identity === undefined || !isSpareFor(state, hostId, volume)) return [];
    return [{ volume, next: 'none', isLeft: (copy) => isOffBranches(copy, identity, identity.branches ?? []) }];
  });
  return [...groupBy(compared, ({ volume }) => appOf(volume)).values()].flatMap((all) => unmarkedOf(all, kept));
}

/** Those that the volume has continued without while this host was lost. A later generation says nothing about them. */
export function missedCopies(state: AppsState | null, hostId: string, kept: Kept): readonly LeftCopy[] {
  return Object.entries(kept).flatMap(([volume, { snapshots }]) => {
    const gap = identityAt(state, volume)?.missed_copies?.[hostId];
    if (gap === undefined) return [];
    return snapshots.flatMap((copy) =>
      isInGap(copy, gap) ? { volume, snapshot: copy.id, fork: forkPointOf(gap) } : [],
    );
  });
}

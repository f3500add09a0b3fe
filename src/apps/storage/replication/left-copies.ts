// Finds the copies that have writes which their volume lacks, because it has gone back in time.
import { groupBy } from '../../../base/group-by.ts';
import { ownEntry } from '../../../base/own-entry.ts';
import { hasLeft, includes, isOffBranches } from '../../model/lineage.ts';
import type { AppsState } from '../../model/state.ts';
import type { MissedCopy } from '../../model/volume-state.ts';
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

function isMissed(copy: Snapshot, gap: MissedCopy): boolean {
  const own = copy.volume?.generation === gap.generation ? copy.lineage : undefined;
  const isAncestor =
    own && gap.lineage && includes(gap.lineage, { number: own.number, branch: own.branches.at(-1)?.id ?? '' });
  // With its mark, it is still the reason to mark the copies of the same moment.
  return !isAncestor && isInGap({ ...copy, marks: [] }, gap);
}

/** A site that has become the standby still waits for these hosts. */
function missedOf(state: AppsState | null, volume: string): Readonly<Record<string, MissedCopy>> {
  const [app = '', name = ''] = volume.split('/');
  return (identityAt(state, volume) ?? ownEntry(ownEntry(state?.apps, app)?.standby?.left, name))?.missed_copies ?? {};
}

/** Those that the volumes of one app have continued without while this host did not answer. */
export function missedCopies(state: AppsState | null, hostId: string, kept: Kept): readonly LeftCopy[] {
  const copies = Object.entries(kept).flatMap(([volume, { snapshots }]) =>
    Object.entries(missedOf(state, volume))
      .filter(([host]) => ownEntry(state?.hosts, host)?.id === hostId)
      .flatMap(([, gap]) =>
        snapshots.flatMap((copy) => replicasOf([copy]).map(({ at }) => ({ volume, gap, copy, at }))),
      ),
  );
  const missed = copies.filter(({ copy, gap }) => isMissed(copy, gap));
  return copies.flatMap((each) => {
    const { volume, gap, copy, at } = each;
    const isDue = missed.some((other) => other.at === at && other.gap.at === gap.at);
    if (!isDue || copy.marks.some(({ reason }) => reason === 'diverged')) return [];
    const fork = forkPointOf(missed.includes(each) ? gap : { ...gap, snapshot: copy.id });
    return [{ volume, snapshot: copy.id, fork }];
  });
}

export function ofSameApp(kept: Kept, volume: string): Kept {
  return Object.fromEntries(Object.entries(kept).filter(([other]) => appOf(other) === appOf(volume)));
}

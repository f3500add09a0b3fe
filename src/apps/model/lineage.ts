// Tells whether one snapshot descends from another of the same generation. That is not so after the disk of their host was
// reset to an earlier state, although the volume then keeps its id and generation.
import type { VolumeIdentity } from '../../lithos/volumes/record.ts';

/** The snapshots that one process of the keeper has taken, beginning with the number `from`. */
export interface Branch {
  readonly id: string;
  readonly from: number;
}

export interface Lineage {
  /** Counts the snapshots of the generation. A reset repeats numbers, but on another branch. */
  readonly number: number;
  /** Oldest first. The last is that of the snapshot. */
  readonly branches: readonly Branch[];
}

/** The part of a snapshot that shows its place in the history of a volume. */
export interface Descendant {
  readonly id: string;
  readonly volume: VolumeIdentity | null;
  /** Absent: unknown, as for a tar stream. */
  readonly lineage?: Lineage;
}

type Taken = Descendant & { readonly atMs: number; readonly origin: string };

/** Each snapshot has the list, and a copy learns of a reset with the first transfer after it. */
export const maxBranches = 16;

function lineageIn({ volume, lineage }: Descendant, identity: VolumeIdentity | null): Lineage | undefined {
  return volume?.id === identity?.id && volume?.generation === identity?.generation ? lineage : undefined;
}

/** That of a new snapshot. `previous` is the last that this host has taken of the volume. */
export function nextLineage(
  identity: VolumeIdentity | null,
  previous: Descendant | undefined,
  branch: string,
): Lineage {
  const last = previous && lineageIn(previous, identity);
  const [number, branches] = [(last?.number ?? 0) + 1, last?.branches ?? []];
  return {
    number,
    branches:
      branches.at(-1)?.id === branch ? branches : [...branches, { id: branch, from: number }].slice(-maxBranches),
  };
}

/** True only with evidence that `copy` is no ancestor of `offered`, and so may have writes that it lacks. */
export function hasLeft(offered: Taken, copy: Taken): boolean {
  if (offered.id === copy.id || offered.volume?.id !== copy.volume?.id) return false;
  // A site of one host is reset with its schedule. Two sites count their generations separately.
  if ((copy.volume?.generation ?? 0) > (offered.volume?.generation ?? 0)) return copy.origin === offered.origin;
  const [now, before] = [offered.lineage, lineageIn(copy, offered.volume)];
  if (before === undefined) return false;
  // An idle volume offers its last snapshot, which may be from before the upgrade.
  if (now === undefined) return offered.atMs < copy.atMs;
  if (before.number >= now.number) return true;
  const branch = now.branches.findLast(({ from }) => from <= before.number);
  return branch !== undefined && branch.id !== before.branches.at(-1)?.id;
}

/** Whether a snapshot with this lineage is the one with that number on that branch, or descends from it. */
export function includes(
  own: Lineage,
  { number, branch }: { readonly number: number; readonly branch: string },
): boolean {
  return own.number >= number && own.branches.findLast(({ from }) => from <= number)?.id === branch;
}

/**
 * Like `hasLeft`, for a host that knows only the branches of the volume. That list may be older than the copy, so only a
 * branch that the copy does not know is evidence.
 */
export function isOffBranches(copy: Descendant, identity: VolumeIdentity, branches: readonly Branch[]): boolean {
  const own = lineageIn(copy, identity);
  const branch = own && branches.findLast(({ from }) => from <= own.number);
  if (own === undefined || branch === undefined) return false;
  return branch.from >= (own.branches[0]?.from ?? 0) && !own.branches.some(({ id }) => id === branch.id);
}

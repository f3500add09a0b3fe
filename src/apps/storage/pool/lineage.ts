// Tells whether one snapshot descends from another of the same generation. That is not so after the disk of their host was
// reset to an earlier state, although the volume then keeps its id and generation.
import type { VolumeIdentity } from '../../../lithos/volumes/record.ts';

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
  /** Absent if version 0.4.0 has taken or received it, and for a tar stream. */
  readonly lineage?: Lineage;
}

/** Each snapshot has the list, and a copy learns of a reset with the first transfer after it. */
export const maxBranches = 16;

function lineageIn({ volume, lineage }: Descendant, identity: VolumeIdentity | null): Lineage | undefined {
  return volume?.id === identity?.id && volume?.generation === identity?.generation ? lineage : undefined;
}

/** That of a new snapshot. `own` are earlier ones that this host has taken of the folder. */
export function nextLineage(identity: VolumeIdentity | null, own: readonly Descendant[], branch: string): Lineage {
  const [last] = own.flatMap((each) => lineageIn(each, identity) ?? []).sort((a, b) => b.number - a.number);
  const [number, branches] = [(last?.number ?? 0) + 1, last?.branches ?? []];
  return {
    number,
    branches:
      branches.at(-1)?.id === branch ? branches : [...branches, { id: branch, from: number }].slice(-maxBranches),
  };
}

/** True only with evidence that `copy` is no ancestor of `offered`, and so may have writes that it lacks. */
export function hasLeft(offered: Descendant, copy: Descendant): boolean {
  const [now, before] = [offered.lineage, lineageIn(copy, offered.volume)];
  if (now === undefined || before === undefined || offered.id === copy.id) return false;
  if (before.number >= now.number) return true;
  const branch = now.branches.findLast(({ from }) => from <= before.number);
  return branch !== undefined && branch.id !== before.branches.at(-1)?.id;
}

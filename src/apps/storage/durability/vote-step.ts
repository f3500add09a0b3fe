// Decides how a host votes on an epoch. votes.ts explains the two votes.
import { parseJson } from '../../../base/json.ts';
import { type Parsed, parse } from '../../../base/schema.ts';
import type { VolumeState } from '../../model/volume-state.ts';
import { anyVolume } from '../replication/lease.ts';
import type { ReleaseRequest } from './contract.ts';
import { ballotsSchema } from './stored.ts';

export type Ballots = Parsed<typeof ballotsSchema>;

export function releasedOf(ballots: Ballots, id: string): number {
  return Math.max(ballots[id] ?? 0, ballots[anyVolume] ?? 0);
}

/** The last epoch that the host has sealed, and the generation that continues it. */
export function sealOf(ballots: Ballots, id: string): { readonly epoch: number; readonly generation: number } {
  return { epoch: ballots[`${id} sealed`] ?? 0, generation: ballots[`${id} sealed for`] ?? 0 };
}

/** `known` is the volume in the schedule of this host. Null: the host refuses, because it knows of another holder. */
export function stepRelease(
  before: Ballots,
  known: VolumeState | undefined,
  { hostId, id, epoch }: ReleaseRequest,
): Ballots | null {
  if (known?.id !== id || known.host_id !== hostId) return null;
  // The schedule may have gone back with a change of the leader. A holder has a later epoch only if a majority has released the sealed one.
  const seal = sealOf(before, id);
  if (known.generation < seal.generation && epoch <= seal.epoch) return null;
  return releasedOf(before, id) >= epoch ? before : { ...before, [id]: epoch };
}

export function stepSeal(before: Ballots, { id, generation, basis }: VolumeState): Ballots {
  if (basis === undefined || releasedOf(before, id) >= basis.epoch) return before;
  const seal = sealOf(before, id);
  if (seal.epoch > basis.epoch || (seal.epoch === basis.epoch && seal.generation >= generation)) return before;
  return { ...before, [`${id} sealed`]: basis.epoch, [`${id} sealed for`]: generation };
}

/** Epochs follow the clock of the leader. This covers any difference to it with which a cluster still works. */
const clockMarginMs = 3_600_000;

/** A host that cannot read its votes may have released any epoch so far. */
export function storedBallots(read: () => string, wallMs: number): Ballots {
  try {
    return parse(ballotsSchema, parseJson(read()));
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOENT' ? {} : { [anyVolume]: wallMs + clockMarginMs };
  }
}

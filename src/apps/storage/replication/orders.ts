// What the plans ask of a host.
import type { VolumeIdentity } from '../../../lithos/volumes/record.ts';
import type { VolumeState } from '../../model/volume-state.ts';
import type { ForkPoint, RetireRequest } from '../model/keeper-api.ts';
import type { Check } from './contract.ts';

export interface OrderedVolume extends VolumeIdentity {
  readonly volume: string;
  /** The schedule has no current copy of it on the target. */
  readonly isMissing: boolean;
  /** A write starts a transfer. Otherwise it waits for the regular interval. */
  readonly isPrompt?: boolean;
  /** The target receives its log, and so has each commit before the copy does. */
  readonly isStreamed?: boolean;
}

/** Volumes of one app that go to another host together. */
export interface Order {
  /** Changes if a running transfer is of no use any more. */
  readonly key: string;
  readonly target: string;
  /** If the target is a site: the host there. */
  readonly receiver?: string;
  readonly volumes: readonly OrderedVolume[];
  readonly move?: { readonly token: string; readonly phase: 'copy' | 'stop' } | undefined;
  /** What the target of a move does with its copy. */
  readonly check?: Check | undefined;
  /** No program has had the volumes since the boot, so a copy that is ahead of them can still prevent the start. */
  readonly isUnused?: true;
}

/** A holder that is behind its copies asks those again, because its newer disk may have been put back. An unchecked one asks all. */
export function isOfferedTo({ lost, ahead, unchecked }: VolumeState, target: string): boolean {
  return !lost || (lost === 'outdated' && (unchecked ?? ahead?.[target]) !== undefined);
}

/** Whether the programs of the volume wait because its host was reset, or may have been. */
export function isDoubted(identity: VolumeState | undefined): boolean {
  return (identity?.ahead ?? identity?.unchecked) !== undefined;
}

export interface Cleanup {
  /** The folder of a former holder becomes a snapshot. */
  readonly retire?: RetireRequest | undefined;
  /** Copies that have writes which the volume has continued without. */
  readonly diverged?: readonly { readonly snapshot: string; readonly fork: ForkPoint }[];
  /** Owners of holds. */
  readonly release: readonly string[];
  /** Ids of snapshots. */
  readonly discard: readonly string[];
}

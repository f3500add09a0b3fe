// What the scheduler stores about a volume. Its state follows from its fields:
//
// - `moving` makes it copying, stopping or switching, for the phases `copy`, `stop` and `promote`.
// - Otherwise `claim` makes it claimed, or promoting for the claim `promote`, and `lost` makes it lost.
// - `away` is set beside these. With none of the four fields, it is ready.
//
// Programs may use a volume that is ready, copying or claimed `adopt`. An event that gives it a claim begins the next
// generation. The code is in src/apps/policy/apps.
// `volumes rename` and `volumes remove` also give the hosts an order, which orders.ts describes.
//
// | state     | event                                               | next state                   | code          |
// | --------- | --------------------------------------------------- | ---------------------------- | ------------- |
// | none      | its first instance is placed                        | claimed `create`             | instances.lua |
// |           | a deployment finds its folder on a host             | claimed `keep`               | leftovers.lua |
// |           | `volumes remove --undo`, when the folder is back    | claimed `keep`               | orders.lua    |
// |           | a stage starts with copied data                     | promoting                    | stages.lua    |
// |           | a restore or an import                              | promoting                    | promote.lua   |
// | claimed   | its host reports the record                         | ready                        | volumes.lua   |
// |           | `adopt` finds a record that the state did not know  | ready                        | volumes.lua   |
// |           | `adopt` finds a copy                                | claimed `keep`               | volumes.lua   |
// |           | `keep` finds no files, or `adopt` no folder         | lost                         | volumes.lua   |
// | promoting | all hosts know the claim, so `pending` ends         | promoting                    | transfer.lua  |
// |           | its host reports the record                         | ready                        | volumes.lua   |
// |           | the log of a failover turns out to lack commits     | claimed `keep` on the source | durability.lua |
// | ready     | its folder is missing, doubtful or outdated         | lost                         | volumes.lua   |
// |           | another host has a later generation                 | lost                         | volumes.lua   |
// |           | after a boot, a copy is ahead of its folder         | lost                         | volumes.lua   |
// |           | after a boot, no copy or witness confirms it        | lost                         | volumes.lua   |
// |           | its folder is from a backup                         | claimed `keep`               | volumes.lua   |
// |           | `move` with the data                                | copying                      | move.lua      |
// |           | `volume rename`, until the folder has the name      | lost                         | naming.lua    |
// |           | `volume remove`                                     | none                         | naming.lua    |
// | lost      | its host reports the right folder                   | ready                        | volumes.lua   |
// |           | `move` to a host that has received a copy           | promoting                    | move.lua      |
// |           | `volume rename`, if the last one is not complete    | lost                         | naming.lua    |
// |           | `volume remove`                                     | none                         | naming.lua    |
// | away      | its host returns                                    | as before                    | volumes.lua   |
// |           | `move` to a host that has received a copy           | promoting                    | move.lua      |
// |           | `failover: auto` finds a current copy               | promoting                    | failover.lua  |
// |           | the receiver of its log has all commits             | promoting                    | failover.lua  |
// |           | `volume remove`, after its host has left            | none                         | naming.lua    |
// | copying   | the target has the data and the images              | stopping                     | transfer.lua  |
// |           | the move fails or is cancelled                      | ready, lost or away          | transfer.lua  |
// | stopping  | the programs have ended, and the rest is sent       | switching                    | transfer.lua  |
// |           | the move fails or is cancelled                      | ready, lost or away          | transfer.lua  |
// | switching | the target reports the record: `moving.done`        | switching                    | transfer.lua  |
// |           | all hosts know `moving.done`                        | ready                        | transfer.lua  |
// |           | the move fails or is cancelled before `moving.done` | claimed `keep` on the source | transfer.lua  |
// | any       | its host is lost                                    | away                         | volumes.lua   |
// |           | a new host has the name of its host, and no folder  | lost                         | volumes.lua   |
// |           | `move` to a folder or without data, unless it moves | claimed `keep` or `empty`    | move.lua      |
// |           | a restore or an import, unless it stops or switches | promoting                    | promote.lua   |
// |           | a rollback with the data                            | promoting                    | saving.lua    |
// |           | the stored state has it without an identity         | claimed `adopt`              | volumes.lua   |
// |           | the app is removed with its volumes                 | none                         | releases.lua  |

import type { Cause } from '../../base/codes.ts';
import type { VolumeIdentity } from '../../lithos/volumes/record.ts';
import type { LogBasis, LogReplay, LogState } from './durability.ts';
import type { Branch, Lineage } from './lineage.ts';
import type { Mark } from './mark.ts';

/**
 * How a host is to write the record of a volume.
 * - `create`: for a new folder.
 * - `adopt`: for a folder that is in use, and has no record yet. Only this claim lets a running process continue.
 * - `keep`: for the folder that is there.
 * - `empty`: for an empty folder. The present files are kept as an old copy.
 * - `promote`: for a folder with the content of a snapshot.
 */
export type Claim = 'create' | 'adopt' | 'keep' | 'empty' | 'promote';

/**
 * Why the folder on a host must not be used.
 * - `missing`: there is none, or it has neither files nor a record.
 * - `copy`: it has no record, or is not the folder for which the record was written.
 * - `outdated`: it has an earlier generation, or an earlier last use.
 * - `other`: it belongs to another volume of that name.
 * - `newer`: another host has a later generation.
 */
export type Loss = 'missing' | 'copy' | 'outdated' | 'other' | 'newer';

/**
 * - `new`: the host has no copy of this generation yet, or a host that is to drop its copy has a newer one.
 * - `current`: it has one, so hosts that are not chosen may drop theirs.
 * - `behind`: the host of the volume reports that the copy has fallen behind.
 */
export type CopyState = 'new' | 'current' | 'behind';

export interface VolumeState extends VolumeIdentity {
  /** When the id was chosen. */
  readonly since: number;
  readonly host: string;
  /** The machine id of that host. It tells a renamed host from a new one with the same name. */
  readonly host_id?: string;
  /** The last use that the host has reported for this generation. */
  readonly used?: number;
  /** Present until the host has written the record of this generation. */
  readonly claim?: Claim;
  /** Until a release with the volume serves: the instance whose written files fill it, and the update that has chosen it. */
  readonly first_files?: {
    readonly process: string;
    readonly id: string;
    readonly image: string;
    readonly update: number;
    /** An instance of that update has been ready, so the volume may have further writes. */
    readonly served?: true;
  };
  /** For the claim `promote`. */
  readonly snapshot?: string;
  /** The promotion waits until all hosts know it. A new leader would not expect its folder otherwise. */
  readonly pending?: Mark;
  /** Why the folder on the host must not be used. */
  readonly lost?: Loss;
  /** For the loss `newer`: the host with that generation. */
  readonly rival?: string;
  /** The copies with writes that the folder lacks, by the name of their host or the target of their site. It is then `outdated`. */
  readonly ahead?: Readonly<Record<string, true>>;
  /** Its host has booted, and neither a copy nor `witness` rules out a reset. It is then `outdated`. */
  readonly unchecked?: true;
  /** Its last snapshot, while no copy gets later ones. Files that descend from it have all that the copies have. */
  readonly witness?: { readonly number: number; readonly branch: string };
  /** No program has it, and its host starts none without a later schedule. */
  readonly stopped?: true;
  /** Those of the last snapshot of this generation that the host has reported. */
  readonly branches?: readonly Branch[];
  /** The host is lost. */
  readonly away?: true;
  /** While it is lost or away. */
  readonly fallback?: Fallback;
  /** Why it cannot have snapshots. */
  readonly obstacle?: string;
  /** The obstacle is that its pool is not mounted. */
  readonly unmounted?: true;
  /** Since when it counts as `missing` only because the keeper of a replaced host has not reported. */
  readonly awaited?: number;
  /** By the names of the hosts that are to keep a copy. */
  readonly copies?: Readonly<Record<string, CopyState>>;
  /** The hosts whose copy is damaged, with the time of that copy. It overrides `copies` of a lost volume. */
  readonly damaged_copies?: Readonly<Record<string, number>>;
  /** Its folder has a damaged file. */
  readonly damaged?: true;
  /** Asks `host` to read `snapshot` before a restore. Without these two, all hosts read their copies of a lost volume. */
  readonly inspection?: {
    readonly token: string;
    readonly at: number;
    readonly host?: string;
    readonly snapshot?: string;
  };
  /** By the ids of the hosts whose folder a promotion elsewhere has replaced. Only a `diverged` one may have other commits. */
  readonly formers?: Readonly<Record<string, 'move' | 'diverged' | 'replayed'>>;
  /** For those of `formers` that were out of reach when the volume continued without them. */
  readonly forks?: Readonly<Record<string, Fork>>;
  /** For a standby: when the volume has last continued without its folder. The copy there may have the only later writes. */
  readonly gap?: Fork;
  /** The generation that began with `gap`, if that is not the present one. */
  readonly gap_generation?: number;
  /** By name: the hosts whose copy did not answer when the volume continued without its folder. */
  readonly missed_copies?: Readonly<Record<string, MissedCopy>>;
  /** By name: the lost hosts that had the volume without a lease. Their programs run until they have this mark. */
  readonly unstopped?: Readonly<Record<string, Mark>>;
  /** The move with its data that is under way. */
  readonly moving?: MoveState;
  /** Why the last move has failed. `hurried` is that of the move. */
  readonly stayed?: {
    readonly to: string;
    readonly text: string;
    readonly cause: Cause;
    readonly at: number;
    readonly hurried?: true;
  };
  /** This generation began with a copy, which had the writes on the host `from` until `up_to`. `whole`: its log has added all later commits. */
  readonly recovered?: { readonly from: string; readonly up_to: number; readonly at: number; readonly whole?: true };
  /** With `failover: auto`: the name of its lease. It changes when the former holder may not have stopped. */
  readonly lease?: string;
  /** The name of its last lease, as between the steps of a database upgrade. One with another name would wait for its end. */
  readonly unused_lease?: string;
  /** With synchronous commits. */
  readonly log?: LogState;
  /** For the claim `promote`. */
  readonly replay?: LogReplay;
  readonly basis?: LogBasis;
  /** For the claim that takes a failover back: the generation whose data the folder has. */
  readonly resumes?: number;
}

/** A volume has continued from a snapshot while its host could still have accepted writes. */
export interface Fork {
  readonly snapshot: string;
  readonly at: number;
  /** The time of the copy. Absent for a restore. */
  readonly up_to?: number;
}

/** A copy from after `up_to` and before `until` has writes that the volume has continued without. */
export interface Gap extends Fork {
  readonly until: number;
  /** Copies of later generations are not concerned. */
  readonly generation?: number;
}

export interface MissedCopy extends Gap {
  readonly generation: number;
  /** Of the last snapshot of that generation on the host where the volume has continued, which has all its ancestors' writes. */
  readonly lineage?: Lineage;
}

/** Where the programs of a lost volume could continue. */
export interface Fallback {
  /** The best other host for a backup or an empty volume. Absent: none lives. */
  readonly host?: string;
  /** Why a host cannot take them. It covers that host, their own, and those with data of the volume. */
  readonly obstacles: Readonly<Record<string, string>>;
  /** Its lost host cannot write to it any more, so nobody has to confirm that it is off. */
  readonly fenced?: true;
}

/** A host asks to stop the users of volumes without snapshots, so that it can read them for a backup. */
export interface StopRequest {
  readonly app: string;
  /** Identifies the request in the scheduler's answer. */
  readonly token: string;
  readonly volumes: readonly string[];
}

/** The scheduler's answer. It lasts until the host withdraws its request or is lost. */
export interface BackupStop extends Omit<StopRequest, 'app'> {
  /** The host may have stopped the programs. No instance starts with the volumes. */
  readonly granted?: true;
  /** Why the programs must not stop, or must start again at once. */
  readonly obstacle?: string;
}

/** All volumes of one move have the same value. */
export interface MoveState {
  /** Identifies the move in the reports of the source. */
  readonly token: string;
  readonly from: string;
  readonly to: string;
  readonly phase: 'copy' | 'stop' | 'promote';
  /** The number of its volumes. */
  readonly count: number;
  /** When the phase began. */
  readonly entered: number;
  /** The source shuts down, so the target has little time to read its copy. */
  readonly hurried?: true;
  /** How long the phase `copy` may wait for the runs that have the volumes, once nothing else delays it. */
  readonly patience?: number;
  /** The runs for which the phase `copy` waits. In later phases, those that the move has stopped. */
  readonly runs?: { readonly names: readonly string[]; readonly since: number };
  /** The move cannot be undone any more. The programs start when all hosts know that. */
  readonly done?: Mark;
}

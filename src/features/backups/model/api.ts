// The HTTP API of backups in a restic repository. A volume is named `APP/VOLUME`. Times are milliseconds since the epoch.
import type { Origin } from '../../../apps/model/drill.ts';

/** GET /v1/cluster-backups. Every node answers from its shared records, without asking the repository. */
export interface BackupsView {
  /** Without credentials. Null: backups are off, and `tasks` is empty. */
  readonly repository: string | null;
  /** Tells the backups of this cluster from others in the repository. */
  readonly cluster: string | null;
  readonly policy: Policy;
  /** The public key for the credentials. Null: this host is not set up for apps. */
  readonly publicKey: string | null;
  /** By `APP/VOLUME`, `state`, `verify` and `prune`. */
  readonly tasks: Readonly<Record<string, TaskView>>;
  /** The volumes with `backup: false`. */
  readonly excluded: readonly string[];
  /** The volumes whose database the test restore starts. */
  readonly databases: readonly string[];
  /** The cluster deletes nothing in the repository, so `tasks` has no `prune`. */
  readonly isAppendOnly?: true;
  /** The cluster only reads the repository, so `tasks` is empty. */
  readonly drill?: Origin;
}

export interface TaskView {
  /** The holder of the volume. Null: the leader does it. */
  readonly host: string | null;
  /** The last success. */
  readonly last: Success | null;
  /** Null if the last attempt has succeeded. */
  readonly failure: Failure | null;
  readonly nextMs: number;
  readonly isOverdue: boolean;
  /** An operator has asked for it, and it has not ended since. */
  readonly isRequested: boolean;
  /** Why it cannot start, as a clause. */
  readonly obstacle: string | null;
  /** The obstacle ends by itself. */
  readonly isDelayed?: true;
  /** The backups that wait for a decision, oldest first. Absent: there are none. */
  readonly left?: readonly LeftBackup[];
  /** Of a database whose log is saved between the full backups. */
  readonly log?: LogView;
}

export interface LogView {
  /** The repository has all commits up to this time. It does not advance while the database is idle. */
  readonly savedMs: number | null;
  /** Since when there are unsaved writes. Absent: there are none, or only those of the last minutes. */
  readonly lateSinceMs?: number;
  /** Why it is not saved now. */
  readonly obstacle?: string;
  /** The last one. */
  readonly gap?: LogGap;
}

/** The times between these cannot be restored from the repository. `toMs` is that of the next full backup. */
export type LogGap = { readonly fromMs: number; readonly toMs?: number };

/** A backup with changes that the present data lacks, because a disk was reset to an earlier state. */
export type LeftBackup = {
  readonly id: string;
  readonly atMs: number;
  readonly serial: number;
  /** The id and the generation of the volume when this was noticed. */
  readonly volume?: string;
  readonly generation?: number;
};

export type Success = {
  /** A backup has all writes up to this time. */
  readonly atMs: number;
  /** Of the backup. Absent for `verify` and `prune`. */
  readonly id?: string;
  /** Before compression and deduplication. */
  readonly bytes: number;
  /** The volume has no snapshots, so its programs were stopped for the backup. */
  readonly hasStopped?: true;
  /** Where the log of a database continues this backup. Only in the result of a task. */
  readonly log?: { readonly history: string; readonly end: number };
  /** Of `verify`, by `APP/VOLUME`. */
  readonly databases?: Readonly<Record<string, DatabaseTest>>;
  /** Of `verify`, by `APP/VOLUME`: where the log before the newest backup is missing or damaged. */
  readonly gaps?: Readonly<Record<string, readonly LogGap[]>>;
};

export type DatabaseTest = {
  /** The last time that its server has started on a backup, and what that had. */
  readonly last?: { readonly atMs: number; readonly text: string };
  /** Why the last test restore has not started it. */
  readonly skipped?: string;
  /** The test restore is repeated soon, because it or its start with the log was skipped for a passing reason. */
  readonly repeats?: true;
};

export type Failure = {
  readonly atMs: number;
  readonly text: string;
  /** It waits for a lock of the repository, or for a job. That is a problem only when the task becomes overdue. */
  readonly isWaiting?: true;
  /** The attempt has stopped programs, so the next one comes only with the next period. */
  readonly hasStopped?: true;
  /** The disk of the host was nearly full, so the next attempt comes as soon as it has room. */
  readonly lackedRoom?: true;
};

/** POST /v1/cluster-backups/policy takes some of these. `keep…` count the periods that have a backup. */
export type Policy = {
  readonly everyMs: number;
  readonly keepLast: number;
  readonly keepDaily: number;
  readonly keepWeekly: number;
  readonly keepMonthly: number;
};

/** Snapshots and copies cover shorter times, and each backup of a changed volume reads all of it. */
export const usualPolicy: Policy = {
  everyMs: 6 * 3_600_000,
  keepLast: 8,
  keepDaily: 7,
  keepWeekly: 4,
  keepMonthly: 6,
};

/** For `backups expire`: the time that an operator has to notice a compromise without losing any backup. */
export const usualKeepWithinMs = 30 * 86_400_000;

/** POST /v1/cluster-backups/run takes `{ kind }`. */
export const requestKinds = ['backup', 'verify', 'prune'] as const;
export type RequestKind = (typeof requestKinds)[number];

/** An element of GET /v1/cluster-backups/list, which reads the repository. Newest first. */
export interface BackupView extends Success {
  readonly id: string;
  readonly cluster: string;
  /** `APP/VOLUME` or `state`. */
  readonly subject: string;
  readonly host: string;
  /** Absent for the state, and if the folder had no record. */
  readonly volume?: { readonly id: string; readonly generation: number };
  /** Of the state of a recovered cluster. */
  readonly origin?: Origin;
  /** As in its receipt. */
  readonly serial?: number;
  /** It has changes that the later backups lack, and nobody has decided about it. */
  readonly isLeft?: true;
  /** Of a database with a log: the time up to which the saved log continues this backup. */
  readonly logUntilMs?: number;
}

/** POST /v1/cluster-backups/repository */
export interface SetupRequest {
  /** An `Access`, sealed for `publicKey`. */
  readonly sealed: string;
  /** The password is new. The stored one takes precedence if the repository is the same. */
  readonly isGenerated?: boolean;
  /** Begins new series of backups, which leaves the earlier ones as they are. */
  readonly isNewCluster?: boolean;
  readonly policy?: Partial<Policy>;
  /** With `isNewCluster`. */
  readonly origin?: Origin;
  /** The cluster is to delete nothing. Default: a REST server is tested for that. */
  readonly isAppendOnly?: boolean;
}

export interface SetupAnswer {
  readonly isCreated: boolean;
  /** Why a host cannot use the repository, by its name. */
  readonly unable: Readonly<Record<string, string>>;
  /** The key of an SFTP server that was accepted at the first contact. */
  readonly hostKey?: string;
  readonly isAppendOnly?: true;
  /** Whether the server has let the cluster delete a snapshot. Absent: that was not tested. */
  readonly mayDelete?: boolean;
}

/** The answer to POST /v1/cluster-backups/retire-passwords. restic names a password by the id of its key. */
export interface Retirement {
  /** The former passwords of this cluster that still open the repository. */
  readonly kept: readonly string[];
  /** Passwords that this cluster has not replaced. */
  readonly others: readonly string[];
  /** The other clusters that may still use the repository. */
  readonly sharedWith: readonly string[];
}

/** POST /v1/cluster-backups/fetch makes a snapshot of a backup on `host`. The caller repeats it until `snapshot` is set. */
export interface FetchRequest {
  readonly backup: string;
  readonly volume: string;
  readonly host: string;
  /** Also replays the saved log, by default to its end. A gap or damage on the way is an error. */
  readonly log?: { readonly untilMs?: number };
}

export interface FetchAnswer {
  readonly bytes: number;
  readonly snapshot?: string;
  /** With `snapshot`, if the request has `log`. */
  readonly reached?: Reached;
}

export interface Reached {
  /** The snapshot has all commits up to this time. */
  readonly atMs: number;
  /** Why that is earlier than was asked for, as a clause. */
  readonly shortfall?: string;
  /** Sentences about saved commits before that time that the snapshot lacks. */
  readonly warning?: string;
}

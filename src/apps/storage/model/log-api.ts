// What the keeper offers for volumes with a log, which is the write-ahead log of PostgreSQL.
// Each snapshot is a whole database in the usual layout, wherever the live volume has its log.
import type { Readable } from 'node:stream';
import type { LogIdentity } from '../../../features/databases/model/wal/segments.ts';

/** The part of the log that a snapshot has. Both positions are those of records. */
export interface SnapshotLog extends LogIdentity {
  readonly start: number;
  /** A later part continues the snapshot if it begins here or earlier. */
  readonly end: number;
  /** Absent: there is no commit near the end. */
  readonly lastCommitMs?: number;
}

/**
 * - `disk`: the host's own disk lacks the room.
 * - `mirror`: the pool lacks the room for the mirror.
 * - `limit`: the log is larger than the limit of its volume.
 * - `returned`: `returnLogs` was called.
 */
export type ReturnCause = 'disk' | 'mirror' | 'limit' | 'returned';

export interface LiveLog {
  /**
   * - `outside`: on the host's own file system, at its full speed.
   * - `movable`: in the pool, until `moveLog`.
   * - `inside`: it stays in the pool, for the reason in `obstacle`.
   */
  readonly place: 'outside' | 'movable' | 'inside';
  /** `pool`: the pool is no file on the host's own disk. `failed`: see the keeper's log. */
  readonly obstacle?: ReturnCause | 'pool' | 'failed';
  /** Absent: the log cannot be replayed, as with `wal_level=minimal`. */
  readonly identity?: LogIdentity;
  /** The position at which the segment that the server writes will end. */
  readonly segmentEnd?: number;
  readonly bytes: number;
  /** Changes with each write. */
  readonly writtenAtMs: number;
}

/** `rewind` reaches each time from `fromMs` to `toMs`. */
export interface TimeRange {
  readonly fromMs: number;
  readonly toMs: number;
  /** It ends with the live folder, and so also includes the time since `toMs`. */
  readonly isOpen?: true;
}

/** The past of a log on one host. A host with a copy has it too. */
export interface KeptLog {
  readonly bytes: number;
  /** Oldest first. Those of different generations are separate. */
  readonly ranges: readonly TimeRange[];
  /** When parts were last deleted before their time or could not be kept, because the pool was nearly full. */
  readonly shortenedAtMs?: number;
}

export interface ReplayRequest {
  readonly snapshot: string;
  /** If a snapshot of the volume has a mark with this label, it is returned. */
  readonly label: string;
  /** Leaves out the commits after this time. Default: none. */
  readonly untilMs?: number;
  /** The result counts as a later snapshot of the same generation, as for a failover. Default: it counts as an import. */
  readonly continues?: true;
}

export interface Replayed {
  /** Its id, for `promote` or `export`. PostgreSQL starts on it as after a power cut. */
  readonly snapshot: string;
  /** Absent: there is no commit since the last checkpoint of the snapshot. */
  readonly lastCommitMs?: number;
}

/** The streams have the form of databases/wal/pieces.ts. */
export interface LogKeeper {
  /** From now on, the keeper keeps the past of the volume's log. Snapshots pass this on to other hosts. The first start must be complete, because initdb writes no log of its work. */
  keepLog(volume: string): Promise<void>;
  /** Restarts the containers with a `movable` log outside the pool. Returns whether it has stopped them. */
  moveLog(volume: string, request: { readonly containers: readonly string[] }): Promise<boolean>;
  /** Moves all logs into the pool for an hour, and restarts their databases. Returns a text for each log that stays outside. */
  returnLogs(): Promise<readonly string[]>;
  /**
   * The complete and durable records of the live folder's generation after `from`, which is the `end` of a snapshot or of
   * an earlier stream. It is empty if there are none. It fails with `missing` at a gap, and with `conflict` for another log.
   */
  sendLog(volume: string, request: LogIdentity & { readonly from: number }): Promise<Readable>;
  /**
   * Makes a new snapshot with the files of another and the later log in `stream`. It also works without btrfs, and for an
   * import. It fails with `missing` unless the records are sound up to `untilMs` or the end of the stream, and with
   * `conflict` if the snapshot has commits after `untilMs`.
   */
  replay(volume: string, request: ReplayRequest, stream: Readable): Promise<Replayed>;
  /** As `replay`, with the snapshots and the log that this host has. It fails with `missing` outside the `ranges`. */
  rewind(volume: string, request: { readonly atMs: number; readonly label: string }): Promise<Replayed>;
}

// What the scheduler stores about a volume with synchronous commits. docs/internals/replication.md has the protocol.

/**
 * Why an epoch has ended.
 * - `released`: the holder has stopped waiting for the receiver.
 * - `unfit`: the receiver's host is lost, shuts down, has no copy any more, or could not run the process.
 * - `slow`: it has not caught up.
 * - `unchecked`: the hosts that could have released it were removed.
 */
export type LogEnd = 'released' | 'unfit' | 'slow' | 'unchecked' | ReceptionFailure;

/**
 * Why a receiver has given up.
 * - `full`: its disk has no room for more.
 * - `gap`: the database no longer has the part that it needs, or has another log.
 * - `damaged`: its files lack a part that it has acknowledged.
 * - `refused`: the database does not admit its login.
 * - `sealed`: it was used for a failover that has been taken back.
 */
export type ReceptionFailure = 'full' | 'gap' | 'damaged' | 'refused' | 'sealed';

export interface LogState {
  /** Names one receiver for one generation. It only grows. */
  readonly epoch: number;
  /** That of the receiver. Absent: there is none. */
  readonly host?: string;
  /**
   * - `unprotected`: the receiver may lack commits.
   * - `synchronous`: it has all of them, unless a majority has released the epoch.
   * - `ending`: commits are to be asynchronous, and the database may still wait.
   */
  readonly state: 'unprotected' | 'synchronous' | 'ending';
  /** When it has entered the state. */
  readonly since: number;
  /** Commits wait while there is no receiver. */
  readonly strict?: true;
  /** The receiver takes over only at the operator's command. */
  readonly manual?: true;
  /** With `strict`: the receiver does not answer. */
  readonly waiting?: true;
  /** A setting of the server lets commits return without a durable log, or names a standby of the user. */
  readonly lax?: true;
  /** The number of hosts when the holder was last heard. A failover must hear more than half of them. */
  readonly voters?: number;
  /** The last epoch that has ended since the log was synchronous, and how many have. */
  readonly ended?: { readonly host: string; readonly why: LogEnd; readonly at: number; readonly count: number };
  /** When the receiver was chosen. */
  readonly chosen?: number;
  /** Since when a failover has not been possible. */
  readonly exposed?: number;
}

/** The generation continues a copy with the log that its host has received. */
export interface LogReplay {
  readonly generation: number;
  /** The log of this epoch has all commits. Absent: any log is better than none. */
  readonly epoch?: number;
}

/** A failover needs a majority that seals the epoch. No host that has released it does that. */
export interface LogBasis {
  readonly epoch: number;
  /** That of the copy and the log. */
  readonly generation: number;
  /** A majority has sealed the epoch, so it cannot be taken back. The database starts when a majority knows this stamp of the app. */
  readonly won?: number;
  /** The epoch of the leader that has made the stamp. */
  readonly term?: number;
  /** The host to which the volume returns if they refuse. */
  readonly from: string;
  readonly from_id?: string;
}

/** What a host reports. The numbers are epochs. */
export interface LogFacts {
  /** It has voted that the holder need not wait for this epoch or an earlier one. */
  readonly released?: number | undefined;
  /** It has voted for the failover that its schedule has. */
  readonly sealed?: number | undefined;
  /** Of the holder: commits wait for the receiver, which has all earlier ones. For `ending`: they wait for nobody. */
  readonly confirmed?: number | undefined;
  /** Of the holder: the receiver does not answer. */
  readonly stalled?: true | undefined;
  /** Of the holder: `lax` of the state. */
  readonly lax?: true | undefined;
  /** The stamp of a failover that has won, as its schedule says. */
  readonly won?: number | undefined;
  /** Of the receiver: its copy and its log together are the database. */
  readonly received?: number | undefined;
  /** Of the receiver: the database has not answered it for several seconds. */
  readonly unheard?: number | undefined;
  /** Of the receiver: it has prepared the volume for the start after a failover. */
  readonly promoted?: number | undefined;
  readonly failed?: { readonly epoch: number; readonly why: ReceptionFailure } | undefined;
}

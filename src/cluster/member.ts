/** Identifies the newest schedule of a node in messages between nodes. */
export interface ScheduleStamp {
  /** Milliseconds since the epoch, on the clock of the leader that made it. */
  readonly timestamp: number;
  readonly hash: string;
  /** Id of the leader that made it. */
  readonly origin: string;
}

export type Liveness = 'alive' | 'suspect' | 'dead';

/**
 * What a leader must know of a node even if TCP fails. schedule-lost: it has had a schedule, and has none now;
 * leader-unreachable: its requests to the leader fail.
 */
export type Trouble = 'schedule-lost' | 'leader-unreachable';

/** The part of its record that verwalter sets. */
export type Announcement = Pick<NodeRecord, 'schedule' | 'errors'> & { readonly trouble?: Trouble | undefined };

/** What a node reports of itself, and what others report of it. Only the node itself may raise its incarnation. */
export interface NodeRecord {
  /** The machine id: 32 hex digits. */
  readonly id: string;
  /** "ip:port" or "[ip6]:port" for UDP and HTTP, as reported by the node. */
  readonly addr: string;
  /** Other addresses with the same port, at most seven (wire/bounds.ts). They are tried if the first one fails. */
  readonly otherAddrs: readonly string[];
  /** Short host name, used as key in schedules. */
  readonly hostname: string;
  readonly name: string;
  readonly version: string;
  /** Orders the reports about a node: a higher value is newer and comes from the node itself. */
  readonly incarnation: number;
  readonly liveness: Liveness;
  readonly schedule: ScheduleStamp | null;
  /** Number of its errors and failed roles. */
  readonly errors: number;
  /** It holds connections to the other nodes, for queries about the whole cluster. Absent: no. */
  readonly hasRemote?: true;
  /** 16 hex digits that describe its shares (src/sync/shell.ts). Absent: it has no share. */
  readonly sync?: string;
  readonly trouble?: Trouble;
}

/** A report about a node that is passed on. */
export interface Rumour extends NodeRecord {
  /** The node that suspects it, to count independent suspicions; null unless suspected. */
  readonly accuser: string | null;
  /** How long the sender has known of no sign of life, in milliseconds. A duration, because clocks differ. */
  readonly silentMs: number;
  /** The address from which the sender receives its packets, if it is not one of its own (NAT); null otherwise. */
  readonly seenAt: string | null;
}

/** If two reports have the same incarnation, the worse one is newer. */
export const gravity: Readonly<Record<Liveness, number>> = { alive: 0, suspect: 1, dead: 2 };

export function sameStamp(a: ScheduleStamp | null, b: ScheduleStamp | null): boolean {
  if (a === null || b === null) return a === b;
  return a.timestamp === b.timestamp && a.hash === b.hash && a.origin === b.origin;
}

export function sameAddrs(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((addr, index) => addr === b[index]);
}

/** Whether two records have the same content, apart from incarnation and liveness. */
export function sameContent(a: NodeRecord, b: NodeRecord): boolean {
  return (
    a.addr === b.addr &&
    sameAddrs(a.otherAddrs, b.otherAddrs) &&
    a.hostname === b.hostname &&
    a.name === b.name &&
    a.version === b.version &&
    a.errors === b.errors &&
    a.hasRemote === b.hasRemote &&
    a.sync === b.sync &&
    a.trouble === b.trouble &&
    sameStamp(a.schedule, b.schedule)
  );
}

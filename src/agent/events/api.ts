// The timeline of the cluster: GET /v1/events. Times are milliseconds since the epoch.

export const eventKinds = [
  'deploy',
  'rollback',
  'deployed',
  'deploy-failed',
  'scale',
  'move',
  'failover',
  'durability',
  'restore',
  'snapshots-deleted',
  'log-shortened',
  'replace',
  'regression',
  'restart',
  'pause',
  'resume',
  'stop',
  'start',
  'job',
  'remove',
  'lock',
  'unlock',
  'distrust',
  'sleep',
  'wake',
  'secret',
  'out-of-memory',
  'crash',
  'kill',
  'host-lost',
  'host-returned',
  'host-isolated',
  'host-drained',
  'host-undrained',
  'host-removed',
  'ui',
  'certificate',
  'certificate-failed',
  'problem',
  'resolved',
  'dropped',
] as const;

export type EventKind = (typeof eventKinds)[number];

export interface ClusterEvent {
  /** The same on all hosts. */
  readonly id: string;
  readonly at: number;
  /** A newer host may report further kinds. */
  readonly kind: EventKind;
  readonly level: 'info' | 'good' | 'warning' | 'error';
  /** Null, as in the following fields: the field does not apply, or the value is unknown. */
  readonly app: string | null;
  readonly host: string | null;
  /** Who did it. */
  readonly by: string | null;
  readonly text: string;
  readonly release?: number;
  /** How the release differs from the one that served. Variables appear by name only. */
  readonly changes?: readonly string[];
  /** The containers whose output explains it, as a name for /v1/logs. */
  readonly log?: string;
  /** It stands for this many equal events, of which the first was at `at` and the last at `lastAt`. */
  readonly count?: number;
  readonly lastAt?: number;
  /** Of an event that ends a problem or the loss of a host: when that began. */
  readonly since?: number;
}

export interface EventsAnswer {
  /** The newest events that match, oldest first. */
  readonly events: readonly ClusterEvent[];
  /** Older events match too. */
  readonly more: boolean;
  /** Why events may be missing, as complete sentences. */
  readonly notes: readonly string[];
}

export interface EventFilter {
  /** The events of this app, and the losses and returns of hosts. */
  readonly app?: string | null | undefined;
  readonly host?: string | null | undefined;
  readonly since?: number | null | undefined;
  readonly until?: number | null | undefined;
  readonly kinds?: readonly string[] | undefined;
  readonly limit?: number | undefined;
}

export const usualEvents = 100;
export const maxEvents = 5_000;

// What the tree reports about an instance with `sleep-after`.

/** `command`: exec or restart. `config`: it may no longer sleep. */
export type WakeCause = 'connection' | 'command' | 'config';

export interface SleepStatus {
  readonly sinceMs: number;
  /** The time without use after which it has stopped. Absent: it has not run since the tree has known it. */
  readonly idleMs?: number | undefined;
  /** Since when it is waking. */
  readonly wokenMs?: number | undefined;
}

export interface Waking {
  readonly atMs: number;
  /** Until its door opened. */
  readonly tookMs: number;
  readonly cause: WakeCause;
}

/** Most instances wake within a second, so whole seconds would say nothing. */
export function wakingTimeText({ tookMs }: Waking): string {
  return `${(tookMs / 1000).toFixed(2)} s`;
}

/** Part of `network` of a container's status. */
export interface SleepReport {
  /** Present from the decision to stop until the door opens again, or the start has failed. */
  readonly sleep?: SleepStatus;
  /** The last successful one. */
  readonly woke?: Waking;
  /** Why it stays awake on this host despite `sleep-after`. */
  readonly sleepObstacle?: string;
}

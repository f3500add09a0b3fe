// Decides when an instance with `sleep-after` stops, and when it starts again.
import type { SleepStatus, WakeCause, Waking } from './api.ts';

/**
 * The kernel holds new connections for the instance in all three phases.
 * - `closing`: it still runs. A connection that has passed the door at the last moment cancels the sleep.
 * - `asleep`: it is stopping or has stopped.
 * - `waking`: it is wanted again, and its door has not opened yet.
 */
export type Sleep =
  | { readonly phase: 'closing'; readonly sinceMs: number }
  | ({ readonly phase: 'asleep' } & SleepStatus)
  | ({ readonly phase: 'waking'; readonly wokenMs: number; readonly cause: WakeCause } & SleepStatus);

export interface Observation {
  readonly nowMs: number;
  /** Null: it may not sleep. */
  readonly afterMs: number | null;
  /** `falling`: it has been told to stop for a sleep. `active` includes the pause before a restart. */
  readonly container: 'active' | 'falling' | 'asleep';
  readonly isOpen: boolean;
  /** The time without packets, connections and sessions. */
  readonly idleMs: number;
  readonly hasWaiters: boolean;
  /** How often the program has failed in a row. */
  readonly failures: number;
}

export interface SleepStep {
  /** Null: it is awake, and connections go their usual way. */
  readonly sleep: Sleep | null;
  readonly effect?: 'stop' | 'start';
  readonly woke?: Waking;
}

/** A packet that has just passed the door needs a moment to be counted. */
export const closingMs = 100;
/** Connections wait this long for a start. The router waits a little longer. */
export const longestWakeMs = 60_000;
/** As in an update. The restarts continue, but connections are refused until one succeeds. */
const maxFailures = 3;

export function sleepStep(sleep: Sleep | null, seen: Observation): SleepStep {
  const { nowMs, afterMs, container, isOpen, idleMs, hasWaiters } = seen;
  const isIdle = afterMs !== null && isOpen && idleMs >= afterMs && !hasWaiters;
  if (sleep === null) {
    if (container !== 'active') return { sleep: { phase: 'asleep', sinceMs: nowMs } };
    return { sleep: isIdle ? { phase: 'closing', sinceMs: nowMs } : null };
  }
  switch (sleep.phase) {
    case 'closing':
      if (!isIdle) return { sleep: null };
      if (nowMs - sleep.sinceMs < closingMs) return { sleep };
      return { sleep: { phase: 'asleep', sinceMs: nowMs, idleMs: afterMs }, effect: 'stop' };
    case 'asleep': {
      const cause = hasWaiters ? 'connection' : afterMs === null ? 'config' : container === 'active' ? 'command' : null;
      return cause === null ? { sleep } : whileWaking({ ...sleep, phase: 'waking', wokenMs: nowMs, cause }, seen);
    }
    case 'waking':
      return whileWaking(sleep, seen);
    default:
      return sleep satisfies never;
  }
}

function whileWaking(sleep: Sleep & { readonly phase: 'waking' }, seen: Observation): SleepStep {
  const { nowMs, container, isOpen, failures } = seen;
  const { wokenMs, cause } = sleep;
  if (container === 'asleep') return { sleep, effect: 'start' };
  if (container === 'falling') return { sleep };
  if (isOpen) return { sleep: null, woke: { atMs: wokenMs, tookMs: Math.max(0, nowMs - wokenMs), cause } };
  return { sleep: failures >= maxFailures || nowMs - wokenMs >= longestWakeMs ? null : sleep };
}

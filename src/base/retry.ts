import { type Backoff, backoffMs } from './backoff.ts';
import { type Clock, systemClock } from './clock.ts';

/** It ends at the first of its limits. Without a limit, only `when` ends it. */
export interface RetryPolicy {
  /** Whether another attempt can help. Default: after each error. */
  readonly when?: (error: unknown) => boolean;
  readonly attempts?: number;
  /** No pause begins later than this after the first attempt has begun. */
  readonly withinMs?: number;
  /** A function gets the error and the number of failed attempts. */
  readonly pause: number | Backoff | ((error: unknown, failures: number) => number);
  /** Called before each pause. */
  readonly onRetry?: (error: unknown, failures: number, pauseMs: number) => unknown;
  readonly clock?: Pick<Clock, 'nowMs' | 'sleep'> | undefined;
}

/** Repeats `attempt` while it fails, and rejects with its last error. It gets the number of earlier failures. */
export async function retry<T>(attempt: (failures: number) => T | Promise<T>, policy: RetryPolicy): Promise<T> {
  const { when = () => true, attempts = Infinity, withinMs = Infinity, pause, clock = systemClock } = policy;
  const endMs = clock.nowMs() + withinMs;
  for (let failures = 1; ; failures++) {
    try {
      return await attempt(failures - 1);
    } catch (error) {
      if (!when(error) || failures >= attempts || clock.nowMs() >= endMs) throw error;
      const pauseMs =
        typeof pause === 'number'
          ? pause
          : typeof pause === 'function'
            ? pause(error, failures)
            : backoffMs(pause, failures);
      await policy.onRetry?.(error, failures, pauseMs);
      if (pauseMs > 0) await clock.sleep(pauseMs);
    }
  }
}

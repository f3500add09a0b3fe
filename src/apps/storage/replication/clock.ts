import { bootClockMs } from '../../../lithos/tree/leases.ts';

/** The shells have no other source of time, so they also run in virtual time. */
export interface Clock {
  /** Monotonic, with an arbitrary start. */
  nowMs(): number;
  /** Since the epoch. */
  wallMs(): number;
  /** The clock by which the knot ends a lease. */
  bootMs(): number;
  /** Returns a function that cancels the timer. */
  after(ms: number, act: () => void): () => void;
}

export const systemClock: Clock = {
  nowMs: () => performance.now(),
  wallMs: () => Date.now(),
  bootMs: bootClockMs,
  after(ms, act) {
    const timer = setTimeout(act, ms);
    return () => clearTimeout(timer);
  },
};

/** Resolves with undefined if `work` takes longer. The work continues. */
export function within<T>(clock: Clock, ms: number, work: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const cancel = clock.after(ms, () => resolve(undefined));
    work.then(resolve, reject).finally(cancel);
  });
}

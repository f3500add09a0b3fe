/** Time and randomness. Tests replace them. A module picks the members that it needs. */
export interface Clock {
  /** Milliseconds on a monotonic clock. */
  nowMs(): number;
  /** Milliseconds since the epoch. */
  wallMs(): number;
  /** Uniform in [0, 1). */
  random(): number;
  /** Returns a function that cancels the timer. */
  after(ms: number, act: () => void): () => void;
  sleep(ms: number): Promise<void>;
}

/** What the shell of a state machine passes to each step. */
export type StepClock = Pick<Clock, 'nowMs' | 'wallMs' | 'random'>;

export const systemClock: Clock = {
  nowMs: () => performance.now(),
  wallMs: () => Date.now(),
  random: () => Math.random(),
  after(ms, act) {
    const timer = setTimeout(act, ms);
    return () => clearTimeout(timer);
  },
  sleep: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
};

/** Resolves with undefined if `work` takes longer. The work continues. */
export function within<T>(clock: Pick<Clock, 'after'>, ms: number, work: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const cancel = clock.after(ms, () => resolve(undefined));
    work.then(resolve, reject).finally(cancel);
  });
}

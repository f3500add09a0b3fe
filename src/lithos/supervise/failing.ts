/** Ends of an instance that nobody asked for and that follow each other. */
export interface Failing {
  /** Time of the first one, in milliseconds since the epoch. */
  readonly sinceMs: number;
  readonly ends: number;
  /** Once a run has lasted this long, the instance counts as working. */
  readonly settledMs: number;
}

/** Only after a run of this length do further failures count as a new fault. */
const forgottenMs = 600_000;
const leastSettledMs = 5_000;
const mostSettledMs = 300_000;
/** A program that fails after a minute must run for longer than a minute to show that it works. */
const settledShare = 1.5;

/** Adds ends, the last one at `atMs` after a run of `runMs`. */
export function failedAgain(before: Failing | null, atMs: number, runMs: number, ends = 1): Failing {
  const goesOn = before !== null && runMs < forgottenMs;
  return {
    sinceMs: goesOn ? before.sinceMs : atMs,
    ends: (goesOn ? before.ends : 0) + ends,
    settledMs: Math.min(mostSettledMs, Math.max(leastSettledMs, Math.round(runMs * settledShare))),
  };
}

/** Null: it has never failed, or has run for long enough since. `startedAtMs`: of the current run; null: none. */
export function stillFailing(failing: Failing | null, startedAtMs: number | null, nowMs: number): Failing | null {
  if (failing === null || startedAtMs === null) return failing;
  return nowMs - startedAtMs >= failing.settledMs ? null : failing;
}

/** As it was written down; null where it is none. */
export function parseFailing(value: unknown): Failing | null {
  if (typeof value !== 'object' || value === null) return null;
  const { sinceMs, ends, settledMs } = value as Readonly<Record<string, unknown>>;
  return typeof sinceMs === 'number' && typeof ends === 'number' && typeof settledMs === 'number'
    ? { sinceMs, ends, settledMs }
    : null;
}

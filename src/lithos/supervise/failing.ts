/** A series of consecutive unrequested exits of an instance. */
export interface Failing {
  /** Time of the first one, in milliseconds since the epoch. */
  readonly sinceMs: number;
  readonly ends: number;
  /** Once a run has lasted this long, the instance counts as working. */
  readonly settledMs: number;
}

/** Only after a run of this length do further failures count as a new fault. */
const forgottenMs = 600_000;
const minSettledMs = 5_000;
const maxSettledMs = 300_000;
/** A program that fails after a minute must run for longer than a minute to show that it works. */
const settledShare = 1.5;

/** Records exits. The last one occurred at `atMs` after a run of `runMs`. */
export function failedAgain(before: Failing | null, atMs: number, runMs: number, ends = 1): Failing {
  const goesOn = before !== null && runMs < forgottenMs;
  return {
    sinceMs: goesOn ? before.sinceMs : atMs,
    ends: (goesOn ? before.ends : 0) + ends,
    settledMs: Math.min(maxSettledMs, Math.max(minSettledMs, Math.round(runMs * settledShare))),
  };
}

/**
 * An instance whose pause has grown has failed many times, so it needs a longer run to count as working. Otherwise its
 * problem would end with each run that is a little longer than the last.
 */
export function withGap(failing: Failing, grownMs: number): Failing {
  return { ...failing, settledMs: Math.min(maxSettledMs, Math.max(failing.settledMs, Math.round(grownMs / 2))) };
}

/** Returns null if it never failed or has run long enough since. `startedAtMs` is null if it is not running. */
export function stillFailing(failing: Failing | null, startedAtMs: number | null, nowMs: number): Failing | null {
  if (failing === null || startedAtMs === null) return failing;
  return nowMs - startedAtMs >= failing.settledMs ? null : failing;
}

/** The time that a UsageView covers, and the number of intervals in it. */
export interface Period {
  readonly seconds: number;
  readonly points: number;
  /** Its end in ms since the epoch; default: now. */
  readonly until?: number | undefined;
  /** One of the app's own metrics; empty: the first. */
  readonly metric?: string | undefined;
}

/** The length of cantal's history in memory. */
export const historySeconds = 3_600;
export const longestSeconds = 30 * 86_400;
export const maxPoints = 1_000;
/** Two scans, so that every host has a sample in every interval. */
export const shortestIntervalSeconds = 4;

/** Null: its intervals are long enough. */
export function pointsRefusal({ seconds, points }: Period): string | null {
  const max = Math.floor(seconds / shortestIntervalSeconds);
  return points > max ? `points: expected a whole number from 1 to ${max} for ${seconds} seconds` : null;
}

/** Whether the period needs the archive. */
export function isLong({ seconds, until }: Period): boolean {
  return seconds > historySeconds || until !== undefined;
}

export function intervalMsOf({ seconds, points }: Period): number {
  return Math.floor((seconds * 1000) / points);
}

/**
 * The end of each interval, oldest first. A single interval ends now. Several are aligned to the clock like those of
 * cantal's `Step`, which also keeps a plot from changing its shape at each refresh. In a long period, the last one is
 * included although it is not over.
 */
export function intervalEnds(period: Period, nowMs: number): readonly number[] {
  const { points, until = nowMs } = period;
  const endMs = Math.min(until, nowMs);
  if (points === 1) return [endMs];
  const intervalMs = intervalMsOf(period);
  const last = (isLong(period) ? Math.ceil : Math.floor)(endMs / intervalMs) * intervalMs;
  return Array.from({ length: points }, (_, index) => Math.min(endMs, last - (points - 1 - index) * intervalMs));
}

/** The time that a UsageView covers, and the number of intervals in it. */
export interface Period {
  readonly seconds: number;
  readonly points: number;
  /** Its end in ms since the epoch; default: now. */
  readonly until?: number;
  /** One of the app's own metrics; empty: the first. */
  readonly metric?: string;
}

/** The length of cantal's history in memory. */
export const historySeconds = 3_600;
const longestSeconds = 30 * 86_400;
const maxPoints = 1_000;
/** Two scans, so that every host has a sample in every interval. */
const shortestIntervalSeconds = 4;

/** Reads the query of GET /v1/apps/APP/usage. */
export function parsePeriod(query: URLSearchParams): Period | { readonly error: string } {
  const seconds = Number(query.get('seconds') ?? 60);
  if (!Number.isInteger(seconds) || seconds < shortestIntervalSeconds || seconds > longestSeconds)
    return { error: `seconds must be a whole number from ${shortestIntervalSeconds} to ${longestSeconds}` };
  const points = Number(query.get('points') ?? 1);
  const max = Math.min(maxPoints, Math.floor(seconds / shortestIntervalSeconds));
  if (!Number.isInteger(points) || points < 1 || points > max)
    return { error: `points must be a whole number from 1 to ${max} for ${seconds} seconds` };
  const until = query.get('until');
  const metric = query.get('metric');
  if (until !== null && !/^\d{1,15}$/.test(until)) return { error: 'until must be a time in milliseconds since 1970' };
  return { seconds, points, ...(until !== null && { until: Number(until) }), ...(metric !== null && { metric }) };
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

/** The time that a UsageView covers, and the number of intervals in it. */
export interface Period {
  readonly seconds: number;
  readonly points: number;
}

/** The length of cantal's history. */
export const historySeconds = 3_600;
/** Two scans, so that every host has a sample in every interval. */
const shortestIntervalSeconds = 4;

/** Reads the query of GET /v1/apps/APP/usage. */
export function parsePeriod(query: URLSearchParams): Period | { readonly error: string } {
  const seconds = Number(query.get('seconds') ?? 60);
  if (!Number.isInteger(seconds) || seconds < shortestIntervalSeconds || seconds > historySeconds)
    return { error: `seconds must be a whole number from ${shortestIntervalSeconds} to ${historySeconds}` };
  const points = Number(query.get('points') ?? 1);
  const most = Math.floor(seconds / shortestIntervalSeconds);
  if (!Number.isInteger(points) || points < 1 || points > most)
    return { error: `points must be a whole number from 1 to ${most} for ${seconds} seconds` };
  return { seconds, points };
}

export function intervalMsOf({ seconds, points }: Period): number {
  return Math.floor((seconds * 1000) / points);
}

/**
 * The end of each interval, oldest first. A single interval ends now. Several are aligned to the clock like those of
 * cantal's `Step`, which also keeps a plot from changing its shape at each refresh.
 */
export function intervalEnds(period: Period, nowMs: number): readonly number[] {
  if (period.points === 1) return [nowMs];
  const intervalMs = intervalMsOf(period);
  const last = nowMs - (nowMs % intervalMs);
  return Array.from({ length: period.points }, (_, index) => last - (period.points - 1 - index) * intervalMs);
}

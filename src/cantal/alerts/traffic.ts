// Judges the requests of one app on one host.

/** The requests between two evaluations. */
export interface Interval {
  readonly endMs: number;
  readonly requests: number;
  readonly errors: number;
  /** The sum of their response times. */
  readonly timeMs: number;
}

export interface Traffic {
  /** The intervals of the last five minutes that have requests, oldest first. */
  readonly recent: readonly Interval[];
  /** The requests before those, each with a weight that halves every hour. */
  readonly usual: Omit<Interval, 'errors'>;
  /** Null: too few requests fail. */
  readonly errorShare: number | null;
  /** Null: it is not slow. */
  readonly slow: { readonly sinceMs: number; readonly meanMs: number; readonly usualMs: number } | null;
}

export const noTraffic: Traffic = {
  recent: [],
  usual: { endMs: 0, requests: 0, timeMs: 0 },
  errorShare: null,
  slow: null,
};

const minuteMs = 60_000;
const recentMs = 5 * minuteMs;
const halfLifeMs = 60 * minuteMs;
/** A condition ends at lower values than it starts at, so that an app near a limit does not flap. */
const errorLimits = { start: { count: 10, share: 0.05 }, end: { count: 3, share: 0.025 } } as const;
const slowLimits = { start: { factor: 3, riseMs: 300 }, end: { factor: 2, riseMs: 150 } } as const;
/** Errors within this time are one short outage, such as the move of a volume. It is less than the rule's waiting time. */
const burstMs = 20_000;
/** The mean of fewer requests says little. */
const minRequests = 20;
/** After this time, the longer response time counts as the usual one. */
const longestSlowMs = 24 * 60 * minuteMs;

/** `added` is null if there were no requests. */
export function trafficAfter(before: Traffic, added: Interval | null, nowMs: number): Traffic {
  const all = added === null ? before.recent : [...before.recent, added];
  const recent = all.filter(({ endMs }) => Math.abs(nowMs - endMs) < recentMs);
  const errorShare = errorShareOf(recent, before.errorShare !== null, nowMs);
  if (before.slow !== null && nowMs - before.slow.sinceMs >= longestSlowMs) return { ...noTraffic, recent, errorShare };
  // Otherwise slow requests would become the usual ones, and the problem would end although the app is still slow.
  const older = before.slow === null ? all.filter((each) => !recent.includes(each)) : [];
  const usual = older.reduce(withInterval, before.usual);
  return { recent, usual, errorShare, slow: slownessOf(recent, usual, before.slow, nowMs) };
}

function withInterval(usual: Traffic['usual'], { endMs, requests, timeMs }: Interval): Traffic['usual'] {
  // An app that is used rarely keeps enough requests for a comparison.
  const min = Math.min(1, minRequests / usual.requests);
  const weight = Math.max(min, 0.5 ** (Math.abs(endMs - usual.endMs) / halfLifeMs));
  return { endMs, requests: usual.requests * weight + requests, timeMs: usual.timeMs * weight + timeMs };
}

function total(intervals: readonly Interval[], field: 'requests' | 'errors' | 'timeMs'): number {
  return intervals.reduce((sum, each) => sum + each[field], 0);
}

/** The newest intervals that cover this time and have this many requests. Null: there are too few. */
function newest(all: readonly Interval[], sinceMs: number, wanted: number): readonly Interval[] | null {
  let requests = 0;
  for (let at = all.length - 1; at >= 0; at -= 1) {
    requests += all[at]?.requests ?? 0;
    if (requests >= wanted && (all[at - 1]?.endMs ?? sinceMs) <= sinceMs) return all.slice(at);
  }
  return null;
}

function errorShareOf(recent: readonly Interval[], isFailing: boolean, nowMs: number): number | null {
  const limit = errorLimits[isFailing ? 'end' : 'start'];
  const errors = total(recent, 'errors');
  const share = errors / total(recent, 'requests');
  if (errors < limit.count || share <= limit.share) return null;
  // A spare router gets requests only during such an outage, so no later request shows that it has ended.
  const times = recent.flatMap((each) => (each.errors > 0 ? each.endMs : []));
  const [firstMs = nowMs, lastMs = nowMs] = [times[0], times.at(-1)];
  if (lastMs - firstMs < burstMs && nowMs - firstMs >= burstMs) return null;
  // At this share, the last requests would have had five errors. Without them the fault has ended.
  const last = newest(recent, nowMs - minuteMs / 2, 5 / share);
  return last !== null && total(last, 'errors') <= total(last, 'requests') / 100 ? null : share;
}

function slownessOf(
  recent: readonly Interval[],
  usual: Traffic['usual'],
  before: Traffic['slow'],
  nowMs: number,
): Traffic['slow'] {
  const last = newest(recent, nowMs - minuteMs, before === null ? minRequests : minRequests / 4);
  if (last === null || usual.requests < minRequests) return null;
  const usualMs = usual.timeMs / usual.requests;
  // The median of the intervals, because one download or long poll would dominate the mean of all requests.
  const means = last.map(({ timeMs, requests }) => timeMs / requests).sort((a, b) => a - b);
  const meanMs = means[Math.floor((means.length - 1) / 2)] ?? 0;
  const { factor, riseMs } = slowLimits[before === null ? 'start' : 'end'];
  const isSlow = meanMs > factor * usualMs && meanMs > usualMs + riseMs;
  return isSlow ? { sinceMs: before?.sinceMs ?? nowMs, meanMs, usualMs } : null;
}

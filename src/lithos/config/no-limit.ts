/** A size from this value on means "no limit". A config can thus satisfy `require-memory-limit`. */
export const noLimitBytes = 2 ** 50;

/**
 * With this oom_score_adj, a program counts as if it used a further half of the host's memory. A container without a
 * limit is thus killed before the host's daemons, and before most containers that keep within their limits.
 */
export const oomScoreWithoutLimit = 500;

export function meansNoLimit(bytes: number | null): boolean {
  return bytes !== null && bytes >= noLimitBytes;
}

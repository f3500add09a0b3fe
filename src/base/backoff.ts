/** A delay that doubles with each consecutive failure. */
export interface Backoff {
  readonly firstMs: number;
  readonly maxMs: number;
}

/** The delay after this number of consecutive failures. `jitter` is a random factor that keeps clients out of step. */
export function backoffMs({ firstMs, maxMs }: Backoff, failures: number, jitter = 1): number {
  return Math.min(maxMs, firstMs * 2 ** Math.max(0, failures - 1) * jitter);
}

/** The delay that follows `lastMs`, for callers that store the delay because its limits can change. */
export function nextBackoffMs({ firstMs, maxMs }: Backoff, lastMs: number, jitter = 1): number {
  return Math.min(maxMs, Math.max(firstMs, lastMs * 2 * jitter));
}

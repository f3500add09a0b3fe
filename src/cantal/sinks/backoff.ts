import { backoffMs } from '../../base/backoff.ts';

export const longestRetryMs = 30_000;

/**
 * The delay before the next attempt: 50 to 150 ms after the first failure, doubled with each further one, up to 30 s.
 */
export function retryDelayMs(failures: number, random: number): number {
  return backoffMs({ firstMs: 100, maxMs: longestRetryMs }, failures + 1, 0.5 + random);
}

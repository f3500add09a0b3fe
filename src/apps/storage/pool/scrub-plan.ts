// Decides when the keeper scrubs its pool, and when it searches for the files behind new errors.

import type { Parsed } from '../../../base/schema.ts';
import type { ErrorCounts } from '../model/keeper-api.ts';
import type { scrubRecordSchema } from './stored.ts';

export type ScrubRecord = Parsed<typeof scrubRecordSchema>;

export const scrubEveryMs = 7 * 24 * 3600_000;

/** A clock that was far ahead must not postpone the scrubs. */
export function isScrubDue({ sinceMs }: ScrubRecord, nowMs: number): boolean {
  return Math.abs(nowMs - sinceMs) >= scrubEveryMs;
}

/** Undefined: there are none. A counter that has fallen was reset by the operator. */
export function newErrors(before: ErrorCounts, now: ErrorCounts): ErrorCounts | undefined {
  const risen = Object.entries(now)
    .map(([name, count]) => [name, count < (before[name] ?? 0) ? count : count - (before[name] ?? 0)] as const)
    .filter(([, count]) => count > 0);
  return risen.length === 0 ? undefined : Object.fromEntries(risen);
}

export function sumOf(one: ErrorCounts | undefined, other: ErrorCounts | undefined): ErrorCounts | undefined {
  if (one === undefined || other === undefined) return one ?? other;
  const names = Object.keys({ ...one, ...other });
  return Object.fromEntries(names.map((name) => [name, (one[name] ?? 0) + (other[name] ?? 0)]));
}

/** A damaged file explains failed reads, but no failed write. */
export function unexplainedOf(errors: ErrorCounts | undefined, hasDamage: boolean): ErrorCounts | undefined {
  const rest = Object.entries(errors ?? {}).filter(([name]) => !hasDamage || name === 'write' || name === 'flush');
  return rest.length === 0 ? undefined : Object.fromEntries(rest);
}

/** Each read of a file that is known to be damaged raises the counters again. Searches take at most 5% of the time. */
export function pauseAfterSearch(tookMs: number): number {
  return Math.max(60_000, 20 * tookMs);
}

/** Of the output of `btrfs device stats`, summed over the devices. */
export function parseErrorCounts(output: string): ErrorCounts {
  const counts: Record<string, number> = {};
  for (const [, name = '', count] of output.matchAll(/\]\.([a-z]+)(?:_io)?_errs\s+(\d+)/g))
    counts[name] = (counts[name] ?? 0) + Number(count);
  return counts;
}

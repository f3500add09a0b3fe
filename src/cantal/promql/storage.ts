import type { Tier } from '../archive/table.ts';
import type { Matcher } from './ast.ts';
import type { Tags } from './tags.ts';

/** Samples of a series, oldest first. */
export interface Series {
  readonly tags: Tags;
  /** Milliseconds since the epoch. Series with the same times may share the array. */
  readonly times: Float64Array;
  readonly values: Float64Array;
  /** When the series was seen to have ended, ascending. It has no value until its next sample. Null: never. */
  readonly ends: Float64Array | null;
  /** The parts that come from the archive. */
  readonly tiers?: readonly Tier[];
}

/** The step of the archive at that time; 0 if the series has all scans. */
export function stepAt({ tiers }: Series, ms: number): number {
  return tiers?.find(([untilMs, stepMs]) => ms < untilMs + stepMs)?.[1] ?? 0;
}

/** What an expression reads. */
export interface Storage {
  /** At least the samples after `fromMs` up to `toMs`. Throws Unanswerable if they are too many. */
  select(matchers: readonly Matcher[], fromMs: number, toMs: number): readonly Series[];
  /** Like select().map(use), but needs memory for one series only. A series is valid only during its call. */
  map?<Result>(matchers: readonly Matcher[], fromMs: number, toMs: number, use: (series: Series) => Result): Result[];
}

/** Index of the last time that is not after `ms`; -1 if there is none. The times must be ascending. */
export function lastAtOrBefore(times: Float64Array, ms: number): number {
  let low = 0;
  let high = times.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((times[middle] ?? 0) <= ms) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

/** The same for many series in turn, most of which share their times. */
export function searcher(): (times: Float64Array, ms: number) => number {
  let lastTimes: Float64Array | null = null;
  let lastMs = Number.NaN;
  let last = -1;
  return (times, ms) => {
    if (times === lastTimes && ms === lastMs) return last;
    lastTimes = times;
    lastMs = ms;
    last = lastAtOrBefore(times, ms);
    return last;
  };
}

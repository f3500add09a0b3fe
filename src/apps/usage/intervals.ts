// Distributes the samples of a host over intervals. A sample covers the time since the one before it, whatever the step.
import type { Points } from './answer-series.ts';

export type Column = readonly (number | null)[];

/** The start of the first interval, and the end of each. Only the last interval may be shorter. */
export function boundsOf(ends: readonly number[], intervalMs: number): readonly number[] {
  return [(ends[0] ?? 0) - intervalMs, ...ends];
}

interface Covered {
  readonly value: number;
  readonly ms: number;
  /** The sample was taken within the interval. */
  readonly isInside: boolean;
}

/** For each interval, the samples that cover a part of it. The oldest sample covers only its own moment. */
function coverage({ timestamps, values }: Points, bounds: readonly number[]): readonly (readonly Covered[])[] {
  const intervals = bounds.slice(1).map((): Covered[] => []);
  let first = 0;
  for (let index = timestamps.length - 1; index >= 0; index--) {
    const [value, to] = [values[index] ?? null, timestamps[index] ?? 0];
    const from = timestamps[index + 1] ?? to - 1;
    while ((bounds[first + 1] ?? Infinity) <= from) first += 1;
    for (let at = first; value !== null && at < intervals.length && (bounds[at] ?? 0) < to; at++) {
      const [start = 0, end = 0] = [bounds[at], bounds[at + 1]];
      intervals[at]?.push({ value, ms: Math.min(to, end) - Math.max(from, start), isInside: to <= end });
    }
  }
  return intervals;
}

/** The mean of a rate over the time that was measured. */
export function meansIn(points: Points, bounds: readonly number[]): Column {
  return coverage(points, bounds).map((parts) => {
    const ms = sum(parts.map((part) => part.ms));
    return ms === null ? null : (sum(parts.map((part) => part.value * part.ms)) ?? 0) / ms;
  });
}

export function peaksIn(points: Points, bounds: readonly number[]): Column {
  return coverage(points, bounds).map((parts) => {
    const inside = parts.filter(({ isInside }) => isInside);
    // Otherwise the step is longer than the interval.
    return highest((inside.length > 0 ? inside : parts).map(({ value }) => value));
  });
}

/** Combines columns interval by interval. */
export function joined(bounds: readonly number[], columns: readonly Column[], join: typeof sum): Column {
  return bounds.slice(1).map((_, index) => join(columns.map((column) => column[index] ?? null)));
}

export function known(values: Column): readonly number[] {
  return values.filter((value) => value !== null);
}

export function sum(values: Column): number | null {
  return known(values).reduce<number | null>((total, value) => (total ?? 0) + value, null);
}

export function highest(values: Column): number | null {
  return known(values).reduce<number | null>((top, value) => Math.max(top ?? value, value), null);
}

import type { OverRangeName } from './ast.ts';
import { ExactSum, meanOf, quantileOf, sumOf, varianceOf } from './sums.ts';
import { Unanswerable } from './vector.ts';

/** Part of a series, oldest sample first. */
export interface Window {
  /** Milliseconds since the epoch. */
  readonly times: Float64Array;
  readonly values: Float64Array;
  /** Index of the first sample, and the index after the last. */
  readonly from: number;
  readonly to: number;
  /** The requested range is (endMs − rangeMs, endMs]. */
  readonly endMs: number;
  readonly rangeMs: number;
  /** The time of the evaluation, without offset and `@`. */
  readonly nowMs: number;
  /** The numbers among the arguments. */
  readonly numbers: readonly number[];
}

/** Evaluates a function of a range with at least one sample; null if it has no value. */
export function overTime(name: OverRangeName, window: Window): number | null {
  const { times, values, from, to, numbers } = window;
  const samples = values.subarray(from, to);
  switch (name) {
    case 'rate':
      return extrapolated(window, true, true);
    case 'increase':
      return extrapolated(window, true, false);
    case 'delta':
      return extrapolated(window, false, false);
    case 'irate':
      return lastTwo(window, true);
    case 'idelta':
      return lastTwo(window, false);
    case 'deriv':
      return samples.length < 2 ? null : lineThrough(window, times[from] ?? 0).slope;
    case 'predict_linear': {
      if (samples.length < 2) return null;
      const { slope, intercept } = lineThrough(window, window.nowMs);
      return slope * (numbers[0] ?? Number.NaN) + intercept;
    }
    case 'double_exponential_smoothing':
    case 'holt_winters':
      return smoothed(samples, numbers[0] ?? Number.NaN, numbers[1] ?? Number.NaN);
    case 'changes':
      return countPairs(samples, (a, b) => a !== b && !(Number.isNaN(a) && Number.isNaN(b)));
    case 'resets':
      return countPairs(samples, (a, b) => b < a);
    case 'avg_over_time':
      return meanOf(samples);
    case 'sum_over_time':
      return sumOf(samples);
    case 'min_over_time':
      return samples[extreme(samples, (a, b) => a <= b)] ?? null;
    case 'max_over_time':
      return samples[extreme(samples, (a, b) => a >= b)] ?? null;
    case 'ts_of_min_over_time':
      return (times[from + extreme(samples, (a, b) => a <= b)] ?? 0) / 1000;
    case 'ts_of_max_over_time':
      return (times[from + extreme(samples, (a, b) => a >= b)] ?? 0) / 1000;
    case 'ts_of_first_over_time':
      return (times[from] ?? 0) / 1000;
    case 'ts_of_last_over_time':
      return (times[to - 1] ?? 0) / 1000;
    case 'first_over_time':
      return samples[0] ?? null;
    case 'last_over_time':
      return samples.at(-1) ?? null;
    case 'count_over_time':
      return samples.length;
    case 'present_over_time':
      return 1;
    case 'stdvar_over_time':
      return varianceOf(samples);
    case 'stddev_over_time':
      return Math.sqrt(varianceOf(samples));
    case 'quantile_over_time':
      return quantileOf([...samples], numbers[0] ?? Number.NaN);
    case 'mad_over_time': {
      if (samples.some(Number.isNaN)) return Number.NaN;
      const median = quantileOf([...samples], 0.5);
      return quantileOf(
        Array.from(samples, (value) => Math.abs(value - median)),
        0.5,
      );
    }
    default:
      return name satisfies never;
  }
}

function countPairs(samples: Float64Array, counts: (older: number, newer: number) => boolean): number {
  let count = 0;
  for (let at = 1; at < samples.length; at++) if (counts(samples[at - 1] ?? 0, samples[at] ?? 0)) count += 1;
  return count;
}

/** Index of the last extreme value. NaN is only taken if there is nothing else. */
function extreme(samples: Float64Array, isBetter: (a: number, b: number) => boolean): number {
  let best = 0;
  for (let at = 1; at < samples.length; at++) {
    const value = samples[at] ?? Number.NaN;
    const so = samples[best] ?? Number.NaN;
    if (isBetter(value, so) || Number.isNaN(so)) best = at;
  }
  return best;
}

/**
 * If the gap at the border of the window is longer than this, in mean distances between samples, the series started or
 * ended there.
 */
const borderGap = 1.1;

/**
 * Computes rate, increase and delta as Prometheus does (algorithm of extrapolatedRate in promql/functions.go): the
 * growth between the first and the last sample, with resets added back. It is extrapolated to the borders of the window
 * if the series reaches them, but a counter not below zero.
 */
function extrapolated(
  { times, values, from, to, endMs, rangeMs }: Window,
  counts: boolean,
  each: boolean,
): number | null {
  if (to - from < 2) return null;
  const firstValue = values[from] ?? 0;
  let growth = (values[to - 1] ?? 0) - firstValue;
  if (counts) {
    for (let at = from + 1; at < to; at++) {
      const before = values[at - 1] ?? 0;
      if ((values[at] ?? 0) < before) growth += before;
    }
  }
  const firstMs = times[from] ?? 0;
  const lastMs = times[to - 1] ?? 0;
  const sampled = (lastMs - firstMs) / 1000;
  const distance = sampled / (to - from - 1);

  let atStart = (firstMs - (endMs - rangeMs)) / 1000;
  let atEnd = (endMs - lastMs) / 1000;
  if (atStart >= distance * borderGap) atStart = distance / 2;
  if (atEnd >= distance * borderGap) atEnd = distance / 2;
  // A young counter began at zero, not below.
  if (counts && growth > 0 && firstValue >= 0) atStart = Math.min(atStart, sampled * (firstValue / growth));
  const whole = growth * ((sampled + atStart + atEnd) / sampled);
  return each ? whole / (rangeMs / 1000) : whole;
}

/** The difference of the last two samples, or its rate for a counter. */
function lastTwo({ times, values, from, to }: Window, counts: boolean): number | null {
  if (to - from < 2) return null;
  const newest = values[to - 1] ?? 0;
  const before = values[to - 2] ?? 0;
  const seconds = ((times[to - 1] ?? 0) - (times[to - 2] ?? 0)) / 1000;
  if (!counts) return newest - before;
  // After a reset, the counter has grown from 0.
  return (newest < before ? newest : newest - before) / seconds;
}

/** Least squares. The intercept is the value at `zeroMs`. */
function lineThrough(
  { times, values, from, to }: Window,
  zeroMs: number,
): { readonly slope: number; readonly intercept: number } {
  const [x, y, xy, xx] = [new ExactSum(), new ExactSum(), new ExactSum(), new ExactSum()];
  const first = values[from] ?? 0;
  let isConstant = true;
  for (let at = from; at < to; at++) {
    const value = values[at] ?? 0;
    const seconds = ((times[at] ?? 0) - zeroMs) / 1000;
    if (value !== first) isConstant = false;
    x.add(seconds);
    y.add(value);
    xy.add(seconds * value);
    xx.add(seconds * seconds);
  }
  if (isConstant) {
    return Number.isFinite(first) ? { slope: 0, intercept: first } : { slope: Number.NaN, intercept: Number.NaN };
  }
  const count = to - from;
  const slope = (xy.value - (x.value * y.value) / count) / (xx.value - (x.value * x.value) / count);
  return { slope, intercept: y.value / count - (slope * x.value) / count };
}

/** Holt's linear method. Both factors are between 0 and 1. */
function smoothed(samples: Float64Array, smoothing: number, trendFactor: number): number | null {
  for (const [name, factor] of [
    ['smoothing', smoothing],
    ['trend', trendFactor],
  ] as const) {
    if (!(factor > 0 && factor < 1)) {
      throw new Unanswerable(`invalid ${name} factor. Expected: 0 < ${name[0]}f < 1, got: ${factor}`);
    }
  }
  if (samples.length < 2) return null;
  let level = samples[0] ?? 0;
  let trend = (samples[1] ?? 0) - level;
  for (let at = 1; at < samples.length; at++) {
    const next = smoothing * (samples[at] ?? 0) + (1 - smoothing) * (level + trend);
    trend = trendFactor * (next - level) + (1 - trendFactor) * trend;
    level = next;
  }
  return level;
}

// Condenses the recent samples of one kind of load into the figures that the scheduler needs.

import { scaled } from '../../../base/time-scale.ts';
import { scalingRules } from '../../model/autoscale.ts';
import type { Load } from '../../model/host-facts.ts';

export const loadRules = { ...scalingRules, calmMs: scaled(scalingRules.calmMs) } as const;
const meanMs = 30_000;
/** A single failed scrape does not delay shrinking. */
const longestGapMs = 15_000;
/** Each report causes a round. So only a clear rise is reported at once, and other changes at these intervals. */
const routineMs = 15_000;
const clearRise = { now: 0.1, mean: 0.05 } as const;
const precision = 0.02;

interface Sample {
  readonly fromMs: number;
  readonly toMs: number;
  readonly value: number;
}

export class LoadSeries {
  readonly #isCounted: boolean;
  #samples: readonly Sample[] = [];
  /** Only those that no later one exceeds, so the first is the highest. */
  #peaks: readonly { readonly atMs: number; readonly value: number }[] = [];
  #complete: { readonly fromMs: number; readonly toMs: number } | null = null;
  /** Null before the first sample. */
  reported: Load | null = null;

  /** `isCounted`: the values are rates of events, which vary by chance. */
  constructor(isCounted: boolean) {
    this.#isCounted = isCounted;
  }

  /** Returns whether `reported` has changed. Differences up to `negligible` do not change it. */
  add(sample: Sample, isPartial: boolean, negligible: number): boolean {
    const { fromMs, toMs } = sample;
    this.#samples = [...this.#samples.filter((each) => each.toMs > toMs - meanMs), sample];
    const [now, mean] = [this.#meanOf(toMs, loadRules.nowMs), this.#meanOf(toMs, meanMs)];
    // The scheduler allows a slack above the peak. That suits the mean, but a burst would cause growth again.
    const burst = Math.min(now / loadRules.surge, now - this.#chance(now, loadRules.nowMs));
    const value = Math.max(mean, burst * loadRules.slack);
    const higher = this.#peaks.filter((each) => each.atMs > toMs - loadRules.calmMs && each.value > value);
    this.#peaks = [...higher, { atMs: toMs, value }];
    if (this.#complete !== null && fromMs - this.#complete.toMs > longestGapMs) this.#complete = null;
    if (!isPartial) this.#complete = { fromMs: this.#complete?.fromMs ?? fromMs, toMs };
    const isKnown = this.#complete !== null && toMs - this.#complete.fromMs >= loadRules.calmMs;
    const load: Load = {
      now: rounded(now),
      mean: rounded(mean),
      ...(isKnown && { peak: rounded(this.#peaks[0]?.value ?? value) }),
      ...(isPartial && { partial: true }),
    };
    // All hosts use the same moments, so that one round takes several reports.
    const isDue = Math.floor(fromMs / routineMs) !== Math.floor(toMs / routineMs);
    const before = this.reported;
    if (before && !this.#isUrgent(before, load, negligible) && !(isDue && differs(before, load, negligible)))
      return false;
    this.reported = load;
    return true;
  }

  #isUrgent(before: Load, after: Load, negligible: number): boolean {
    if (before.partial !== after.partial || (before.peak === undefined) !== (after.peak === undefined)) return true;
    const exceeds = (value: number, known: number, share: number, lengthMs: number): boolean =>
      value - known > Math.max(negligible, share * known, this.#chance(value, lengthMs));
    return (
      exceeds(after.now, Math.max(before.now, before.mean), clearRise.now, loadRules.nowMs) ||
      exceeds(after.mean, Math.max(before.now, before.mean), clearRise.mean, meanMs)
    );
  }

  /** By how much a mean over this time can be too high by chance. */
  #chance(value: number, lengthMs: number): number {
    return this.#isCounted ? loadRules.deviations * Math.sqrt((value * 1000) / lengthMs) : 0;
  }

  /** Time without samples counts as no load, so that the first samples cannot cause growth by chance. */
  #meanOf(endMs: number, lengthMs: number): number {
    const overlap = ({ fromMs, toMs }: Sample): number => Math.max(0, toMs - Math.max(fromMs, endMs - lengthMs));
    return this.#samples.reduce((sum, each) => sum + each.value * overlap(each), 0) / lengthMs;
  }
}

function rounded(value: number): number {
  return Number(value.toPrecision(4));
}

function differs(before: Load, after: Load, negligible: number): boolean {
  return (['now', 'mean', 'peak'] as const).some((name) => {
    const [a = 0, b = 0] = [before[name], after[name]];
    return Math.abs(a - b) > Math.max(negligible, precision * a);
  });
}

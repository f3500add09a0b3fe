import type { StateValue } from '../../native/scanner.ts';
import type { Archive } from '../archive/reader.ts';
import type { LabelIndex } from './label-index.ts';
import type { NumberKind, Sample } from './sample.ts';

/**
 * The data that a query reads. An object shows one moment: its newest scan does not change. It may be an instance of a
 * class, so its methods must be called on it, and a spread does not copy them.
 */
export interface SeriesSource {
  readonly index: LabelIndex;
  /** Times of all stored scans in milliseconds since the epoch, newest first. */
  readonly scanTimes: readonly number[];
  /**
   * How far the times were moved since the start, because the clock was set. A caller that keeps a time must move it by
   * the difference.
   */
  readonly movedMs: number;
  /** The coarse history of the time before `scanTimes`. */
  readonly archive?: Archive | undefined;
  /** The kind of a numeric series; undefined if there is no numeric series with this id. */
  kind(this: SeriesSource, id: number): NumberKind | undefined;
  /** The value in the newest scan; null if the scan has not seen the series. */
  tip(this: SeriesSource, id: number): Sample;
  /** `values[i]` belongs to `scanTimes[i]`, for the newest `samples` scans; null means missing. */
  history(this: SeriesSource, id: number, samples: number): readonly Sample[];
  /**
   * The same as plain numbers; NaN means missing. Returns null if a number cannot represent one of them exactly. The
   * result is valid until the next call of floats() or history(), and must not be changed.
   */
  floats(this: SeriesSource, id: number, samples: number): Float64Array | null;
  states(this: SeriesSource): readonly StateValue[];
}

/** Like floats(), but rounds integers beyond 2^53. */
export function plainHistory(source: SeriesSource, id: number, samples: number): Float64Array {
  return (
    source.floats(id, samples) ??
    Float64Array.from(source.history(id, samples), (value) => (value === null ? Number.NaN : Number(value)))
  );
}

/** The data as it was at the scan `scanTimes[index]`. States have no history. */
export function sourceAt(now: SeriesSource, index: number): SeriesSource {
  const history = (id: number, samples: number): readonly Sample[] => {
    const floats = now.floats(id, samples + index);
    if (floats === null) return now.history(id, samples + index).slice(index);
    return Array.from(floats.subarray(index), (value) => (Number.isNaN(value) ? null : value));
  };
  return {
    index: now.index,
    scanTimes: now.scanTimes.slice(index),
    movedMs: now.movedMs,
    kind: (id) => now.kind(id),
    tip: (id) => history(id, 1)[0] ?? null,
    history,
    floats: (id, samples) => now.floats(id, samples + index)?.subarray(index) ?? null,
    states: () => [],
  };
}

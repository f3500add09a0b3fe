import type { Budget } from '../query/cost.ts';
import { mostSamplesPerQuery } from '../query/extract.ts';
import type { SeriesSource } from '../query/source.ts';
import type { Catalog } from './catalog.ts';
import { lastAtOrBefore, type Series, type Storage } from './storage.ts';
import type { Tags } from './tags.ts';
import { Unanswerable } from './vector.ts';

export interface Moment {
  readonly source: SeriesSource;
  readonly catalog: Catalog;
  readonly budget: Budget;
}

/** The history of this agent. A scan that has not seen a series ends it. */
export function historyStorage({ source, catalog, budget }: Moment): Storage {
  const times = new Float64Array(source.scanTimes).reverse();

  const read = (id: number, samples: number): Float64Array => {
    const floats = source.floats(id, samples);
    // The result is valid only until the next call.
    if (floats !== null) return floats.slice().reverse();
    return Float64Array.from(source.history(id, samples), (value) =>
      value === null ? Number.NaN : Number(value),
    ).reverse();
  };

  return {
    select(matchers, fromMs, toMs) {
      const oldest = lastAtOrBefore(times, fromMs) + 1;
      const samples = toMs < (times[oldest] ?? Number.POSITIVE_INFINITY) ? 0 : times.length - oldest;
      const found = samples === 0 ? [] : catalog.find(matchers);
      budget.samples -= found.length * samples;
      if (budget.samples < 0) {
        throw new Unanswerable(
          `${found.length} series of ${samples} samples are more than the ${mostSamplesPerQuery} that a query may read: narrow the selector or the time`,
        );
      }
      const shared = times.subarray(oldest);
      return found.map(({ id, tags }) => seriesOf(tags, shared, read(id, samples)));
    },
  };
}

/** NaN is a missing sample. */
function seriesOf(tags: Tags, times: Float64Array, values: Float64Array): Series {
  if (!values.some(Number.isNaN)) return { tags, times, values, ends: null };
  const there: number[] = [];
  const ends: number[] = [];
  for (const [index, value] of values.entries()) {
    if (!Number.isNaN(value)) there.push(index);
    else if (index > 0 && !Number.isNaN(values[index - 1] ?? Number.NaN)) ends.push(times[index] ?? 0);
  }
  return {
    tags,
    times: Float64Array.from(there, (index) => times[index] ?? 0),
    values: Float64Array.from(there, (index) => values[index] ?? 0),
    ends: ends.length === 0 ? null : Float64Array.from(ends),
  };
}

import { levels } from '../archive/files.ts';
import { isArchived, needsArchive, readTable } from '../archive/table.ts';
import type { Budget } from '../query/cost.ts';
import { plainHistory, type SeriesSource } from '../query/source.ts';
import type { Matcher } from './ast.ts';
import { type Catalog, selectionOf, tagsAlone } from './catalog.ts';
import { lastAtOrBefore, type Series, type Storage } from './storage.ts';
import type { Tags } from './tags.ts';
import { Unanswerable } from './vector.ts';

export interface Moment {
  readonly source: SeriesSource;
  readonly catalog: Catalog;
  readonly budget: Budget;
}

/** Ranges in the archive grow to two of its steps. */
const marginMs = 2 * levels.day.stepMs;
const advice = 'narrow the selector or the time';

/** The history of this agent. A scan that has not seen a series ends it. */
export function historyStorage({ source, catalog, budget }: Moment): Storage {
  const maxSamples = budget.samples;
  const times = new Float64Array(source.scanTimes).reverse();

  /** Returns null if the archive has nothing for that time. */
  const withArchive = (matchers: readonly Matcher[], fromMs: number, toMs: number): readonly Series[] | null => {
    const span = { fromMs: fromMs - marginMs, toMs, stepMs: 0 };
    if (!needsArchive(source, fromMs) || !isArchived(source, span.fromMs)) return null;
    const live = catalog.find(matchers);
    const ids = live.map(({ id }) => id);
    const table = readTable(source, { ...span, ids, selection: selectionOf(matchers) }, budget);
    if (table === null)
      throw new Unanswerable(`this is more than the ${maxSamples} samples that a query may read: ${advice}`);
    const shared = Float64Array.from(table.times);
    const liveTags = new Map(live.map(({ id, tags }) => [JSON.stringify(source.index.labels(id)), tags]));
    return Array.from(table.series.values(), (series) => {
      const tags = liveTags.get(JSON.stringify(series.labels)) ?? tagsAlone(series);
      const values = Float64Array.from(series.values);
      return { ...seriesOf(tags, shared, values.toReversed(), values), tiers: table.tiers };
    });
  };

  const each = <Result>(
    matchers: readonly Matcher[],
    fromMs: number,
    toMs: number,
    isKept: boolean,
    use: (series: Series) => Result,
  ): Result[] => {
    const joined = withArchive(matchers, fromMs, toMs);
    if (joined !== null) return joined.map((series) => use(series));
    const oldest = lastAtOrBefore(times, fromMs) + 1;
    const samples = toMs < (times[oldest] ?? Number.POSITIVE_INFINITY) ? 0 : times.length - oldest;
    const found = samples === 0 ? [] : catalog.find(matchers);
    budget.samples -= found.length * samples;
    if (budget.samples < 0) {
      throw new Unanswerable(
        `${found.length} series of ${samples} samples are more than the ${maxSamples} that a query may read: ${advice}`,
      );
    }
    const shared = times.subarray(oldest);
    const reused = isKept ? null : new Float64Array(samples);
    return found.map(({ id, tags }) =>
      use(seriesOf(tags, shared, plainHistory(source, id, samples), reused ?? new Float64Array(samples))),
    );
  };

  return {
    select: (matchers, fromMs, toMs) => each(matchers, fromMs, toMs, true, (series) => series),
    map: (matchers, fromMs, toMs, use) => each(matchers, fromMs, toMs, false, use),
  };
}

/** Copies the samples that exist into `values`. NaN is a missing sample. */
function seriesOf(tags: Tags, times: Float64Array, newestFirst: Float64Array, values: Float64Array): Series {
  const last = newestFirst.length - 1;
  let count = 0;
  for (let at = last; at >= 0; at--) {
    const value = newestFirst[at] as number;
    if (!Number.isNaN(value)) values[count++] = value;
  }
  if (count === times.length) return { tags, times, values, ends: null };
  const own = new Float64Array(count);
  const ends: number[] = [];
  for (let index = 0, to = 0; index <= last; index++) {
    if (!Number.isNaN(newestFirst[last - index])) own[to++] = times[index] ?? 0;
    else if (index > 0 && !Number.isNaN(newestFirst[last - index + 1])) ends.push(times[index] ?? 0);
  }
  return {
    tags,
    times: own,
    values: values.subarray(0, count),
    ends: ends.length === 0 ? null : Float64Array.from(ends),
  };
}

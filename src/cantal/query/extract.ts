import type { Budget } from './cost.ts';
import type { Result, Series, Tip } from './dataset.ts';
import { fulfils } from './label-index.ts';
import type { Extract, Rule } from './rule.ts';
import { subtract } from './sample.ts';
import type { SeriesSource } from './source.ts';

/**
 * Reading is synchronous. On a machine with 2 cores, 1000 series of an hour (1.8 million samples) take 60 ms to read
 * and 200 ms to write as 36 MB of JSON, without the scanner's own decoding.
 */
export const maxSamplesPerQuery = 2_000_000;

export class TooMuch extends Error {}

export interface Selected {
  readonly ids: readonly number[];
  /** Number of scans to read. */
  readonly samples: number;
  readonly timestamps: readonly number[];
}

/** Selects the series of a rule and how many samples to read of them, and takes that from the budget. */
export function select(rule: Rule, source: SeriesSource, budget: Budget): Selected {
  const ids = source.index.match(rule.condition).filter((id) => source.kind(id) !== undefined);
  if (source.scanTimes.length === 0) return { ids: [], samples: 0, timestamps: [] };
  const samples = samplesOf(rule.extract, source.scanTimes);
  budget.samples -= ids.length * samples;
  if (budget.samples < 0) {
    throw new TooMuch(
      `${ids.length} series of ${samples} samples are more than the ${maxSamplesPerQuery} that a query may read: narrow the condition or the time`,
    );
  }
  return { ids, samples, timestamps: source.scanTimes.slice(0, samples) };
}

/** Reads the series of the rule. `budget`: the samples that the query may still read. */
export function extract(rule: Rule, source: SeriesSource, budget: Budget): Result {
  if (rule.source === 'Tip') return { kind: 'tips', tips: statesOf(rule, source) };
  const { ids, samples, timestamps } = select(rule, source, budget);
  const newest = timestamps[0] ?? 0;
  const series = ids.map(
    (id): Series => ({
      key: source.index.labels(id) ?? {},
      kind: source.kind(id) ?? 'Float',
      timestamps,
      values: rule.extract.kind === 'tip' ? [source.tip(id)] : source.history(id, samples),
    }),
  );

  switch (rule.extract.kind) {
    case 'byNum':
    case 'byTime':
      return { kind: 'series', series };
    case 'tip':
      return {
        kind: 'tips',
        tips: series.map(({ key, kind, values }, index): Tip => {
          const value = values[0] ?? null;
          // Sums are of what is there now; a list shows ended series too, and the span tells of when they are.
          const last = value === null && rule.functions.length === 0 ? lastOf(ids[index] ?? -1, source, budget) : null;
          return last === null
            ? { key, value: { kind, value }, span: [newest, newest] }
            : { key, value: { kind, value: last.value }, span: [last.time, last.time] };
        }),
      };
    case 'diff':
      return { kind: 'tips', tips: series.map(difference) };
    default:
      return rule.extract satisfies never;
  }
}

const firstLook = 16;
const lookGrowth = 8;

/** The newest sample of a series that has ended; null where there is none, or the query may read no more. */
function lastOf(
  id: number,
  source: SeriesSource,
  budget: Budget,
): { readonly value: number | bigint; readonly time: number } | null {
  const { scanTimes } = source;
  for (let samples = firstLook; ; samples *= lookGrowth) {
    const reads = Math.min(samples, scanTimes.length);
    if (budget.samples < reads) return null;
    budget.samples -= reads;
    const values = source.history(id, reads);
    const at = values.findIndex((value) => value !== null);
    const value = values[at];
    if (value !== undefined && value !== null) return { value, time: scanTimes[at] ?? 0 };
    if (reads === scanTimes.length) return null;
  }
}

function statesOf(rule: Rule, source: SeriesSource): readonly Tip[] {
  return source
    .states()
    .filter(({ labels }) => fulfils(labels, rule.condition))
    .map(({ labels, since, text, timestamp }) => ({
      key: labels,
      value: { kind: 'State', since, text },
      span: [timestamp, timestamp],
    }));
}

/** Number of scans to read. */
function samplesOf(extract: Extract, scanTimes: readonly number[]): number {
  switch (extract.kind) {
    case 'tip':
      return 1;
    case 'diff':
      return Math.min(extract.samples + 1, scanTimes.length);
    case 'byNum':
      return Math.min(extract.samples, scanTimes.length);
    case 'byTime': {
      const oldest = (scanTimes[0] ?? 0) - extract.ms;
      const end = scanTimes.findIndex((time) => time < oldest);
      return end < 0 ? scanTimes.length : end;
    }
    default:
      return extract satisfies never;
  }
}

/**
 * The newest minus the oldest present sample. A counter is followed back only to its last reset, so that the difference
 * is never negative. `span` shows how far that was.
 */
function difference({ key, kind, values, timestamps }: Series): Tip {
  const newestTime = timestamps[0] ?? 0;
  const newest = values[0] ?? null;
  if (newest === null) return { key, value: { kind, value: null }, span: [newestTime, newestTime] };
  let oldest: number | bigint = newest;
  let oldestTime = newestTime;
  for (const [index, value] of values.entries()) {
    if (value === null) continue;
    if (kind === 'Counter' && value > oldest) break;
    oldest = value;
    oldestTime = timestamps[index] ?? oldestTime;
  }
  return { key, value: { kind, value: subtract(newest, oldest, kind) }, span: [newestTime, oldestTime] };
}

import { ofProcess } from '../../process-metrics.ts';
import type { Labels } from '../../query/dataset.ts';
import type { Regex } from '../../query/regex.ts';
import type { NumberKind } from '../../query/sample.ts';
import type { SeriesSource } from '../../query/source.ts';

/** Samples of one series that have not been sent yet. */
export interface FreshSeries {
  readonly labels: Labels;
  readonly kind: NumberKind;
  /** Oldest first. */
  readonly samples: readonly (readonly [timeMs: number, value: number | bigint])[];
  /** The first scans that no longer had the series. Absent: it goes on, or the receiver does not take ends. */
  readonly endsMs?: readonly number[];
}

/** Part of the history that is being sent to a receiver, series by series. */
export interface Batch {
  readonly afterMs: number;
  readonly untilMs: number;
  /** All series up to this id have been sent. */
  readonly lastId: number;
}

/** Selects the series for a receiver. */
export interface Chosen {
  readonly passes: Regex;
  readonly processes: boolean;
  /** Also reports that a series has ended. */
  readonly ends?: boolean;
}

/**
 * Limit of samples in a request, which are read in one turn of the event loop. A series is never split, so a request
 * may have more.
 */
const maxSamples = 5_000;

/** All scans after a time; null: there are none. */
export function newBatch(scanTimes: readonly number[], afterMs: number): Batch | null {
  const [newest] = scanTimes;
  return newest === undefined || newest <= afterMs ? null : { afterMs, untilMs: newest, lastId: -1 };
}

/**
 * The samples for the next request, and the rest of the batch; `rest` null: the batch is complete. `source` must be
 * current: a batch may take longer than a scan, and series that have expired in the meantime are skipped. So sending an
 * hour reads each series once, a few series per turn of the event loop.
 */
export function nextPart(
  source: SeriesSource,
  batch: Batch,
  { passes, processes, ends = false }: Chosen,
  max = maxSamples,
): { readonly series: readonly FreshSeries[]; readonly rest: Batch | null } {
  const times = source.scanTimes;
  const from = indexNotAfter(times, batch.untilMs);
  const to = indexNotAfter(times, batch.afterMs);
  const series: FreshSeries[] = [];
  let count = 0;
  for (let id = batch.lastId + 1; id < source.index.nextId(); id++) {
    const labels = source.index.labels(id);
    const kind = source.kind(id);
    if (labels === undefined || kind === undefined) continue;
    if (!passes(labels.metric ?? labels.state ?? '') || (!processes && ofProcess(labels))) continue;
    const { samples, endsMs } = read(source, id, from, to);
    const hasEnded = ends && endsMs.length > 0;
    if (samples.length === 0 && !hasEnded) continue;
    series.push(hasEnded ? { labels, kind, samples, endsMs } : { labels, kind, samples });
    count += samples.length + (hasEnded ? endsMs.length : 0);
    if (count >= max) return { series, rest: { ...batch, lastId: id } };
  }
  return { series, rest: null };
}

/** The times are newest first. */
function indexNotAfter(times: readonly number[], timeMs: number): number {
  const found = times.findIndex((time) => time <= timeMs);
  return found < 0 ? times.length : found;
}

function read(
  source: SeriesSource,
  id: number,
  from: number,
  to: number,
): Required<Omit<FreshSeries, 'labels' | 'kind'>> {
  // The scan before tells whether a series ended with the first one of the batch.
  const scans = Math.min(to + 1, source.scanTimes.length);
  const history = source.floats(id, scans) ?? source.history(id, scans);
  const samples: (readonly [number, number | bigint])[] = [];
  const endsMs: number[] = [];
  let wasThere = false;
  for (let index = scans - 1; index >= from; index--) {
    const value = history[index] ?? null;
    const isThere = value !== null && !Number.isNaN(value);
    const time = source.scanTimes[index] ?? 0;
    if (index < to) {
      if (isThere) samples.push([time, value]);
      else if (wasThere) endsMs.push(time);
    }
    wasThere = isThere;
  }
  return { samples, endsMs };
}

export function samplesOf(series: readonly FreshSeries[]): number {
  return series.reduce((sum, { samples, endsMs = [] }) => sum + samples.length + endsMs.length, 0);
}

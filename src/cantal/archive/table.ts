// Joins the archive and the history in memory to one table.
import type { Budget } from '../query/cost.ts';
import { plainHistory, type SeriesSource } from '../query/source.ts';
import { scrapedGroups } from '../scraped.ts';
import { levels, minuteMs } from './files.ts';
import { detached, type Selection } from './reader.ts';
import type { Segment } from './segment.ts';
import { keepsLowest, keyOf, nameOf, peakOf, type SeriesName } from './series.ts';

export interface TableQuery {
  /** The matching series in memory. */
  readonly ids: readonly number[];
  readonly selection: Selection;
  /** The samples after `fromMs` up to `toMs`. */
  readonly fromMs: number;
  readonly toMs: number;
  /** One row for each such part of the clock, with counters that never fall. 0: the samples as they are stored. */
  readonly stepMs: number;
}

/** The step of the samples up to a time. */
export type Tier = readonly [untilMs: number, stepMs: number];

export interface Table {
  /** Ascending. A row without values marks the end of a time without scans. */
  readonly times: readonly number[];
  /** The parts that come from the archive, oldest first. */
  readonly tiers: readonly Tier[];
  /** By key. NaN means missing. */
  readonly series: ReadonlyMap<string, SeriesName & { readonly values: readonly number[] }>;
}

interface Column extends SeriesName {
  readonly values: number[];
  readonly isLowest: boolean;
  readonly counts: boolean;
  /** Of a counter: its last sample, and the sum of its values before resets. */
  last: number;
  lost: number;
}

/** This many samples that are merged into a row cost as much as one in the result. */
const mergedPerSample = 10;
/** Over a longer time, the finer step of the last days is not worth its cost. */
const longestFineMs = 3 * levels.day.spanMs;

/** Whether the archive may have samples after that time which are not in memory. */
export function needsArchive({ archive, scanTimes }: SeriesSource, fromMs: number): boolean {
  return archive !== undefined && fromMs < (scanTimes.at(-1) ?? 0) - minuteMs;
}

/** Whether it has any. A young agent has nothing before its first scan. */
export function isArchived({ archive, scanTimes }: SeriesSource, fromMs: number): boolean {
  const nothing = { mayAccept: () => false, app: undefined, accepts: () => false };
  const [first] = archive?.read(nothing, { fromMs, toMs: (scanTimes.at(-1) ?? 0) - 1, isCoarse: false }) ?? [];
  return first !== undefined;
}

/** Returns null if the budget does not suffice. */
export function readTable(source: SeriesSource, wanted: TableQuery, budget: Budget): Table | null {
  const { fromMs, toMs, stepMs } = wanted;
  const table = tableBuilder(stepMs);
  const tiers: Tier[] = [];
  const live = new Map(
    wanted.ids.map((id) => [keyOf({ kind: source.kind(id) ?? 'Float', labels: source.index.labels(id) ?? {} }), id]),
  );
  let read = 0;
  const cost = () => Math.max(table.size(), Math.ceil(read / mergedPerSample));
  const finished = (): Table | null => {
    budget.samples -= cost();
    return budget.samples < 0 ? null : { ...table.finish(), tiers };
  };

  const selection: Selection = {
    ...wanted.selection,
    accepts: (name, key) => live.has(key) || wanted.selection.accepts(name, key),
  };
  const isCoarse = (stepMs > 0 && stepMs % levels.day.stepMs === 0) || toMs - fromMs > longestFineMs;
  const span = { fromMs, toMs: Math.min(toMs, (source.scanTimes.at(-1) ?? 0) - 1), isCoarse };
  for (const segment of needsArchive(source, fromMs) ? (source.archive?.read(selection, span) ?? []) : []) {
    const rows = table.rowsFor(segment);
    for (const [key, values] of segment.columns) table.add(key, rows, values);
    if (tiers.at(-1)?.[1] === segment.stepMs) tiers.pop();
    tiers.push([segment.times.at(-1) ?? 0, segment.stepMs]);
    read += segment.columns.size * rows.length;
    if (cost() > budget.samples) return finished();
  }

  const samples = source.scanTimes.findLastIndex((time) => time > fromMs) + 1;
  const times = source.scanTimes.slice(0, samples).filter((time) => time <= toMs);
  // Scans are at most a minute apart.
  const rows = table.rowsFor({ times: times.reverse(), stepMs: minuteMs });
  for (const [key, id] of rows.length > 0 ? live : []) {
    table.add(key, rows, plainHistory(source, id, samples).toReversed());
    read += samples;
    if (cost() > budget.samples) break;
  }
  return finished();
}

function tableBuilder(stepMs: number) {
  const times: number[] = [];
  const gaps = new Set<number>();
  const columns = new Map<string, Column>();

  function columnOf(key: string): Column {
    const known = columns.get(key);
    if (known !== undefined) return known;
    const { kind, labels } = nameOf(key);
    const counts = stepMs > 0 && (kind === 'Counter' || labels.group === scrapedGroups.counter);
    const column = { kind, labels, values: [], isLowest: keepsLowest(labels), counts, last: 0, lost: 0 };
    columns.set(detached(key), column);
    return column;
  }

  /** The counters of an app's requests exist from their first event on, so they were at rest until then. */
  function unbroken(column: Column, row: number, value: number): number {
    const { values, labels, kind } = column;
    const isNew = row > 0 && Number.isNaN(values[row - 1]) && Number.isNaN(values[row]);
    if (isNew && kind === 'Counter' && labels.app !== undefined && !gaps.has(row - 1))
      values[row - 1] = column.lost + column.last;
    // Some counters of the kernel, such as iowait, fall a little without a reset.
    if (value < column.last) column.lost += value < column.last / 2 ? column.last : column.last - value;
    column.last = value;
    return column.lost + value;
  }

  return {
    /** Appends these times, and returns the row of each. */
    rowsFor: (part: Omit<Segment, 'columns'>): readonly number[] =>
      part.times.map((time) => {
        const last = times.at(-1);
        if (last !== undefined && time - part.stepMs - last >= Math.max(stepMs, minuteMs))
          gaps.add(times.push(time - part.stepMs) - 1);
        else if (last !== undefined && stepMs > 0 && Math.ceil(time / stepMs) === Math.ceil(last / stepMs)) times.pop();
        return times.push(time) - 1;
      }),
    add(key: string, rows: readonly number[], samples: ArrayLike<number>): void {
      let column: Column | null = null;
      for (let at = 0; at < rows.length; at++) {
        const [row, value] = [rows[at] as number, samples[at] as number];
        if (Number.isNaN(value)) continue;
        column ??= columnOf(key);
        const { values } = column;
        while (values.length <= row) values.push(Number.NaN);
        values[row] = column.counts
          ? unbroken(column, row, value)
          : peakOf(values[row] as number, value, column.isLowest);
      }
    },
    size: () => columns.size * times.length,
    finish(): Omit<Table, 'tiers'> {
      for (const { values } of columns.values()) while (values.length < times.length) values.push(Number.NaN);
      return { times, series: columns };
    },
  };
}

import type { Conflict, Dataset, Labels, Result, Series, SeriesJson } from '../query/dataset.ts';
import { ownLabel } from '../query/label-index.ts';
import type { Sample } from '../query/sample.ts';

/**
 * Sums over hosts. Each host reduces the series of a rule to the few numbers per time bucket that the sum needs (its
 * part). The node that received the query combines the parts. Buckets follow the wall clock, so they are equal on all
 * hosts as far as their clocks agree.
 */
export interface FoldSpec {
  /** Length of a bucket in ms. */
  readonly step: number;
  readonly across: Across;
  /** Labels of series and hosts (`host`: the host's name) by which results are grouped. */
  readonly by: readonly string[];
}

export type Across =
  | { readonly how: 'Sum' | 'Avg' | 'Min' | 'Max' | 'Count' }
  /** Over the hosts, where each contributes the sum of its series. */
  | { readonly how: 'Quantile'; readonly q: number };

/** A host's result for one rule. Lists of values start at the bucket `newest`, newest first; null means no data. */
export type Part =
  | {
      readonly kind: 'series';
      /** Number of the bucket: its start in ms divided by `step`. */
      readonly newest: number;
      readonly groups: readonly Group[];
    }
  | { readonly kind: 'tips'; readonly span: readonly [number, number]; readonly groups: readonly Group[] }
  | { readonly kind: 'incompatible'; readonly conflict: string };

export interface Group {
  readonly key: Labels;
  /**
   * Sum, minimum or maximum, according to `across`, of the mean values of the series in a bucket; for Count, the number
   * of series.
   */
  readonly values: readonly (number | null)[];
  /** For Avg: the number of series. */
  readonly counts: readonly number[] | null;
}

/** The most numbers in a part, which is half a megabyte. */
export const maxNumbers = 50_000;
/** More points than a page can show. An hour in steps of 10 s has 360. */
export const maxBuckets = 2_000;
/** Significant digits sent to other hosts. They are sufficient for sums of rates and halve the size. */
const digits = 9;

/** The part of this host, or a text with the reason why there is none. */
export function partOf(result: Result, spec: FoldSpec, host: Labels): Part | string {
  switch (result.kind) {
    case 'incompatible':
      return { kind: 'incompatible', conflict: result.conflict };
    case 'chart':
      return { kind: 'incompatible', conflict: 'CantSumChart' satisfies Conflict };
    case 'tips': {
      const columns: Column[] = [];
      for (const { key, value } of result.tips) {
        if (value.kind === 'State') return { kind: 'incompatible', conflict: 'CantSumStates' satisfies Conflict };
        columns.push({ key, buckets: [value.value === null ? null : mean([value.value])] });
      }
      const spans = result.tips.map(({ span }) => span);
      const span = [
        spans.reduce((newest, [time]) => Math.max(newest, time), 0),
        spans.reduce((oldest, [, time]) => Math.min(oldest, time), Number.MAX_SAFE_INTEGER),
      ] as const;
      const groups = grouped(columns, spec, host);
      return typeof groups === 'string' ? groups : { kind: 'tips', span: spans.length === 0 ? [0, 0] : span, groups };
    }
    case 'series': {
      const newest = result.series.reduce((max, { timestamps }) => Math.max(max, timestamps[0] ?? 0), 0);
      const top = Math.floor(newest / spec.step);
      const columns = result.series.map(
        (series): Column => ({ key: series.key, buckets: bucketsOf(series, spec.step, top) }),
      );
      if (columns.some(({ buckets }) => buckets.length > maxBuckets)) {
        return `more than ${maxBuckets} buckets: make the step longer or the time shorter`;
      }
      const groups = grouped(columns, spec, host);
      return typeof groups === 'string' ? groups : { kind: 'series', newest: top, groups };
    }
    default:
      return result satisfies never;
  }
}

interface Bucket {
  readonly mean: number;
  readonly smallest: number;
  readonly largest: number;
}

interface Column {
  readonly key: Labels;
  /** Newest first. */
  readonly buckets: readonly (Bucket | null)[];
}

function bucketsOf({ timestamps, values }: Series, step: number, top: number): readonly (Bucket | null)[] {
  const lists: number[][] = [];
  for (const [row, time] of timestamps.entries()) {
    const index = top - Math.floor(time / step);
    // Beyond the limit, only the length matters, because the result is refused.
    if (index > maxBuckets) return Array.from({ length: index + 1 }, () => null);
    while (lists.length <= index) lists.push([]);
    const value = values[row] ?? null;
    if (value !== null) lists[index]?.push(Number(value));
  }
  return lists.map(mean);
}

function mean(samples: readonly Exclude<Sample, null>[]): Bucket | null {
  if (samples.length === 0) return null;
  let sum = 0;
  let smallest = Number.POSITIVE_INFINITY;
  let largest = Number.NEGATIVE_INFINITY;
  for (const sample of samples) {
    const value = Number(sample);
    sum += value;
    if (value < smallest) smallest = value;
    if (value > largest) largest = value;
  }
  return { mean: sum / samples.length, smallest, largest };
}

function grouped(columns: readonly Column[], { across, by }: FoldSpec, host: Labels): readonly Group[] | string {
  const groups = new Map<string, { readonly key: Labels; readonly columns: Column[] }>();
  for (const column of columns) {
    const labels: Labels = { ...host, ...column.key, ...(host.host === undefined ? {} : { host: host.host }) };
    const pairs = by.map((label) => [label, ownLabel(labels, label)] as const);
    if (pairs.some(([, value]) => value === undefined)) continue;
    const name = JSON.stringify(pairs);
    const group = groups.get(name) ?? { key: Object.fromEntries(pairs) as Labels, columns: [] };
    groups.set(name, group);
    group.columns.push(column);
  }
  const made = [...groups.values()].map(({ key, columns: members }): Group => {
    const length = members.reduce((longest, { buckets }) => Math.max(longest, buckets.length), 0);
    const rows = Array.from({ length }, (_, row) => members.flatMap(({ buckets }) => buckets[row] ?? []));
    return {
      key,
      values: rows.map((row) => joined(row, across.how)),
      counts: across.how === 'Avg' ? rows.map((row) => row.length) : null,
    };
  });
  const numbers = made.reduce((sum, { values, counts }) => sum + values.length + (counts?.length ?? 0), 0);
  return numbers > maxNumbers
    ? `${made.length} groups with ${numbers} numbers are more than the ${maxNumbers} of one host: group by less, or make the step longer`
    : made;
}

function joined(row: readonly Bucket[], how: Across['how']): number | null {
  if (row.length === 0) return null;
  switch (how) {
    case 'Sum':
    case 'Avg':
    case 'Quantile':
      return rounded(row.reduce((sum, { mean: value }) => sum + value, 0));
    case 'Min':
      return rounded(row.reduce((min, bucket) => Math.min(min, bucket.smallest), Number.POSITIVE_INFINITY));
    case 'Max':
      return rounded(row.reduce((largest, bucket) => Math.max(largest, bucket.largest), Number.NEGATIVE_INFINITY));
    case 'Count':
      return row.length;
    default:
      return how satisfies never;
  }
}

/** JSON has no infinities. */
function rounded(value: number): number | null {
  return Number.isFinite(value) ? Number(value.toPrecision(digits)) : null;
}

export interface Folded {
  readonly dataset: Dataset;
  /** Number of hosts with data in each bucket of the dataset, newest first. */
  readonly hosts: readonly number[];
}

/** Combines the parts of all hosts. */
export function foldParts(parts: readonly Part[], { step, across }: FoldSpec, nowMs: number): Folded {
  const conflict = parts.find((part) => part.kind === 'incompatible');
  if (conflict?.kind === 'incompatible') {
    return { dataset: ['Incompatible', conflict.conflict as Conflict], hosts: [] };
  }
  const series = parts.flatMap((part) => (part.kind === 'series' && part.groups.length > 0 ? [part] : []));
  const tips = parts.flatMap((part) => (part.kind === 'tips' && part.groups.length > 0 ? [part] : []));
  if (series.length > 0 && tips.length > 0) return { dataset: ['Incompatible', 'Dissimilar'], hosts: [] };
  if (tips.length > 0) return foldTips(tips, across);
  if (series.length === 0) return { dataset: ['Empty'], hosts: [] };
  // Ignores buckets in the future, so that a host with a wrong clock cannot displace the others.
  const latest = Math.floor(nowMs / step) + 1;
  const newest = series.reduce((max, part) => Math.max(max, Math.min(part.newest, latest)), 0);
  const rows = Math.min(
    maxBuckets * 2,
    series.reduce((max, part) => Math.max(max, newest - part.newest + longest(part.groups)), 0),
  );
  const timestamps = Array.from({ length: rows }, (_, row) => (newest - row) * step);
  const offsets = series.map((part) => ({ groups: part.groups, offset: newest - part.newest }));
  const hosts = timestamps.map(
    (_, row) =>
      offsets.filter(({ groups, offset }) => groups.some(({ values }) => (values[row - offset] ?? null) !== null))
        .length,
  );
  const all = union(offsets).map(([key, members]): SeriesJson => {
    const values = timestamps.map((_, row) =>
      across.how === 'Count' ? (fold(members, row, across) ?? 0) : fold(members, row, across),
    );
    return [key, [across.how === 'Count' ? 'Integer' : 'Float', values], timestamps];
  });
  const [only] = all;
  return { dataset: all.length === 1 && only !== undefined ? ['SingleSeries', ...only] : ['MultiSeries', all], hosts };
}

function foldTips(parts: readonly Extract<Part, { kind: 'tips' }>[], across: Across): Folded {
  const span = [
    parts.reduce((newest, part) => Math.max(newest, part.span[0]), 0),
    parts.reduce((oldest, part) => Math.min(oldest, part.span[1]), Number.MAX_SAFE_INTEGER),
  ] as const;
  const all = union(parts.map(({ groups }) => ({ groups, offset: 0 }))).map(([key, members]) => {
    const value = fold(members, 0, across);
    return [key, [across.how === 'Count' ? 'Integer' : 'Float', value], span] as const;
  });
  const [only] = all;
  const dataset: Dataset = all.length === 1 && only !== undefined ? ['SingleTip', ...only] : ['MultiTip', all];
  return { dataset, hosts: [parts.length] };
}

function longest(groups: readonly Group[]): number {
  return groups.reduce((max, { values }) => Math.max(max, values.length), 0);
}

interface Member {
  readonly group: Group;
  readonly offset: number;
}

function union(
  parts: readonly { readonly groups: readonly Group[]; readonly offset: number }[],
): readonly (readonly [Labels, readonly Member[]])[] {
  const groups = new Map<string, readonly [Labels, Member[]]>();
  for (const { groups: own, offset } of parts) {
    for (const group of own) {
      const name = JSON.stringify(Object.entries(group.key).sort(([a], [b]) => (a < b ? -1 : 1)));
      const known = groups.get(name);
      if (known === undefined) groups.set(name, [group.key, [{ group, offset }]]);
      else known[1].push({ group, offset });
    }
  }
  return [...groups.values()];
}

function fold(members: readonly Member[], row: number, across: Across): number | null {
  const there = members.flatMap(({ group, offset }) => group.values[row - offset] ?? []);
  if (there.length === 0) return null;
  switch (across.how) {
    case 'Sum':
    case 'Count':
      return rounded(there.reduce((sum, value) => sum + value, 0));
    case 'Min':
      return there.reduce((min, value) => Math.min(min, value));
    case 'Max':
      return there.reduce((largest, value) => Math.max(largest, value));
    case 'Avg': {
      const sum = there.reduce((total, value) => total + value, 0);
      const count = members.reduce((total, { group, offset }) => total + (group.counts?.[row - offset] ?? 0), 0);
      return count === 0 ? null : rounded(sum / count);
    }
    case 'Quantile': {
      const sorted = there.sort((a, b) => a - b);
      const rank = across.q * (sorted.length - 1);
      const below = sorted[Math.floor(rank)] ?? 0;
      const above = sorted[Math.ceil(rank)] ?? 0;
      return rounded(below + (above - below) * (rank - Math.floor(rank)));
    }
    default:
      return across satisfies never;
  }
}

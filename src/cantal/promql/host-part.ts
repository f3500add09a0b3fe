// What one host contributes to PromQL over the cluster: its series with the label `host`, and `up`.
import { BadInput, parse } from '../../base/schema.ts';
import { decodeValues, encodeValues } from '../archive/segment.ts';
import { compileRegex } from '../query/regex.ts';
import type { SeriesSource } from '../query/source.ts';
import type { Matcher } from './ast.ts';
import { type Catalog, fulfilsAll } from './catalog.ts';
import { historyStorage } from './history.ts';
import { itemsOf, type Listed, type Listing } from './listing.ts';
import { type Packed, packedSchema, type SentMatchers, type SentQuestion } from './messages.ts';
import { lastAtOrBefore, type Series, type Storage, stepAt } from './storage.ts';
import { labelValue, nameLabel, type Tags, tagsOf, withLabel } from './tags.ts';

export interface Select {
  readonly matchers: readonly Matcher[];
  readonly fromMs: number;
  readonly toMs: number;
}

/** As JSON, a matcher loses its function `test`. */
export type Question =
  Listing | { readonly kind: 'samples'; readonly selects: readonly Select[]; readonly mostSamples: number };

/** Null: the host does not answer. */
export type Reading = { readonly source: SeriesSource; readonly catalog: Catalog } | null;

/** Returns a Packed for each Select, or the items of a list. Throws Unanswerable. */
export function partOf(question: Question, host: string, reading: Reading, nowMs: number): readonly unknown[] {
  const up = tagsOf([
    [nameLabel, 'up'],
    ['host', host],
  ]);
  const ofHost = <T extends { readonly tags: Tags }>(
    matchers: readonly Matcher[],
    find: (own: readonly Matcher[]) => readonly T[],
  ) => {
    if (!isOfHost(matchers, host)) return [];
    const found = find(matchers.filter(({ label }) => label !== 'host' && label !== 'exported_host'));
    return found
      .map((each) => ({ ...each, tags: withHost(each.tags, host) }))
      .filter(({ tags }) => fulfilsAll(tags, matchers));
  };
  if (question.kind !== 'samples') {
    const upEntry: Listed = { tags: up, type: 'gauge', original: 'whether the host answers' };
    return itemsOf(question, (matchers) => [
      ...(fulfilsAll(up, matchers) ? [upEntry] : []),
      ...ofHost(matchers, (own) => reading?.catalog.find(own) ?? []),
    ]);
  }
  const storage = reading && historyStorage({ ...reading, budget: { samples: question.mostSamples } });
  return question.selects.map(({ matchers, fromMs, toMs }) =>
    pack(
      [
        ...(fulfilsAll(up, matchers) ? [upSeries(up, storage, fromMs, Math.min(toMs, nowMs))] : []),
        ...ofHost(matchers, (own) => storage?.select(own, fromMs, toMs) ?? []),
      ],
      toMs,
    ),
  );
}

export function isOfHost(matchers: readonly Matcher[], host: string): boolean {
  return fulfilsAll(
    tagsOf([['host', host]]),
    matchers.filter(({ label }) => label === 'host'),
  );
}

/** As in Prometheus, a label `host` of the series itself gets a prefix. */
function withHost(tags: Tags, host: string): Tags {
  const own = labelValue(tags, 'host');
  return withLabel(own === '' ? tags : withLabel(tags, 'exported_host', own), 'host', host);
}

const minuteMs = 60_000;
/** A longer time than the archive has. */
const longestUpMs = 32 * 1_440 * minuteMs;

/** 1 while the host has scanned, and 0 between such times. For a host that does not answer, 0 throughout. */
function upSeries(tags: Tags, storage: Storage | null, fromMs: number, toMs: number): Series {
  const stepMs = toMs - fromMs > 360 * minuteMs ? minuteMs : minuteMs / 4;
  const name: Matcher = { label: nameLabel, op: '=', value: 'cantal_uptime' };
  const [scans] =
    storage?.select([name, { label: 'pid', op: '=', value: '' }], fromMs - minuteMs, toMs + minuteMs) ?? [];
  const firstMs = storage === null ? fromMs : (scans?.times[0] ?? Infinity);
  const length = Math.max(0, Math.floor(Math.min(longestUpMs, toMs - Math.max(fromMs, firstMs)) / stepMs) + 1);
  const times = Float64Array.from({ length }, (_, at) => toMs - (length - 1 - at) * stepMs);
  const values = times.map((ms) => {
    if (scans === undefined) return 0;
    return Number(ms - (scans.times[lastAtOrBefore(scans.times, ms)] ?? 0) <= Math.max(minuteMs, stepAt(scans, ms)));
  });
  return { tags, times, values, ends: null };
}

function pack(all: readonly Series[], toMs: number): Packed {
  const places = new Map<Float64Array, number>();
  const times: string[] = [];
  const series = all.flatMap((each) => {
    const length = lastAtOrBefore(each.times, toMs) + 1;
    if (length === 0) return [];
    if (!places.has(each.times)) places.set(each.times, times.push(encodeValues(each.times.subarray(0, length))) - 1);
    const values = encodeValues(each.values.subarray(0, length));
    return [
      {
        pairs: each.tags.pairs,
        times: places.get(each.times) ?? 0,
        values,
        ends: [...(each.ends ?? [])],
        tiers: each.tiers ?? [],
      },
    ];
  });
  return { times, series };
}

/** Throws if it is not what partOf() returns. */
export function unpack(part: unknown): readonly Series[] {
  const packed = parse(packedSchema, part);
  const allTimes = packed.times.map((text) => Float64Array.from(decodeValues(text)));
  return packed.series.map(({ pairs, times, values, ends, tiers }) => ({
    tags: tagsOf(pairs),
    times: allTimes[times] ?? new Float64Array(),
    values: Float64Array.from(decodeValues(values)),
    ends: ends.length === 0 ? null : Float64Array.from(ends),
    tiers,
  }));
}

/** Compiles the patterns in the question of another agent. Throws `BadInput`. */
export function questionOf(question: SentQuestion): Question {
  const revived = (matchers: SentMatchers) =>
    matchers.map(({ label, op, value }): Matcher => {
      if (op === '=' || op === '!=') return { label, op, value };
      const regex = compileRegex(`^(?s:${value})$`);
      if (regex.kind === 'bad') throw new BadInput(regex.reason);
      return { label, op, value, test: regex.test };
    });
  if (question.kind !== 'samples') return { ...question, selectors: question.selectors.map(revived) };
  return { ...question, selects: question.selects.map((each) => ({ ...each, matchers: revived(each.matchers) })) };
}

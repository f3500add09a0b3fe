import { groupBy } from '../../base/group-by.ts';
import type { Selection } from '../archive/reader.ts';
import type { SeriesName } from '../archive/series.ts';
import { familyOf } from '../openmetrics/name.ts';
import { nameAll, sampleName } from '../openmetrics/named.ts';
import type { LabelIndex } from '../query/label-index.ts';
import type { NumberKind } from '../query/sample.ts';
import type { SeriesSource } from '../query/source.ts';
import { isScraped, promqlNameOf, scrapedGroups, scrapedPrefix } from '../scraped.ts';
import type { Matcher } from './ast.ts';
import { labelValue, noTags, type Tags, tagsOf } from './tags.ts';

/**
 * All numeric series under the names of /metrics, including those of single processes. States have no history and are
 * not included.
 */
export interface Catalog {
  readonly all: readonly Entry[];
  find(matchers: readonly Matcher[]): readonly Entry[];
}

export interface Entry {
  readonly id: number;
  readonly tags: Tags;
  readonly type: 'counter' | 'gauge';
  /** Original name: `cpu.user`. */
  readonly original: string;
}

/** Rebuilt only after series were added or removed. */
export function catalogs(): (source: SeriesSource) => Catalog {
  let last: { readonly index: LabelIndex; readonly revision: number; readonly catalog: Catalog } | null = null;
  let stems: Stems = { ofMetric: new Map(), metrics: new Map() };
  return (source) => {
    const { index } = source;
    const revision = index.revision();
    if (last?.index !== index || last.revision !== revision) {
      stems = stemsOf([...index.values('metric')], stems);
      last = { index, revision, catalog: catalogOf(source, stems) };
    }
    return last.catalog;
  };
}

interface Stems {
  readonly ofMetric: ReadonlyMap<string, string>;
  /** The metrics of each stem. */
  readonly metrics: ReadonlyMap<string, readonly string[]>;
}

/** Usually returns `before`, because new processes add series but no names. */
function stemsOf(metrics: readonly string[], before: Stems): Stems {
  const known = before.ofMetric;
  if (metrics.length === known.size && metrics.every((metric) => known.has(metric))) return before;
  const ofMetric = new Map(metrics.map((metric) => [metric, known.get(metric) ?? stemOf(namesOf(metric)[0])]));
  return { ofMetric, metrics: groupBy(metrics, (metric) => ofMetric.get(metric) ?? '') };
}

/** The names that series of a metric have unless there is a conflict: as a level, and as a counter. */
function namesOf(metric: string): readonly [string, ...string[]] {
  const own = [familyOf({ metric }, false).name, sampleName(familyOf({ metric }, true).name, 'counter')] as const;
  return metric.startsWith(scrapedPrefix) ? [promqlNameOf(metric), ...own] : own;
}

/** What the matchers select in the archive. */
export function selectionOf(matchers: readonly Matcher[]): Selection {
  const ofName = matchers.filter(({ label }) => label === '__name__');
  const isNamed = (name: string) => ofName.every((matcher) => passes(tagsOf([['__name__', name]]), matcher));
  const app = matchers.find(({ label, op }) => label === 'app' && op === '=');
  return {
    mayAccept: (metric) => namesOf(metric).some(isNamed),
    app: app?.op === '=' && app.value !== '' ? app.value : undefined,
    accepts: (series) => fulfilsAll(tagsAlone(series), matchers),
  };
}

/** The tags of a series that is no longer in memory. */
export function tagsAlone(series: SeriesName): Tags {
  return named([{ ...series, id: 0 }])[0]?.tags ?? noTags;
}

/** Series keep their labels object, so their tags are computed once. */
const tagsKnown = new WeakMap<object, Tags>();

function entriesOf(source: SeriesSource, ids: readonly number[]): readonly Entry[] {
  const series = ids.flatMap((id) => {
    const kind: NumberKind | undefined = source.kind(id);
    const labels = source.index.labels(id);
    return kind === undefined || labels === undefined ? [] : [{ id, kind, labels }];
  });
  return named(series);
}

function named(series: readonly (SeriesName & { readonly id: number })[]): readonly Entry[] {
  const scraped = series.filter(({ labels }) => isScraped(labels)).map(scrapedEntry);
  const others = nameAll(series.filter(({ labels }) => !isScraped(labels))).map(
    ({ of, family, original, type, pairs }): Entry => {
      const known = tagsKnown.get(pairs);
      const name = sampleName(family, type);
      const fits = known !== undefined && labelValue(known, '__name__') === name;
      const tags = fits
        ? known
        : tagsOf([...(original.endsWith('.bucket') ? withBound(pairs) : pairs), ['__name__', name]]);
      tagsKnown.set(pairs, tags);
      return { id: of.id, tags, type, original };
    },
  );
  return [...others, ...scraped];
}

/** /metrics renames the label `le`, because it has no histograms. histogram_quantile() needs it. */
function withBound(pairs: Tags['pairs']): Tags['pairs'] {
  return pairs.map(([label, value]) => [label === 'label_le' ? 'le' : label, value]);
}

function scrapedEntry({ id, labels }: SeriesName & { readonly id: number }): Entry {
  const { metric = '', group, ...own } = labels;
  const tags = tagsKnown.get(labels) ?? tagsOf([...Object.entries(own), ['__name__', promqlNameOf(metric)]]);
  tagsKnown.set(labels, tags);
  return { id, tags, type: group === scrapedGroups.counter ? 'counter' : 'gauge', original: metric };
}

/**
 * Names only the series that a selector can match. Alert rules read a few series every few seconds, and processes
 * change the index about as often.
 */
function catalogOf(source: SeriesSource, stems: Stems): Catalog {
  const { index } = source;
  const byStem = new Map<string, readonly Entry[]>();
  let entries: readonly Entry[] | null = null;
  const all = (): readonly Entry[] => {
    entries ??= entriesOf(source, index.ids());
    return entries;
  };
  const withStem = (stem: string): readonly Entry[] => {
    if (stemsWithoutMetric.includes(stem)) return all();
    const metrics = stems.metrics.get(stem);
    if (metrics === undefined) return [];
    const found =
      byStem.get(stem) ??
      entriesOf(
        source,
        metrics.flatMap((metric) => index.withLabel('metric', metric)).sort((a, b) => a - b),
      );
    byStem.set(stem, found);
    return found;
  };
  return {
    get all() {
      return all();
    },
    find(matchers) {
      const name = matchers.find(({ label, op }) => label === '__name__' && op === '=');
      const candidates = name?.op === '=' ? withStem(stemOf(name.value)) : all();
      return candidates.filter(({ tags }) => fulfilsAll(tags, matchers));
    },
  };
}

/** A name without the suffixes that depend on its type. Only names with the same stem can conflict. */
function stemOf(name: string): string {
  const words = name.split('_');
  return words.slice(0, words.findLastIndex((word) => !['total', 'value', 'gauge'].includes(word)) + 1).join('_');
}

const stemsWithoutMetric = [familyOf({}, false).name, familyOf({ state: '' }, false).name];

export function fulfilsAll(tags: Tags, matchers: readonly Matcher[]): boolean {
  return matchers.every((matcher) => passes(tags, matcher));
}

function passes(tags: Tags, matcher: Matcher): boolean {
  const value = labelValue(tags, matcher.label);
  switch (matcher.op) {
    case '=':
      return value === matcher.value;
    case '!=':
      return value !== matcher.value;
    case '=~':
      return matcher.test(value);
    case '!~':
      return !matcher.test(value);
    default:
      return matcher satisfies never;
  }
}

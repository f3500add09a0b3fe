import { groupBy } from '../../base/group-by.ts';
import { familyOf } from '../openmetrics/name.ts';
import { nameAll, sampleName } from '../openmetrics/named.ts';
import type { LabelIndex } from '../query/label-index.ts';
import type { NumberKind } from '../query/sample.ts';
import type { SeriesSource } from '../query/source.ts';
import type { Matcher } from './ast.ts';
import { labelValue, type Tags, tagsOf } from './tags.ts';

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
  const ofMetric = new Map(
    metrics.map((metric) => [metric, known.get(metric) ?? stemOf(familyOf({ metric }, false).name)]),
  );
  return { ofMetric, metrics: groupBy(metrics, (metric) => ofMetric.get(metric) ?? '') };
}

/** Series keep their labels object, so their tags are computed once. */
const tagsKnown = new WeakMap<object, Tags>();

function entriesOf(source: SeriesSource, ids: readonly number[]): readonly Entry[] {
  const series = ids.flatMap((id) => {
    const kind: NumberKind | undefined = source.kind(id);
    const labels = source.index.labels(id);
    return kind === undefined || labels === undefined ? [] : [{ id, kind, labels }];
  });
  return nameAll(series).map(({ of, family, original, type, pairs }): Entry => {
    const known = tagsKnown.get(pairs);
    const name = sampleName(family, type);
    const fits = known !== undefined && labelValue(known, '__name__') === name;
    const tags = fits ? known : tagsOf([...pairs, ['__name__', name]]);
    tagsKnown.set(pairs, tags);
    return { id: of.id, tags, type, original };
  });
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
      const named = matchers.find(({ label, op }) => label === '__name__' && op === '=');
      const candidates = named?.op === '=' ? withStem(stemOf(named.value)) : all();
      return candidates.filter(({ tags }) => matchers.every((matcher) => passes(tags, matcher)));
    },
  };
}

/** A name without the suffixes that depend on its type. Only names with the same stem can conflict. */
function stemOf(name: string): string {
  const words = name.split('_');
  return words.slice(0, words.findLastIndex((word) => !['total', 'value', 'gauge'].includes(word)) + 1).join('_');
}

const stemsWithoutMetric = [familyOf({}, false).name, familyOf({ state: '' }, false).name];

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

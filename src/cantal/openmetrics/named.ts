import type { Labels } from '../query/dataset.ts';
import type { NumberKind } from '../query/sample.ts';
import { type Family, familyOf, labelsOf } from './name.ts';

export interface NamedSeries<T> {
  readonly of: T;
  /** Name of the family: `cantal_cpu_user`. */
  readonly family: string;
  /** Original name: `cpu.user`. */
  readonly original: string;
  readonly type: 'counter' | 'gauge';
  /** The labels except the name. */
  readonly pairs: readonly (readonly [label: string, value: string])[];
}

/** The name of a sample. Counters have the suffix `_total`. */
export function sampleName(family: string, type: NamedSeries<unknown>['type']): string {
  return type === 'counter' ? `${family}_total` : family;
}

interface Known {
  readonly counts: boolean;
  readonly family: Family;
  readonly pairs: NamedSeries<unknown>['pairs'];
}

/** A series keeps its labels object for its whole life, and translating the names is the most expensive part. */
const known = new WeakMap<Labels, Known>();

function nameOf(labels: Labels, counts: boolean): Known {
  const before = known.get(labels);
  if (before?.counts === counts) return before;
  const made = { counts, family: familyOf(labels, counts), pairs: labelsOf(labels) };
  known.set(labels, made);
  return made;
}

/**
 * Resolves conflicts between the names of all series. A family has one type, so a gauge with the name of a counter gets
 * a suffix. If several names become equal in Prometheus' spelling, all but the alphabetically first keep theirs in the
 * label `original`.
 */
export function nameAll<T extends { readonly labels: Labels; readonly kind: NumberKind | 'State' }>(
  all: readonly T[],
): readonly NamedSeries<T>[] {
  const counters = new Set<string>();
  const plain = all.map((of) => {
    const counts = of.kind === 'Counter';
    const { family, pairs } = nameOf(of.labels, counts);
    if (counts) counters.add(family.name);
    return { of, counts, family, pairs };
  });
  const first = new Map<string, string>();
  const named = plain.map(({ of, counts, family: { name, original }, pairs }) => {
    const family = !counts && counters.has(name) ? `${name}_gauge` : name;
    const before = first.get(family);
    if (before === undefined || original < before) first.set(family, original);
    return { of, family, original, type: counts ? ('counter' as const) : ('gauge' as const), pairs };
  });
  return named.map((each) =>
    each.original === first.get(each.family) ? each : { ...each, pairs: withOriginal(each.pairs, each.original) },
  );
}

function withOriginal(pairs: NamedSeries<unknown>['pairs'], original: string): NamedSeries<unknown>['pairs'] {
  // If the application has set a label `original`, ours gets another name.
  const free = pairs.some(([label]) => label === 'original') ? 'original_name' : 'original';
  return [...pairs, [free, original] as const];
}

import { type Call, type Expr, isCalendar, isElementwise, type Matcher, type RangeExpr, typeOf } from './ast.ts';
import { bucketFraction, bucketQuantile, histogramsOf } from './classic-histogram.ts';
import { elementwise, partOfTime, roundedTo } from './elementwise.ts';
import type { AtTime, Evaluation, Operands, VectorAt } from './evaluation.ts';
import { checkShare, goText } from './evaluation.ts';
import { labelJoin, labelReplace, sortedByLabels } from './label-functions.ts';
import type { Notes } from './notes.ts';
import { overTime } from './over-time.ts';
import { type Part, ranges, selected } from './select.ts';
import { labelValue, nameLabel, noTags, type Tags, tagsOf, unnamed, withLabel } from './tags.ts';
import { checkDistinct, type Vector } from './vector.ts';

/** These functions have no value for a single sample. */
const ofTwoSamples: ReadonlySet<string> = new Set([
  'rate',
  'irate',
  'increase',
  'delta',
  'idelta',
  'deriv',
  'predict_linear',
]);

export function call(evaluation: Evaluation, expr: Call, inner: Operands): AtTime {
  const { vector, scalar, mapped } = inner;
  const { name, args, places } = expr;
  const [first, second, third] = args;
  const giving = (at: VectorAt): AtTime => ({ kind: 'vector', at });
  const relabelled = (change: (tags: Tags) => Tags): AtTime => {
    const of = vector(first);
    return giving((ms) => {
      const changed = of(ms).map(({ tags, value }) => ({ tags: change(tags), value }));
      checkDistinct(changed);
      return changed;
    });
  };
  if (name.startsWith('sort') && inner.fromMs < inner.toMs)
    evaluation.notes.warn(
      `${name}() has no effect in a range query, whose result is ordered by labels`,
      places[0] ?? '',
    );
  if (isElementwise(name)) return mapped(first, () => elementwise[name]);
  if (isCalendar(name)) {
    if (first !== undefined) return mapped(first, () => (value) => partOfTime(name, value));
    return giving((ms) => [{ tags: noTags, value: partOfTime(name, ms / 1000) }]);
  }
  switch (name) {
    case 'time':
      return { kind: 'scalar', at: (ms) => ms / 1000 };
    case 'pi':
      return { kind: 'scalar', at: () => Math.PI };
    case 'start':
    case 'end':
    case 'step':
    case 'range':
      throw new Error(`stellwerk: ${name}() is a number since it was read`);
    case 'scalar': {
      const of = vector(first);
      return { kind: 'scalar', at: (ms) => only(of(ms)) };
    }
    case 'vector': {
      const of = scalar(first);
      return giving((ms) => [{ tags: noTags, value: of(ms) }]);
    }
    case 'round': {
      const nearest = second === undefined ? () => 1 : scalar(second);
      return mapped(first, (ms) => {
        const step = nearest(ms);
        return (value) => roundedTo(value, step);
      });
    }
    case 'clamp': {
      const [of, low, high] = [mapped(first, () => (value) => value), scalar(second), scalar(third)];
      return giving((ms) => {
        const [min, max] = [low(ms), high(ms)];
        if (max < min || of.kind !== 'vector') return [];
        return of.at(ms).map(({ tags, value }) => ({ tags, value: Math.max(min, Math.min(max, value)) }));
      });
    }
    case 'clamp_min': {
      const low = scalar(second);
      return mapped(first, (ms) => {
        const min = low(ms);
        return (value) => Math.max(min, value);
      });
    }
    case 'clamp_max': {
      const high = scalar(second);
      return mapped(first, (ms) => {
        const max = high(ms);
        return (value) => Math.min(max, value);
      });
    }
    case 'timestamp': {
      if (first?.kind !== 'selector') return mapped(first, (ms) => () => ms / 1000);
      const at = selected(evaluation, first, inner.fromMs, inner.toMs);
      return giving((ms) =>
        at(ms).map(({ series, index }) => ({ tags: unnamed(series.tags), value: (series.times[index] ?? 0) / 1000 })),
      );
    }
    case 'absent': {
      const tags = tagsOfAbsent(first?.kind === 'selector' ? first.matchers : []);
      const of = vector(first);
      return giving((ms) => (of(ms).length === 0 ? [{ tags, value: 1 }] : []));
    }
    case 'absent_over_time': {
      const of = rangeOf(first);
      const tags = tagsOfAbsent(of.kind === 'range' ? of.selector.matchers : []);
      const found = ranges(evaluation, of, inner.fromMs, inner.toMs);
      return giving((ms) => (found.at(ms, () => [true], 1).length === 0 ? [{ tags, value: 1 }] : []));
    }
    case 'sort':
    case 'sort_desc': {
      const of = vector(first);
      const sign = name === 'sort' ? 1 : -1;
      // NaN comes last.
      const order = (a: number, b: number) =>
        Number.isNaN(a) ? (Number.isNaN(b) ? 0 : 1) : Number.isNaN(b) ? -1 : a === b ? 0 : sign * (a - b);
      return giving((ms) => of(ms).toSorted((a, b) => order(a.value, b.value)));
    }
    case 'sort_by_label':
    case 'sort_by_label_desc': {
      const of = vector(first);
      const labels = args.slice(1).map(textOf);
      return giving((ms) => sortedByLabels(of(ms), labels, name === 'sort_by_label' ? 1 : -1));
    }
    case 'label_replace':
      return relabelled(labelReplace(args.slice(1).map(textOf)));
    case 'label_join':
      return relabelled(labelJoin(args.slice(1).map(textOf)));
    case 'histogram_quantile': {
      const [q, of] = [scalar(first), vector(second)];
      const [here = '', there = ''] = places;
      return giving((ms) => {
        const share = q(ms);
        checkShare(evaluation.notes, share, here);
        const found = histogramsOf(of(ms), evaluation.notes, there);
        return found.map((each) => ({ tags: each.tags, value: bucketQuantile(share, each, evaluation.notes, there) }));
      });
    }
    case 'histogram_quantiles': {
      const of = vector(first);
      const label = textOf(second);
      const shares = args.slice(2).map((each) => scalar(each));
      return giving((ms) => {
        const found = histogramsOf(of(ms), evaluation.notes, places[0] ?? '');
        return shares.flatMap((share, index) => {
          const q = share(ms);
          checkShare(evaluation.notes, q, places[index + 2] ?? '');
          return found.map((each) => ({
            tags: withLabel(each.tags, label, Number.isInteger(q) ? `${q}.0` : goText(q)),
            value: bucketQuantile(q, each, evaluation.notes, places[0] ?? ''),
          }));
        });
      });
    }
    case 'histogram_fraction': {
      const [from, to, of] = [scalar(first), scalar(second), vector(third)];
      return giving((ms) => {
        const found = histogramsOf(of(ms), evaluation.notes, places[2] ?? '');
        return found.map((each) => ({ tags: each.tags, value: bucketFraction(from(ms), to(ms), each) }));
      });
    }
    default:
      return giving(overRange(evaluation, { ...expr, name }, inner));
  }
}

function overRange(
  evaluation: Evaluation,
  { name, args, places }: Omit<Call, 'name'> & { readonly name: Parameters<typeof overTime>[0] },
  { scalar, fromMs, toMs }: Operands,
): VectorAt {
  const rangeIndex = args.findIndex((each) => typeOf(each) === 'range');
  const range = rangeOf(args[rangeIndex]);
  const found = ranges(evaluation, range, fromMs, toMs);
  const numbers = args.filter((each) => typeOf(each) === 'scalar').map((each) => scalar(each));
  // These values still belong to the series. A value computed from several samples does not.
  const keepsName = name === 'last_over_time' || name === 'first_over_time';
  const counts = name === 'rate' || name === 'increase';
  return (ms) => {
    const given = numbers.map((number) => number(ms));
    if (name === 'quantile_over_time') checkShare(evaluation.notes, given[0], places[0] ?? '');
    const endMs = found.endOf(ms);
    const resultOf = ({ series, from, to, rangeMs }: Part): Vector => {
      const { times, values } = series;
      const value = overTime(name, { endMs, rangeMs, nowMs: ms, numbers: given, times, values, from, to });
      if (value === null) return [];
      if (counts) checkCounter(evaluation.notes, series.tags, places[rangeIndex] ?? '');
      const share = name === 'increase' || name === 'delta' ? range.ms / rangeMs : 1;
      return [{ tags: keepsName ? series.tags : unnamed(series.tags), value: value * share }];
    };
    return found.at(ms, resultOf, ofTwoSamples.has(name) ? 2 : 1);
  };
}

function checkCounter(notes: Notes, tags: Tags, place: string): void {
  const name = labelValue(tags, nameLabel);
  if (name === '' || /_(?:total|sum|count|bucket)$/.test(name)) return;
  notes.inform(
    `metric might not be a counter, name does not end in _total/_sum/_count/_bucket: ${JSON.stringify(name)}`,
    place,
  );
}

function rangeOf(expr: Expr | undefined): RangeExpr {
  if (expr?.kind !== 'range' && expr?.kind !== 'subquery') throw new Error('stellwerk: a range was expected');
  return expr;
}

function textOf(expr: Expr | undefined): string {
  if (expr?.kind !== 'string') throw new Error('stellwerk: a text was expected');
  return expr.value;
}

/** The labels that a selector fixes to one value. */
function tagsOfAbsent(matchers: readonly Matcher[]): Tags {
  const seen = new Map<string, string>();
  for (const matcher of matchers) {
    if (matcher.label === nameLabel) continue;
    seen.set(matcher.label, matcher.op === '=' && !seen.has(matcher.label) ? matcher.value : '');
  }
  return tagsOf([...seen]);
}

function only(vector: Vector): number {
  return vector.length === 1 ? (vector[0]?.value ?? Number.NaN) : Number.NaN;
}

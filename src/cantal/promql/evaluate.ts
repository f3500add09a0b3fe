import { aggregate } from './aggregate.ts';
import {
  type Aggregate,
  type Binary,
  type Call,
  type Expr,
  isCalendar,
  isElementwise,
  type Matcher,
  type RangeExpr,
  type Selector,
  type Shift,
  typeOf,
} from './ast.ts';
import { bucketFraction, bucketQuantile, histogramsOf } from './classic-histogram.ts';
import { elementwise, partOfTime, roundedTo } from './elementwise.ts';
import { labelJoin, labelReplace, sortedByLabels } from './label-functions.ts';
import type { Notes } from './notes.ts';
import { overTime } from './over-time.ts';
import { type Series, type Storage, searcher, stepAt } from './storage.ts';
import { labelValue, nameLabel, narrowed, noTags, remembered, type Tags, tagsOf, unnamed, withLabel } from './tags.ts';
import { calculate, checkDistinct, ofVectors, tagRules, Unanswerable, type Vector, withNumber } from './vector.ts';

/** As in Prometheus, a series without a newer sample than this has no value. */
const lookBackMs = 5 * 60_000;
/** Limit of samples read, counted for each window of each step. 40 million take about 200 ms. */
const maxWork = 40_000_000;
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

/** The value at each step, as a function of the time in ms. */
export type AtTime =
  | { readonly kind: 'scalar'; at(ms: number): number }
  | { readonly kind: 'vector'; at(ms: number): Vector };

type MapSeries = <Result>(use: (series: Series) => Result) => Result[];
type VectorAt = (ms: number) => Vector;

/** A part of a series, as the samples of a range. */
export interface Part {
  readonly series: Series;
  /** Index of the first sample, and the index after the last. */
  readonly from: number;
  readonly to: number;
  /** Longer than the expression asks for if the step of the archive demands it. */
  readonly rangeMs: number;
}

interface Ranges {
  /** The end of the range that belongs to a time of the evaluation. */
  endOf(ms: number): number;
  /** Calls `use` for each series with samples in that range, and joins the results. A range in the archive has at least `steps` steps. */
  at<Result>(ms: number, use: (part: Part) => readonly Result[], steps?: number): Result[];
}

/**
 * Reads all data that the expression needs between two times. Returns a function that evaluates it at any time in
 * between. Throws Unanswerable, as does that function.
 */
export function prepare(expr: Expr, storage: Storage, notes: Notes, fromMs: number, toMs: number): AtTime {
  return evaluator(storage, notes).build(expr, fromMs, toMs);
}

/** The samples of a range, as an instant query returns them. */
export function samplesOf(expr: RangeExpr, storage: Storage, notes: Notes, ms: number): readonly Part[] {
  return evaluator(storage, notes)
    .ranges(expr, ms, ms, true)
    .at(ms, (part) => [part]);
}

function evaluator(storage: Storage, notes: Notes) {
  let workLeft = maxWork;
  const spend = (amount: number): void => {
    workLeft -= amount;
    if (workLeft < 0)
      throw new Unanswerable('the query is too expensive: use fewer steps, shorter ranges or fewer series');
  };

  /** The value of each series at a time, with the index of its sample. */
  const selected = (selector: Selector, fromMs: number, toMs: number) => {
    const { matchers } = selector;
    const all = storage.select(matchers, shiftedTime(selector, fromMs) - lookBackMs, shiftedTime(selector, toMs));
    const indexAt = searcher();
    const endAt = searcher();
    return (ms: number): readonly { readonly series: Series; readonly index: number }[] => {
      const wanted = shiftedTime(selector, ms);
      spend(all.length);
      return all.flatMap((series) => {
        const index = indexAt(series.times, wanted);
        const time = series.times[index];
        if (time === undefined || wanted - time >= Math.max(lookBackMs, stepAt(series, time))) return [];
        const hasEnded = series.ends !== null && (series.ends[endAt(series.ends, wanted)] ?? time) > time;
        return hasEnded ? [] : [{ series, index }];
      });
    };
  };

  const vectorOf = (selector: Selector, fromMs: number, toMs: number): VectorAt => {
    const at = selected(selector, fromMs, toMs);
    return (ms) => at(ms).map(({ series, index }) => ({ tags: series.tags, value: series.values[index] ?? 0 }));
  };

  /** `isKept`: the caller uses parts after `use` has returned. */
  const ranges = (expr: RangeExpr, fromMs: number, toMs: number, isKept = false): Ranges => {
    const shift: Shift = expr.kind === 'range' ? expr.selector : expr;
    const [first, last] = [shiftedTime(shift, fromMs), shiftedTime(shift, toMs)];
    const map = mapperOf(expr, first - expr.ms, last, fromMs === toMs && !isKept);
    const startAt = searcher();
    const endAt = searcher();
    return {
      endOf: (ms) => shiftedTime(shift, ms),
      at(ms, use, steps = 0) {
        const end = shiftedTime(shift, ms);
        return map((series) => {
          const rangeMs = Math.max(expr.ms, steps * stepAt(series, end));
          const from = startAt(series.times, end - rangeMs) + 1;
          const to = endAt(series.times, end) + 1;
          spend(1 + to - from);
          return to > from ? use({ series, from, to, rangeMs }) : [];
        }).flat();
      },
    };
  };

  /** Series that are read only once are not kept in memory. */
  const mapperOf = (expr: RangeExpr, afterMs: number, toMs: number, isReadOnce: boolean): MapSeries => {
    const { map } = storage;
    if (expr.kind === 'range' && isReadOnce && map !== undefined)
      return (use) => map(expr.selector.matchers, afterMs, toMs, use);
    const all =
      expr.kind === 'range' ? storage.select(expr.selector.matchers, afterMs, toMs) : subquery(expr, afterMs, toMs);
    return (use) => all.map(use);
  };

  /** Evaluates the inner expression once at each of its steps. These are multiples of the step. */
  const subquery = (
    { of, stepMs }: Extract<RangeExpr, { readonly kind: 'subquery' }>,
    afterMs: number,
    toMs: number,
  ): readonly Series[] => {
    let firstMs = stepMs * Math.trunc(afterMs / stepMs);
    if (firstMs <= afterMs) firstMs += stepMs;
    if (firstMs > toMs) return [];
    const inner = build(of, firstMs, toMs);
    const lines = new Map<string, { tags: Tags; readonly times: number[]; readonly values: number[] }>();
    for (let ms = firstMs; ms <= toMs; ms += stepMs) {
      const vector = inner.kind === 'scalar' ? [{ tags: noTags, value: inner.at(ms) }] : inner.at(ms);
      spend(vector.length + 1);
      checkDistinct(vector);
      for (const { tags, value } of vector) {
        const known = lines.get(tags.id);
        if (known === undefined) lines.set(tags.id, { tags, times: [ms], values: [value] });
        else {
          known.times.push(ms);
          known.values.push(value);
        }
      }
    }
    return Array.from(lines.values(), ({ tags, times, values }) => ({
      tags,
      times: Float64Array.from(times),
      values: Float64Array.from(values),
      ends: null,
    }));
  };

  const build = (expr: Expr, fromMs: number, toMs: number): AtTime => {
    const vector = (of: Expr | undefined): VectorAt => {
      const made = of === undefined ? null : build(of, fromMs, toMs);
      if (made?.kind !== 'vector') throw new Error('stellwerk: a vector was expected');
      return made.at;
    };
    const scalar = (of: Expr | undefined): ((ms: number) => number) => {
      const made = of === undefined ? null : build(of, fromMs, toMs);
      if (made?.kind !== 'scalar') throw new Error('stellwerk: a number was expected');
      return made.at;
    };
    const mapped = (of: Expr | undefined, make: (ms: number) => (value: number) => number): AtTime => {
      const inner = vector(of);
      return {
        kind: 'vector',
        at(ms) {
          const change = make(ms);
          return inner(ms).map(({ tags, value }) => ({ tags: unnamed(tags), value: change(value) }));
        },
      };
    };

    switch (expr.kind) {
      case 'number':
        return { kind: 'scalar', at: () => expr.value };
      case 'string':
        throw new Unanswerable('a text has no value over time');
      case 'selector':
        return { kind: 'vector', at: vectorOf(expr, fromMs, toMs) };
      case 'range':
      case 'subquery':
        throw new Unanswerable('a range vector has no value at a time: put a function around it, as rate(x[5m])');
      case 'negate': {
        if (typeOf(expr.of) === 'vector') return mapped(expr.of, () => (value) => -value);
        const inner = scalar(expr.of);
        return { kind: 'scalar', at: (ms) => -inner(ms) };
      }
      case 'aggregate':
        return { kind: 'vector', at: aggregated(expr, vector(expr.of), scalar) };
      case 'binary':
        return binary(expr, build(expr.left, fromMs, toMs), build(expr.right, fromMs, toMs));
      case 'call':
        return call(expr, { vector, scalar, mapped, fromMs, toMs });
      default:
        return expr satisfies never;
    }
  };

  const aggregated = (
    { op, parameter, grouping: { by, labels }, place }: Aggregate,
    inner: VectorAt,
    scalar: (of: Expr) => (ms: number) => number,
  ): VectorAt => {
    const group = remembered((tags) => narrowed(tags, by, labels));
    if (parameter?.kind === 'string') return (ms) => aggregate(op, inner(ms), parameter.value, group);
    const number = parameter === null ? null : scalar(parameter);
    return (ms) => {
      const value = number?.(ms) ?? null;
      if (op === 'quantile') checkShare(value, place);
      return aggregate(op, inner(ms), value, group);
    };
  };

  const checkShare = (q: number | null | undefined, place: string): void => {
    if (q !== null && q !== undefined && !(q >= 0 && q <= 1)) {
      notes.warn(`quantile value should be between 0 and 1, got ${goText(q)}`, place);
    }
  };

  const binary = (expr: Binary, left: AtTime, right: AtTime): AtTime => {
    if (left.kind === 'scalar' && right.kind === 'scalar') {
      return { kind: 'scalar', at: (ms) => calculate(expr.op, left.at(ms), right.at(ms)) };
    }
    const rules = tagRules(expr, left.kind !== right.kind);
    if (left.kind === 'scalar' && right.kind === 'vector') {
      return { kind: 'vector', at: (ms) => withNumber(expr, right.at(ms), left.at(ms), true, rules) };
    }
    if (left.kind === 'vector' && right.kind === 'scalar') {
      return { kind: 'vector', at: (ms) => withNumber(expr, left.at(ms), right.at(ms), false, rules) };
    }
    if (left.kind === 'vector' && right.kind === 'vector') {
      return { kind: 'vector', at: (ms) => ofVectors(expr, left.at(ms), right.at(ms), rules) };
    }
    throw new Error('stellwerk: two sides of no known kind');
  };

  interface Inner {
    readonly vector: (of: Expr | undefined) => VectorAt;
    readonly scalar: (of: Expr | undefined) => (ms: number) => number;
    readonly mapped: (of: Expr | undefined, make: (ms: number) => (value: number) => number) => AtTime;
    readonly fromMs: number;
    readonly toMs: number;
  }

  const call = (expr: Call, inner: Inner): AtTime => {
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
      notes.warn(`${name}() has no effect in a range query, whose result is ordered by labels`, places[0] ?? '');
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
        const at = selected(first, inner.fromMs, inner.toMs);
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
        const found = ranges(of, inner.fromMs, inner.toMs);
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
          checkShare(share, here);
          const found = histogramsOf(of(ms), notes, there);
          return found.map((each) => ({ tags: each.tags, value: bucketQuantile(share, each, notes, there) }));
        });
      }
      case 'histogram_quantiles': {
        const of = vector(first);
        const label = textOf(second);
        const shares = args.slice(2).map((each) => scalar(each));
        return giving((ms) => {
          const found = histogramsOf(of(ms), notes, places[0] ?? '');
          return shares.flatMap((share, index) => {
            const q = share(ms);
            checkShare(q, places[index + 2] ?? '');
            return found.map((each) => ({
              tags: withLabel(each.tags, label, Number.isInteger(q) ? `${q}.0` : goText(q)),
              value: bucketQuantile(q, each, notes, places[0] ?? ''),
            }));
          });
        });
      }
      case 'histogram_fraction': {
        const [from, to, of] = [scalar(first), scalar(second), vector(third)];
        return giving((ms) => {
          const found = histogramsOf(of(ms), notes, places[2] ?? '');
          return found.map((each) => ({ tags: each.tags, value: bucketFraction(from(ms), to(ms), each) }));
        });
      }
      default:
        return giving(overRange({ ...expr, name }, inner));
    }
  };

  const overRange = (
    { name, args, places }: Omit<Call, 'name'> & { readonly name: Parameters<typeof overTime>[0] },
    { scalar, fromMs, toMs }: Inner,
  ): VectorAt => {
    const rangeIndex = args.findIndex((each) => typeOf(each) === 'range');
    const range = rangeOf(args[rangeIndex]);
    const found = ranges(range, fromMs, toMs);
    const numbers = args.filter((each) => typeOf(each) === 'scalar').map((each) => scalar(each));
    // These values still belong to the series. A value computed from several samples does not.
    const keepsName = name === 'last_over_time' || name === 'first_over_time';
    const counts = name === 'rate' || name === 'increase';
    return (ms) => {
      const given = numbers.map((number) => number(ms));
      if (name === 'quantile_over_time') checkShare(given[0], places[0] ?? '');
      const endMs = found.endOf(ms);
      const resultOf = ({ series, from, to, rangeMs }: Part): Vector => {
        const { times, values } = series;
        const value = overTime(name, { endMs, rangeMs, nowMs: ms, numbers: given, times, values, from, to });
        if (value === null) return [];
        if (counts) checkCounter(series.tags, places[rangeIndex] ?? '');
        const share = name === 'increase' || name === 'delta' ? range.ms / rangeMs : 1;
        return [{ tags: keepsName ? series.tags : unnamed(series.tags), value: value * share }];
      };
      return found.at(ms, resultOf, ofTwoSamples.has(name) ? 2 : 1);
    };
  };

  const checkCounter = (tags: Tags, place: string): void => {
    const name = labelValue(tags, nameLabel);
    if (name === '' || /_(?:total|sum|count|bucket)$/.test(name)) return;
    notes.inform(
      `metric might not be a counter, name does not end in _total/_sum/_count/_bucket: ${JSON.stringify(name)}`,
      place,
    );
  };

  return { build, ranges };
}

function shiftedTime({ offsetMs, atMs }: Shift, ms: number): number {
  return (atMs ?? ms) - offsetMs;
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

/** A number as Go prints it. */
function goText(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return '+Inf';
  return value === Number.NEGATIVE_INFINITY ? '-Inf' : String(value);
}

import type { RangeExpr, Selector, Shift } from './ast.ts';
import type { Evaluation, VectorAt } from './evaluation.ts';
import { type Series, searcher, stepAt } from './storage.ts';
import { noTags, type Tags } from './tags.ts';
import { checkDistinct } from './vector.ts';

/** As in Prometheus, a series without a newer sample than this has no value. */
const lookBackMs = 5 * 60_000;

type MapSeries = <Result>(use: (series: Series) => Result) => Result[];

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

/** The value of each series at a time, with the index of its sample. */
export function selected(evaluation: Evaluation, selector: Selector, fromMs: number, toMs: number) {
  const { matchers } = selector;
  const all = evaluation.storage.select(
    matchers,
    shiftedTime(selector, fromMs) - lookBackMs,
    shiftedTime(selector, toMs),
  );
  const indexAt = searcher();
  const endAt = searcher();
  return (ms: number): readonly { readonly series: Series; readonly index: number }[] => {
    const wanted = shiftedTime(selector, ms);
    evaluation.spend(all.length);
    return all.flatMap((series) => {
      const index = indexAt(series.times, wanted);
      const time = series.times[index];
      if (time === undefined || wanted - time >= Math.max(lookBackMs, stepAt(series, time))) return [];
      const hasEnded = series.ends !== null && (series.ends[endAt(series.ends, wanted)] ?? time) > time;
      return hasEnded ? [] : [{ series, index }];
    });
  };
}

export function vectorOf(evaluation: Evaluation, selector: Selector, fromMs: number, toMs: number): VectorAt {
  const at = selected(evaluation, selector, fromMs, toMs);
  return (ms) => at(ms).map(({ series, index }) => ({ tags: series.tags, value: series.values[index] ?? 0 }));
}

/** `isKept`: the caller uses parts after `use` has returned. */
export function ranges(evaluation: Evaluation, expr: RangeExpr, fromMs: number, toMs: number, isKept = false): Ranges {
  const shift: Shift = expr.kind === 'range' ? expr.selector : expr;
  const [first, last] = [shiftedTime(shift, fromMs), shiftedTime(shift, toMs)];
  const map = mapperOf(evaluation, expr, first - expr.ms, last, fromMs === toMs && !isKept);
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
        evaluation.spend(1 + to - from);
        return to > from ? use({ series, from, to, rangeMs }) : [];
      }).flat();
    },
  };
}

/** Series that are read only once are not kept in memory. */
function mapperOf(
  evaluation: Evaluation,
  expr: RangeExpr,
  afterMs: number,
  toMs: number,
  isReadOnce: boolean,
): MapSeries {
  const { map } = evaluation.storage;
  if (expr.kind === 'range' && isReadOnce && map !== undefined)
    return (use) => map(expr.selector.matchers, afterMs, toMs, use);
  const all =
    expr.kind === 'range'
      ? evaluation.storage.select(expr.selector.matchers, afterMs, toMs)
      : subquery(evaluation, expr, afterMs, toMs);
  return (use) => all.map(use);
}

/** Evaluates the inner expression once at each of its steps. These are multiples of the step. */
function subquery(
  evaluation: Evaluation,
  { of, stepMs }: Extract<RangeExpr, { readonly kind: 'subquery' }>,
  afterMs: number,
  toMs: number,
): readonly Series[] {
  let firstMs = stepMs * Math.trunc(afterMs / stepMs);
  if (firstMs <= afterMs) firstMs += stepMs;
  if (firstMs > toMs) return [];
  const inner = evaluation.build(of, firstMs, toMs);
  const lines = new Map<string, { tags: Tags; readonly times: number[]; readonly values: number[] }>();
  for (let ms = firstMs; ms <= toMs; ms += stepMs) {
    const vector = inner.kind === 'scalar' ? [{ tags: noTags, value: inner.at(ms) }] : inner.at(ms);
    evaluation.spend(vector.length + 1);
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
}

function shiftedTime({ offsetMs, atMs }: Shift, ms: number): number {
  return (atMs ?? ms) - offsetMs;
}

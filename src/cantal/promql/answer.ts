import { type Expr, typeOf } from './ast.ts';
import { prepare, samplesOf } from './evaluate.ts';
import type { Notes } from './notes.ts';
import type { Storage } from './storage.ts';
import { finalTags, noTags, type Tags, toObject } from './tags.ts';
import { checkDistinct, Unanswerable, type Vector } from './vector.ts';

/** The same limit as in Prometheus, several times the width of the widest screen. */
export const maxSteps = 11_000;

type Point = readonly [seconds: number, value: string];
type Metric = Readonly<Record<string, string>>;

/** The field `data` of a reply: Prometheus, HTTP API, "Expression query result formats". */
export type Data =
  | { readonly resultType: 'scalar'; readonly result: Point }
  | { readonly resultType: 'string'; readonly result: Point }
  | { readonly resultType: 'vector'; readonly result: readonly { readonly metric: Metric; readonly value: Point }[] }
  | {
      readonly resultType: 'matrix';
      readonly result: readonly { readonly metric: Metric; readonly values: readonly Point[] }[];
    };

/** What an expression reads, and where doubts about its result go. */
export interface Reading {
  readonly storage: Storage;
  readonly notes: Notes;
}

/** A series over time, oldest sample first. */
interface Line {
  readonly tags: Tags;
  readonly points: (readonly [ms: number, value: number])[];
}

/** Evaluates the expression at one time. Throws Unanswerable. */
export function instant(expr: Expr, { storage, notes }: Reading, ms: number): Data {
  if (expr.kind === 'string') return { resultType: 'string', result: [ms / 1000, expr.value] };
  if (expr.kind === 'range' || expr.kind === 'subquery') {
    const lines = samplesOf(expr, storage, notes, ms).map(({ series: { tags, times, values }, from, to }): Line => {
      const points = Array.from(times.subarray(from, to), (time, index) => [time, values[from + index] ?? 0] as const);
      return { tags: finalTags(tags), points };
    });
    return matrix(lines);
  }
  const made = prepare(expr, storage, notes, ms, ms);
  if (made.kind === 'scalar') return { resultType: 'scalar', result: point(ms, made.at(ms)) };
  const vector = finished(made.at(ms));
  return {
    resultType: 'vector',
    result: vector.map(({ tags, value }) => ({ metric: toObject(tags), value: point(ms, value) })),
  };
}

/** Evaluates the expression at each step. Throws Unanswerable. */
export function overRange(expr: Expr, { storage, notes }: Reading, fromMs: number, toMs: number, stepMs: number): Data {
  if (typeOf(expr) === 'range')
    throw new Unanswerable('a range vector cannot be drawn: put a function around it, as rate(x[5m])');
  const made = prepare(expr, storage, notes, fromMs, toMs);
  const lines = new Map<string, Line>();
  for (let step = 0; fromMs + step * stepMs <= toMs; step++) {
    const ms = fromMs + step * stepMs;
    const vector: Vector = made.kind === 'scalar' ? [{ tags: noTags, value: made.at(ms) }] : finished(made.at(ms));
    for (const { tags, value } of vector) {
      const known = lines.get(tags.id);
      if (known === undefined) lines.set(tags.id, { tags, points: [[ms, value]] });
      else known.points.push([ms, value]);
    }
  }
  return matrix([...lines.values()].sort((a, b) => (a.tags.id < b.tags.id ? -1 : 1)));
}

function finished(vector: Vector): Vector {
  const named = vector.map(({ tags, value }) => ({ tags: finalTags(tags), value }));
  checkDistinct(named);
  return named;
}

function matrix(lines: readonly Line[]): Data {
  return {
    resultType: 'matrix',
    result: lines.map(({ tags, points }) => ({
      metric: toObject(tags),
      values: points.map(([ms, value]) => point(ms, value)),
    })),
  };
}

function point(ms: number, value: number): Point {
  return [ms / 1000, valueText(value)];
}

function valueText(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return '+Inf';
  if (value === Number.NEGATIVE_INFINITY) return '-Inf';
  return Object.is(value, -0) ? '-0' : String(value);
}

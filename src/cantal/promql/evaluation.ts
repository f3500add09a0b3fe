import type { Expr } from './ast.ts';
import type { Notes } from './notes.ts';
import type { Storage } from './storage.ts';
import type { Vector } from './vector.ts';

/** The value at each step, as a function of the time in ms. */
export type AtTime =
  { readonly kind: 'scalar'; at(ms: number): number } | { readonly kind: 'vector'; at(ms: number): Vector };

export type VectorAt = (ms: number) => Vector;

/** One evaluation of a query. */
export interface Evaluation {
  readonly storage: Storage;
  readonly notes: Notes;
  /** Counts samples that were read. Throws Unanswerable if they are too many. */
  spend(amount: number): void;
  /** Prepares a part of the query for the times between these two. */
  build(expr: Expr, fromMs: number, toMs: number): AtTime;
}

/** Prepares the operands of an expression. */
export interface Operands {
  readonly vector: (of: Expr | undefined) => VectorAt;
  readonly scalar: (of: Expr | undefined) => (ms: number) => number;
  readonly mapped: (of: Expr | undefined, make: (ms: number) => (value: number) => number) => AtTime;
  readonly fromMs: number;
  readonly toMs: number;
}

export function checkShare(notes: Notes, q: number | null | undefined, place: string): void {
  if (q !== null && q !== undefined && !(q >= 0 && q <= 1)) {
    notes.warn(`quantile value should be between 0 and 1, got ${goText(q)}`, place);
  }
}

/** A number as Go prints it. */
export function goText(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return '+Inf';
  return value === Number.NEGATIVE_INFINITY ? '-Inf' : String(value);
}

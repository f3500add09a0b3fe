import { aggregate } from './aggregate.ts';
import { type Aggregate, type Binary, type Expr, type RangeExpr, typeOf } from './ast.ts';
import type { AtTime, Evaluation, Operands, VectorAt } from './evaluation.ts';
import { checkShare } from './evaluation.ts';
import { call } from './functions.ts';
import type { Notes } from './notes.ts';
import { type Part, ranges, vectorOf } from './select.ts';
import type { Storage } from './storage.ts';
import { narrowed, remembered, unnamed } from './tags.ts';
import { calculate, ofVectors, tagRules, Unanswerable, withNumber } from './vector.ts';

/** Limit of samples read, counted for each window of each step. 40 million take about 200 ms. */
const maxWork = 40_000_000;

/**
 * Reads all data that the expression needs between two times. Returns a function that evaluates it at any time in
 * between. Throws Unanswerable, as does that function.
 */
export function prepare(expr: Expr, storage: Storage, notes: Notes, fromMs: number, toMs: number): AtTime {
  return build(newEvaluation(storage, notes), expr, fromMs, toMs);
}

/** The samples of a range, as an instant query returns them. */
export function samplesOf(expr: RangeExpr, storage: Storage, notes: Notes, ms: number): readonly Part[] {
  return ranges(newEvaluation(storage, notes), expr, ms, ms, true).at(ms, (part) => [part]);
}

function newEvaluation(storage: Storage, notes: Notes): Evaluation {
  let workLeft = maxWork;
  const spend = (amount: number): void => {
    workLeft -= amount;
    if (workLeft < 0)
      throw new Unanswerable('the query is too expensive: use fewer steps, shorter ranges or fewer series');
  };

  const evaluation: Evaluation = { storage, notes, spend, build: (...given) => build(evaluation, ...given) };
  return evaluation;
}

function build(evaluation: Evaluation, expr: Expr, fromMs: number, toMs: number): AtTime {
  const operands = operandsOf(evaluation, fromMs, toMs);
  const { vector, scalar, mapped } = operands;
  switch (expr.kind) {
    case 'number':
      return { kind: 'scalar', at: () => expr.value };
    case 'string':
      throw new Unanswerable('a text has no value over time');
    case 'selector':
      return { kind: 'vector', at: vectorOf(evaluation, expr, fromMs, toMs) };
    case 'range':
    case 'subquery':
      throw new Unanswerable('a range vector has no value at a time: put a function around it, as rate(x[5m])');
    case 'negate': {
      if (typeOf(expr.of) === 'vector') return mapped(expr.of, () => (value) => -value);
      const inner = scalar(expr.of);
      return { kind: 'scalar', at: (ms) => -inner(ms) };
    }
    case 'aggregate':
      return { kind: 'vector', at: aggregated(evaluation.notes, expr, vector(expr.of), scalar) };
    case 'binary':
      return binary(expr, build(evaluation, expr.left, fromMs, toMs), build(evaluation, expr.right, fromMs, toMs));
    case 'call':
      return call(evaluation, expr, operands);
    default:
      return expr satisfies never;
  }
}

function operandsOf(evaluation: Evaluation, fromMs: number, toMs: number): Operands {
  const vector = (of: Expr | undefined): VectorAt => {
    const made = of === undefined ? null : build(evaluation, of, fromMs, toMs);
    if (made?.kind !== 'vector') throw new Error('stellwerk: a vector was expected');
    return made.at;
  };
  const scalar = (of: Expr | undefined): ((ms: number) => number) => {
    const made = of === undefined ? null : build(evaluation, of, fromMs, toMs);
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

  return { vector, scalar, mapped, fromMs, toMs };
}

function aggregated(
  notes: Notes,
  { op, parameter, grouping: { by, labels }, place }: Aggregate,
  inner: VectorAt,
  scalar: (of: Expr) => (ms: number) => number,
): VectorAt {
  const group = remembered((tags) => narrowed(tags, by, labels));
  if (parameter?.kind === 'string') return (ms) => aggregate(op, inner(ms), parameter.value, group);
  const number = parameter === null ? null : scalar(parameter);
  return (ms) => {
    const value = number?.(ms) ?? null;
    if (op === 'quantile') checkShare(notes, value, place);
    return aggregate(op, inner(ms), value, group);
  };
}

function binary(expr: Binary, left: AtTime, right: AtTime): AtTime {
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
}

import { type Binary, type BinaryOp, comparisonOps } from './ast.ts';
import {
  labelValue,
  narrowed,
  remembered,
  type Tags,
  tagsText,
  unnamed,
  withLabel,
  without,
  withoutName,
} from './tags.ts';

export interface Sample {
  readonly tags: Tags;
  readonly value: number;
}
export type Vector = readonly Sample[];

/** The expression has no valid result for these series. */
export class Unanswerable extends Error {}

export function isComparison(op: BinaryOp): boolean {
  return (comparisonOps as readonly string[]).includes(op);
}

/** Each series of a vector must have its own labels. */
export function checkDistinct(vector: Vector): void {
  const seen = new Set<string>();
  for (const { tags } of vector) {
    if (seen.has(tags.id)) throw new Unanswerable('vector cannot contain metrics with the same labelset');
    seen.add(tags.id);
  }
}

/** Combines two numbers. A comparison returns 1 or 0. */
export function calculate(op: BinaryOp, a: number, b: number): number {
  switch (op) {
    case '+':
      return a + b;
    case '-':
      return a - b;
    case '*':
      return a * b;
    case '/':
      return a / b;
    case '%':
      return a % b;
    case '^':
      // In Go, 1 to any power is 1, also for NaN.
      return a === 1 ? 1 : a ** b;
    case 'atan2':
      return Math.atan2(a, b);
    case '==':
      return Number(a === b);
    case '!=':
      return Number(a !== b);
    case '>':
      return Number(a > b);
    case '<':
      return Number(a < b);
    case '>=':
      return Number(a >= b);
    case '<=':
      return Number(a <= b);
    case 'and':
    case 'or':
    case 'unless':
      throw new Error(`stellwerk: ${op} is of vectors`);
    default:
      return op satisfies never;
  }
}

type Change = (tags: Tags) => Tags;

/** How a binary expression changes tags, cached over all steps. */
export interface TagRules {
  /** The labels by which series of both sides are matched. */
  readonly match: Change;
  /** The labels of a result with one series on each side, and of results with a number. */
  readonly result: Change;
}

export function tagRules({ op, bool, matching }: Binary, oneVector: boolean): TagRules {
  const { on, labels, many } = matching;
  const keepsName = isComparison(op) && !bool;
  const match = remembered((tags) => narrowed(tags, on, labels));
  if (oneVector) return { match, result: keepsName ? (tags) => tags : unnamed };
  const result = remembered((tags) => {
    const own = many !== null ? tags : on ? narrowed(tags, true, labels) : without(tags, labels);
    return keepsName ? own : bool ? unnamed(own) : withoutName(own);
  });
  return { match, result };
}

export function withNumber(
  { op, bool }: Pick<Binary, 'op' | 'bool'>,
  vector: Vector,
  number: number,
  numberIsLeft: boolean,
  rules: TagRules,
): Vector {
  const filters = isComparison(op) && !bool;
  return vector.flatMap(({ tags, value }) => {
    const result = numberIsLeft ? calculate(op, number, value) : calculate(op, value, number);
    if (filters) return result === 1 ? [{ tags: rules.result(tags), value }] : [];
    return [{ tags: rules.result(tags), value: result }];
  });
}

export function ofVectors(expr: Binary, left: Vector, right: Vector, rules: TagRules): Vector {
  const { op, bool, matching } = expr;
  if (op === 'and' || op === 'or' || op === 'unless') return ofSets(op, left, right, rules);
  const swapped = matching.many === 'right';
  const [manySide, oneSide] = swapped ? [right, left] : [left, right];
  const partners = onlyPartners(oneSide, swapped ? 'left' : 'right', rules);
  const filters = isComparison(op) && !bool;
  const taken = new Set<string>();
  const claim = (id: string, problem: string): void => {
    if (taken.has(id)) throw new Unanswerable(`multiple matches for labels: ${problem}`);
    taken.add(id);
  };
  return manySide.flatMap((sample) => {
    const { id } = rules.match(sample.tags);
    const partner = partners.get(id);
    if (partner === undefined) return [];
    if (matching.many === null) claim(id, 'many-to-one matching must be explicit (group_left/group_right)');
    const [a, b] = swapped ? [partner.value, sample.value] : [sample.value, partner.value];
    const result = calculate(op, a, b);
    if (filters && result !== 1) return [];
    const tags = included(rules.result(sample.tags), partner.tags, matching.include);
    if (matching.many !== null) claim(tags.id, 'grouping labels must ensure unique matches');
    return [{ tags, value: filters ? a : result }];
  });
}

function onlyPartners(side: Vector, name: 'left' | 'right', { match }: TagRules): ReadonlyMap<string, Sample> {
  const partners = new Map<string, Sample>();
  for (const sample of side) {
    const group = match(sample.tags);
    const other = partners.get(group.id);
    if (other !== undefined) {
      throw new Unanswerable(
        `found duplicate series for the match group ${tagsText(group)} on the ${name} hand-side of the operation: [${tagsText(other.tags)}, ${tagsText(sample.tags)}];many-to-many matching not allowed: matching labels must be unique on one side`,
      );
    }
    partners.set(group.id, sample);
  }
  return partners;
}

function included(tags: Tags, from: Tags, labels: readonly string[]): Tags {
  return labels.reduce((so, label) => withLabel(so, label, labelValue(from, label)), tags);
}

function ofSets(op: 'and' | 'or' | 'unless', left: Vector, right: Vector, { match }: TagRules): Vector {
  const idsOf = (vector: Vector) => new Set(vector.map(({ tags }) => match(tags).id));
  if (op === 'or') {
    const there = idsOf(left);
    return [...left, ...right.filter(({ tags }) => !there.has(match(tags).id))];
  }
  const there = idsOf(right);
  return left.filter(({ tags }) => there.has(match(tags).id) === (op === 'and'));
}

import type { AggregateOp } from './ast.ts';
import { meanOf, quantileOf, sumOf, varianceOf } from './sums.ts';
import { type Tags, unnamed, withLabel } from './tags.ts';
import { Unanswerable, type Vector } from './vector.ts';

type Parameter = number | string | null;

/**
 * Aggregates each group to one value, or selects some of its values. `parameter` is a number for topk, bottomk, limitk
 * and quantile, and a label for count_values.
 */
export function aggregate(
  op: AggregateOp,
  vector: Vector,
  parameter: Parameter,
  groupOf: (tags: Tags) => Tags,
): Vector {
  const number = typeof parameter === 'number' ? parameter : Number.NaN;
  if (op === 'topk' || op === 'bottomk' || op === 'limitk') checkCount(number);
  const groups = new Map<string, { tags: Tags; readonly members: Vector[number][] }>();
  for (const sample of vector) {
    const tags = groupOf(sample.tags);
    const known = groups.get(tags.id);
    if (known === undefined) groups.set(tags.id, { tags, members: [sample] });
    else {
      known.members.push(sample);
      // One value without its name is enough to take the name from the group.
      if (tags.dropsName) known.tags = unnamed(known.tags);
    }
  }
  const all = [...groups.values()];
  const count = Math.max(0, Math.trunc(number));
  switch (op) {
    case 'topk':
    case 'bottomk':
      return all.flatMap(({ members }) => largest(members, op === 'topk' ? 1 : -1).slice(0, count));
    case 'limitk':
      return all.flatMap(({ members }) => members.slice(0, count));
    case 'count_values':
      return all.flatMap(({ tags, members }) => countsOf(members, tags, String(parameter)));
    default:
      return all.map(({ tags, members }) => ({
        tags,
        value: folded(
          op,
          members.map(({ value }) => value),
          number,
        ),
      }));
  }
}

function checkCount(number: number): void {
  if (Number.isNaN(number)) throw new Unanswerable('Parameter value is NaN');
  if (Math.abs(number) >= 2 ** 63) throw new Unanswerable(`Scalar value ${number} overflows int64`);
}

/** NaN comes last. */
function largest(members: Vector, sign: 1 | -1): Vector {
  const size = (value: number) => (Number.isNaN(value) ? Number.NEGATIVE_INFINITY : sign * value);
  return members.toSorted((a, b) => (size(a.value) === size(b.value) ? 0 : size(b.value) - size(a.value)));
}

function countsOf(members: Vector, tags: Tags, label: string): Vector {
  const counts = new Map<string, number>();
  for (const { value } of members) {
    const text = plainText(value);
    counts.set(text, (counts.get(text) ?? 0) + 1);
  }
  return [...counts].map(([text, value]) => ({ tags: withLabel(tags, label, text), value }));
}

/** A number without an exponent. */
function plainText(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return '+Inf';
  if (value === Number.NEGATIVE_INFINITY) return '-Inf';
  const [, sign = '', whole = '', fraction = '', exponent] = /^(-?)(\d+)\.?(\d*)e([+-]\d+)$/.exec(String(value)) ?? [];
  if (exponent === undefined) return String(value);
  const shift = Number(exponent);
  if (shift >= 0) return sign + whole + fraction.padEnd(shift, '0');
  return `${sign}0.${'0'.repeat(-shift - 1)}${whole}${fraction}`;
}

function folded(
  op: Exclude<AggregateOp, 'topk' | 'bottomk' | 'limitk' | 'count_values'>,
  values: readonly number[],
  parameter: number,
): number {
  switch (op) {
    case 'sum':
      return sumOf(values);
    case 'avg':
      return meanOf(values);
    case 'min':
      return values.reduce((low, value) => (value < low || Number.isNaN(low) ? value : low));
    case 'max':
      return values.reduce((high, value) => (value > high || Number.isNaN(high) ? value : high));
    case 'count':
      return values.length;
    case 'group':
      return 1;
    case 'stdvar':
      return varianceOf(values);
    case 'stddev':
      return Math.sqrt(varianceOf(values));
    case 'quantile':
      return quantileOf(values, parameter);
    default:
      return op satisfies never;
  }
}

import type { SyntaxNode } from '@lezer/common';
import { parser } from '@prometheus-io/lezer-promql';
import { compileRegex } from '../query/regex.ts';
import {
  type AggregateOp,
  aggregateOps,
  arithmeticOps,
  type BinaryOp,
  comparisonOps,
  type Expr,
  functions,
  type Grouping,
  isFunction,
  type Matcher,
  type Matching,
  type Selector,
  type Shift,
  type Signature,
  setOps,
  typeOf,
  type ValueType,
} from './ast.ts';
import { durationOf, numberOf, stringOf } from './text.ts';

export type Parsed =
  | { readonly kind: 'ok'; readonly expr: Expr }
  /** Includes the position, as in "1:5: …". */
  | { readonly kind: 'bad'; readonly reason: string };

/** The times of a query. `@ start()`, `step()` and the like refer to them. All are equal, and the step 0, at one time. */
export interface QueryTimes {
  readonly startMs: number;
  readonly endMs: number;
  readonly stepMs: number;
}
const noTimes: QueryTimes = { startMs: 0, endMs: 0, stepMs: 0 };

/** The step of a subquery without one: the default evaluation interval of Prometheus. */
const defaultStepMs = 60_000;
/** Dashboards use some hundred characters. */
const maxCharacters = 10_000;
const deepest = 50;

class Bad extends Error {}

/** Parses an expression. Refuses unsupported parts of PromQL by name. */
export function parsePromql(written: string, times: QueryTimes = noTimes): Parsed {
  const text = normalized(written);
  if (text.length > maxCharacters) return { kind: 'bad', reason: `longer than ${maxCharacters} characters` };
  const top = parser.parse(text).topNode;
  try {
    checkSyntax(top, text);
    const [only] = childrenOf(top).filter(({ name }) => name !== 'LineComment');
    if (only === undefined) throw new Bad('the expression is empty');
    return { kind: 'ok', expr: reader(text, times)(only, 1) };
  } catch (error) {
    if (error instanceof Bad) return { kind: 'bad', reason: error.message };
    throw error;
  }
}

/** Parses a series selector of `match[]`. */
export function parseSelector(text: string): { readonly kind: 'ok'; readonly selector: Selector } | Parsed {
  const parsed = parsePromql(text);
  if (parsed.kind === 'bad') return parsed;
  if (parsed.expr.kind === 'selector') return { kind: 'ok', selector: parsed.expr };
  return { kind: 'bad', reason: 'a series selector is expected, as in {__name__="cantal_uptime"}' };
}

/**
 * The grammar knows neither numbers that end with a point, as "2.", nor the keywords of durations in capitals. The
 * replacements keep all positions.
 */
function normalized(text: string): string {
  const tokens =
    /"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`[^`]*`|(\b\d+)\.(?![\w.])|\b(step|range|m(?:in|ax)_of)(?=\s*\()/gi;
  return text.replace(tokens, (found, whole?: string, keyword?: string) =>
    whole === undefined ? (keyword?.toLowerCase() ?? found) : `${whole} `,
  );
}

function childrenOf(node: SyntaxNode): readonly SyntaxNode[] {
  const all: SyntaxNode[] = [];
  for (let child = node.firstChild; child !== null; child = child.nextSibling) all.push(child);
  return all;
}

function placeOf(text: string, at: number): string {
  const before = text.slice(0, at).split('\n');
  return `${before.length}:${(before.at(-1)?.length ?? 0) + 1}`;
}

function checkSyntax(top: SyntaxNode, text: string): void {
  top.cursor().iterate(({ type, from, to }) => {
    if (!type.isError) return;
    const what = text.slice(from, to).trim();
    const found =
      what === ''
        ? from >= text.trimEnd().length
          ? 'the end'
          : JSON.stringify(text.slice(from, from + 10))
        : JSON.stringify(what);
    // Within durations, the grammar knows them.
    const word = /\b(?:min|max)_of\s*$/.exec(text.slice(0, from))?.[0];
    if (word !== undefined) throw new Bad(`${placeOf(text, from)}: ${word}() is answered here only in durations`);
    throw new Bad(`${placeOf(text, from)}: ${found} was not expected here`);
  });
}

function reader(text: string, times: QueryTimes) {
  const textOf = ({ from, to }: SyntaxNode): string => text.slice(from, to);
  const fail = ({ from }: SyntaxNode, reason: string): never => {
    throw new Bad(`${placeOf(text, from)}: ${reason}`);
  };
  const child = (node: SyntaxNode, name: string): SyntaxNode | null => node.getChild(name);

  const expect = (node: SyntaxNode, expr: Expr, types: readonly ValueType[], what: string): Expr => {
    const type = typeOf(expr);
    const names = {
      scalar: 'a number',
      vector: 'an instant vector',
      range: 'a range vector, as x[5m]',
      string: 'a text',
    };
    if (types.includes(type)) return expr;
    return fail(node, `${what} takes ${types.map((each) => names[each]).join(' or ')}, not ${names[type]}`);
  };

  const read = (node: SyntaxNode, depth: number): Expr => {
    if (depth > deepest) return fail(node, `nested more than ${deepest} deep`);
    switch (node.name) {
      case 'NumberDurationLiteral':
        return { kind: 'number', value: numberOf(textOf(node)) ?? literalMillis(node) / 1000 };
      case 'StringLiteral':
        return { kind: 'string', value: string(node) };
      case 'ParenExpr':
        return read(childrenOf(node).find(({ name }) => name !== 'LineComment') ?? node, depth + 1);
      case 'VectorSelector':
        return selectorOf(node);
      case 'MatrixSelector': {
        const [of, duration] = childrenOf(node);
        if (of?.name !== 'VectorSelector' || duration === undefined)
          return fail(node, 'a range is taken of a selector');
        return { kind: 'range', selector: selectorOf(of), ms: rangeMillis(duration) };
      }
      case 'SubqueryExpr': {
        const [of, duration, step] = childrenOf(node).filter(({ name }) => name !== 'LineComment');
        if (of === undefined || duration === undefined) return fail(node, 'a subquery is EXPRESSION[RANGE:STEP]');
        return {
          kind: 'subquery',
          of: expect(of, read(of, depth + 1), ['scalar', 'vector'], 'a subquery'),
          ms: rangeMillis(duration),
          stepMs: step === undefined ? defaultStepMs : rangeMillis(step),
          offsetMs: 0,
          atMs: null,
        };
      }
      case 'OffsetExpr': {
        const [, , duration] = childrenOf(node);
        if (duration === undefined) return fail(node, 'offset takes a duration');
        return shiftedOf(node, depth, 'offset', { offsetMs: millis(duration) });
      }
      case 'StepInvariantExpr': {
        const when = childrenOf(node).at(-1);
        if (when === undefined) return fail(node, '@ takes a time');
        return shiftedOf(node, depth, '@', { atMs: momentOf(when) });
      }
      case 'UnaryExpr': {
        const [sign, of] = childrenOf(node);
        if (sign === undefined || of === undefined) return fail(node, 'an expression is missing after the sign');
        const expr = expect(of, read(of, depth + 1), ['scalar', 'vector'], 'a sign');
        return textOf(sign) === '-' ? { kind: 'negate', of: expr } : expr;
      }
      case 'BinaryExpr':
        return binaryOf(node, depth);
      case 'AggregateExpr':
        return aggregateOf(node, depth);
      case 'FunctionCall':
        return callOf(node, depth);
      case 'AnchoredExpr':
      case 'SmoothedExpr':
        return fail(node, `${node.name.slice(0, -4).toLowerCase()} ranges are not answered here`);
      default:
        return fail(node, `${JSON.stringify(textOf(node).slice(0, 40))} is not answered here`);
    }
  };

  /** An offset or a time after `@`, of the selector or subquery directly before it. */
  const shiftedOf = (node: SyntaxNode, depth: number, word: string, shift: Partial<Shift>): Expr => {
    const of = node.firstChild ?? node;
    const isShifted = of.name === 'OffsetExpr' || of.name === 'StepInvariantExpr';
    const isClosed = !isShifted && textOf(of).trimEnd().endsWith(')');
    const moved = isClosed ? null : shifted(read(of, depth + 1), shift);
    return moved ?? fail(node, `${word} is allowed only after a selector or a subquery, once`);
  };

  const momentOf = (node: SyntaxNode): number => {
    const written = textOf(node);
    if (/^start\b/i.test(written)) return times.startMs;
    if (/^end\b/i.test(written)) return times.endMs;
    const ms = Math.round(literalMillis(node));
    return Number.isFinite(ms) ? ms : fail(node, 'this is no time');
  };

  const literalMillis = (node: SyntaxNode): number => {
    const written = textOf(node).replace(/\s+/g, '');
    const sign = written.startsWith('-') ? -1 : 1;
    const ms = durationOf(written.replace(/^[+-]/, ''));
    return ms === null ? fail(node, `${JSON.stringify(textOf(node))} is no duration`) : sign * ms;
  };

  /** A duration, which may be computed, as `5m * 2` or `step()`. */
  const millis = (node: SyntaxNode): number => {
    const parts = childrenOf(node).filter(({ name }) => name !== 'LineComment');
    const value = computed(node, parts);
    return Number.isFinite(value) ? value : fail(node, `${JSON.stringify(textOf(node))} is no duration`);
  };

  const computed = (node: SyntaxNode, parts: readonly SyntaxNode[]): number => {
    const [first, second, third] = parts;
    if (node.name === 'DurationStep') return times.stepMs;
    if (node.name === 'DurationRange') return times.endMs - times.startMs;
    if (first === undefined) return literalMillis(node);
    if (first.name === 'DurationMinOf' || first.name === 'DurationMaxOf') {
      const values = parts.slice(1).map(millis);
      return first.name === 'DurationMinOf' ? Math.min(...values) : Math.max(...values);
    }
    if (second === undefined) return millis(first);
    if (third === undefined) return textOf(first) === '-' ? -millis(second) : millis(second);
    // Numbers are seconds, so products and quotients are computed in seconds.
    const [a, b] = [millis(first) / 1000, millis(third) / 1000];
    switch (textOf(second)) {
      case '+':
        return (a + b) * 1000;
      case '-':
        return (a - b) * 1000;
      case '*':
        return a * b * 1000;
      case '/':
        return (a / b) * 1000;
      case '%':
        return (a % b) * 1000;
      case '^':
        return a ** b * 1000;
      default:
        return fail(second, `${textOf(second)} is not answered here in a duration`);
    }
  };

  const rangeMillis = (node: SyntaxNode): number => {
    const ms = Math.round(millis(node));
    return ms > 0 ? ms : fail(node, 'a range must be longer than 0');
  };

  const string = (node: SyntaxNode): string => stringOf(textOf(node)) ?? fail(node, 'this text is invalid');

  const selectorOf = (node: SyntaxNode): Selector => {
    const matchers: Matcher[] = [];
    const name = child(node, 'Identifier');
    if (name !== null) matchers.push({ label: '__name__', op: '=', value: textOf(name) });
    for (const each of childrenOf(child(node, 'LabelMatchers') ?? node.node)) {
      if (each.name === 'UnquotedLabelMatcher' || each.name === 'QuotedLabelMatcher') matchers.push(matcherOf(each));
      else if (each.name === 'QuotedLabelName') matchers.push({ label: '__name__', op: '=', value: string(each) });
    }
    if (!matchers.some(narrows)) return fail(node, 'a selector needs a matcher that does not match the empty text');
    return { kind: 'selector', matchers, offsetMs: 0, atMs: null };
  };

  const matcherOf = (node: SyntaxNode): Matcher => {
    const [name, op, value] = childrenOf(node);
    if (name === undefined || op === undefined || value === undefined) return fail(node, 'a matcher is label="text"');
    const label = name.name === 'LabelName' ? textOf(name) : string(name);
    const written = string(value);
    const sign = textOf(op);
    if (sign === '=' || sign === '!=') return { label, op: sign, value: written };
    if (sign !== '=~' && sign !== '!~') return fail(op, `there are =, !=, =~ and !~, not ${sign}`);
    const regex = compileRegex(`^(?s:${written})$`);
    if (regex.kind === 'bad') return fail(value, `the regular expression: ${regex.reason}`);
    return { label, op: sign, value: written, test: regex.test };
  };

  const binaryOf = (node: SyntaxNode, depth: number): Expr => {
    const parts = childrenOf(node).filter(({ name }) => name !== 'LineComment');
    const [leftNode, opNode] = parts;
    const rightNode = parts.at(-1);
    if (leftNode === undefined || opNode === undefined || rightNode === undefined)
      return fail(node, 'a side is missing');
    const op = textOf(opNode).toLowerCase();
    if (!isBinary(op)) return fail(opNode, `the operator ${op} is not answered here`);
    const bool = child(node, 'BoolModifier') !== null;
    const clause = child(node, 'MatchingModifierClause');
    const fill = parts.find(({ name }) => name.startsWith('Fill'));
    if (fill !== undefined) return fail(fill, 'fill is not answered here');
    const both: readonly ValueType[] = isSet(op) ? ['vector'] : ['scalar', 'vector'];
    const left = expect(leftNode, read(leftNode, depth + 1), both, op);
    const right = expect(rightNode, read(rightNode, depth + 1), both, op);
    const scalars = typeOf(left) === 'scalar' && typeOf(right) === 'scalar';
    if (isComparison(op)) {
      if (scalars && !bool) return fail(opNode, `between numbers it is ${op} bool`);
    } else if (bool) return fail(opNode, `bool stands behind a comparison, not behind ${op}`);
    if (clause !== null && (typeOf(left) === 'scalar' || typeOf(right) === 'scalar')) {
      return fail(clause, 'matching labels takes two vectors');
    }
    const matching: Matching =
      clause === null ? { on: false, labels: [], many: null, include: [] } : matchingOf(clause);
    if (matching.many !== null && isSet(op)) return fail(opNode, `no grouping is allowed for ${op}`);
    const made = (first: Expr): Expr => ({ kind: 'binary', op, bool, matching, left: first, right });
    // The grammar makes the sign part of the number, but ^ has a higher precedence: -1 ^ 2 is -1.
    const isNegative = leftNode.name === 'NumberDurationLiteral' && textOf(leftNode).startsWith('-');
    if (op === '^' && isNegative && left.kind === 'number') {
      return { kind: 'negate', of: made({ kind: 'number', value: -left.value }) };
    }
    return made(left);
  };

  const matchingOf = (clause: SyntaxNode): Matching => {
    const group = child(clause, 'GroupLeft') ?? child(clause, 'GroupRight');
    const on = child(clause, 'On') !== null;
    const lists = clause.getChildren('GroupingLabels');
    const labels = lists[0] === undefined ? [] : labelsOf(lists[0]);
    if (group === null) return { on, labels, many: null, include: [] };
    const include = lists[1] === undefined ? [] : labelsOf(lists[1]);
    const twice = on ? include.find((label) => labels.includes(label)) : undefined;
    if (twice !== undefined) return fail(group, `label ${JSON.stringify(twice)} must not be in both lists`);
    return { on, labels, many: group.name === 'GroupLeft' ? 'left' : 'right', include };
  };

  const labelsOf = (node: SyntaxNode): readonly string[] =>
    childrenOf(node.name === 'GroupingLabels' ? node : (child(node, 'GroupingLabels') ?? node))
      .filter(({ name }) => name === 'LabelName' || name === 'QuotedLabelName')
      .map((each) => (each.name === 'LabelName' ? textOf(each) : string(each)));

  const argumentsOf = (node: SyntaxNode): readonly SyntaxNode[] =>
    childrenOf(child(node, 'FunctionCallBody') ?? node).filter(({ name }) => name !== 'LineComment');

  const aggregateOf = (node: SyntaxNode, depth: number): Expr => {
    const opNode = child(node, 'AggregateOp') ?? node;
    const op = textOf(opNode).toLowerCase();
    if (!isAggregate(op)) return fail(opNode, `${op} is not answered here; there are ${aggregateOps.join(', ')}`);
    const args = argumentsOf(node);
    const parameterType = parameterTypes[op];
    const wanted = parameterType === undefined ? 1 : 2;
    const last = args.at(-1);
    const [first] = args;
    if (args.length !== wanted || first === undefined || last === undefined) {
      const before = parameterType === 'string' ? 'a text and ' : parameterType === 'scalar' ? 'a number and ' : '';
      return fail(node, `${op} takes ${before}a vector`);
    }
    if (op === 'count_values' && first.name === 'StringLiteral' && stringOf(textOf(first)) === null) {
      return fail(first, `invalid label name ${textOf(first)}`);
    }
    const of = expect(last, read(last, depth + 1), ['vector'], op);
    const parameter = parameterType === undefined ? null : expect(first, read(first, depth + 1), [parameterType], op);
    return { kind: 'aggregate', op, parameter, of, grouping: groupingOf(node), place: placeOf(text, first.from) };
  };

  const groupingOf = (node: SyntaxNode): Grouping => {
    const modifier = child(node, 'AggregateModifier');
    if (modifier === null) return { by: true, labels: [] };
    return { by: child(modifier, 'By') !== null, labels: labelsOf(modifier) };
  };

  const callOf = (node: SyntaxNode, depth: number): Expr => {
    const nameNode = child(node, 'FunctionIdentifier') ?? node;
    const name = textOf(nameNode);
    if (!isFunction(name)) {
      return fail(nameNode, `${name}() is not answered here; there are ${Object.keys(functions).join(', ')}`);
    }
    const { takes, optional = 0, repeats = false }: Signature = functions[name];
    const args = argumentsOf(node);
    if (args.length < takes.length - optional || (args.length > takes.length && !repeats)) {
      const min = takes.length - optional;
      const count = repeats ? `${min} or more` : optional > 0 ? `${min} to ${takes.length}` : `${min}`;
      return fail(node, `${name}() takes ${count} ${count === '1' ? 'argument' : 'arguments'}, not ${args.length}`);
    }
    if (name === 'start' || name === 'end') {
      return { kind: 'number', value: (name === 'start' ? times.startMs : times.endMs) / 1000 };
    }
    if (name === 'step') return { kind: 'number', value: times.stepMs / 1000 };
    if (name === 'range') return { kind: 'number', value: (times.endMs - times.startMs) / 1000 };
    return {
      kind: 'call',
      name,
      args: args.map((each, index) =>
        expect(each, read(each, depth + 1), [takes[index] ?? takes.at(-1) ?? 'vector'], `${name}()`),
      ),
      places: args.map(({ from }) => placeOf(text, from)),
    };
  };

  return read;
}

/**
 * The grammar applies an offset or `@` to the whole preceding expression, but it belongs only to the selector or subquery
 * directly before it. Returns null if there is none, or if it has one already.
 */
function shifted(expr: Expr, shift: Partial<Shift>): Expr | null {
  const fits = ({ offsetMs, atMs }: Shift): boolean => (shift.offsetMs === undefined ? atMs === null : offsetMs === 0);
  switch (expr.kind) {
    case 'selector':
    case 'subquery':
      return fits(expr) ? { ...expr, ...shift } : null;
    case 'range':
      return fits(expr.selector) ? { ...expr, selector: { ...expr.selector, ...shift } } : null;
    case 'binary': {
      const right = shifted(expr.right, shift);
      return right === null ? null : { ...expr, right };
    }
    case 'negate': {
      const of = shifted(expr.of, shift);
      return of === null ? null : { ...expr, of };
    }
    default:
      return null;
  }
}

/** Whether the matcher excludes series without the label. A selector needs at least one such matcher. */
function narrows(matcher: Matcher): boolean {
  switch (matcher.op) {
    case '=':
      return matcher.value !== '';
    case '!=':
      return matcher.value === '';
    case '=~':
      return !matcher.test('');
    case '!~':
      return matcher.test('');
    default:
      return matcher satisfies never;
  }
}

function among<T extends string>(all: readonly T[]) {
  return (text: string): text is T => (all as readonly string[]).includes(text);
}

const isAggregate = among<AggregateOp>(aggregateOps);
const isComparison = among(comparisonOps);
const isSet = among(setOps);
const isBinary = among<BinaryOp>([...arithmeticOps, ...comparisonOps, ...setOps]);
const parameterTypes: Partial<Readonly<Record<AggregateOp, 'scalar' | 'string'>>> = {
  topk: 'scalar',
  bottomk: 'scalar',
  limitk: 'scalar',
  quantile: 'scalar',
  count_values: 'string',
};

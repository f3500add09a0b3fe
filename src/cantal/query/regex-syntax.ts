/**
 * Reads regular expressions: the syntax of JavaScript with the flag `u`, without back-references and look-around, and
 * the flags of RE2 for a group or the rest of one, as `(?i)` and `(?s:…)`.
 */
export type Range = readonly [from: number, to: number];

export interface CharSet {
  readonly ranges: readonly Range[];
  readonly negated: boolean;
}

export type Assertion = 'start' | 'end' | 'wordBoundary' | 'noWordBoundary';

export type Node =
  | { readonly kind: 'empty' }
  | { readonly kind: 'set'; readonly set: CharSet }
  | { readonly kind: 'assert'; readonly assertion: Assertion }
  | { readonly kind: 'all'; readonly parts: readonly Node[] }
  | { readonly kind: 'any'; readonly parts: readonly Node[] }
  | { readonly kind: 'group'; readonly node: Node; readonly index: number }
  | {
      readonly kind: 'repeat';
      readonly node: Node;
      readonly min: number;
      readonly max: number;
      /** As few repetitions as possible. This affects only groups, not whether a text matches. */
      readonly lazy: boolean;
    };

export interface Syntax {
  readonly root: Node;
  /** Names of the capturing groups; '' if a group has no name. */
  readonly groups: readonly string[];
}

/** The pattern is invalid or not supported. */
export class Bad extends Error {}

const maxRepetitions = 1_000;

const digits: readonly Range[] = [[0x30, 0x39]];
export const word: readonly Range[] = [
  [0x30, 0x39],
  [0x41, 0x5a],
  [0x5f, 0x5f],
  [0x61, 0x7a],
];
/** WhiteSpace and LineTerminator of ECMA-262. */
const space: readonly Range[] = [
  [0x09, 0x0d],
  [0x20, 0x20],
  [0xa0, 0xa0],
  [0x1680, 0x1680],
  [0x2000, 0x200a],
  [0x2028, 0x2029],
  [0x202f, 0x202f],
  [0x205f, 0x205f],
  [0x3000, 0x3000],
  [0xfeff, 0xfeff],
];
const lineEnds: readonly Range[] = [
  [0x0a, 0x0a],
  [0x0d, 0x0d],
  [0x2028, 0x2029],
];
const controls: Readonly<Record<string, number>> = { t: 9, n: 10, v: 11, f: 12, r: 13, 0: 0 };

/** Throws Bad. */
export function parseRegex(pattern: string): Syntax {
  const chars = [...pattern];
  const groups: string[] = [];
  let at = 0;
  let flags = { ignoreCase: false, dotAll: false };
  const peek = () => chars[at];
  const eat = (char: string): boolean => {
    if (chars[at] !== char) return false;
    at += 1;
    return true;
  };
  const fail = (reason: string): never => {
    throw new Bad(`${reason} at character ${at + 1}`);
  };

  const alternatives = (): Node => {
    const parts = [sequence()];
    while (eat('|')) parts.push(sequence());
    return parts.length === 1 ? (parts[0] ?? { kind: 'empty' }) : { kind: 'any', parts };
  };

  const sequence = (): Node => {
    const parts: Node[] = [];
    while (at < chars.length && peek() !== '|' && peek() !== ')') parts.push(repeated());
    return { kind: 'all', parts };
  };

  const repeated = (): Node => {
    const node = atom();
    const times = quantifier();
    if (times === null) return node;
    if (node.kind === 'assert') fail('nothing to repeat');
    return { kind: 'repeat', node, ...times, lazy: eat('?') };
  };

  const quantifier = (): { min: number; max: number } | null => {
    if (eat('*')) return { min: 0, max: Number.POSITIVE_INFINITY };
    if (eat('+')) return { min: 1, max: Number.POSITIVE_INFINITY };
    if (eat('?')) return { min: 0, max: 1 };
    if (!eat('{')) return null;
    const min = number() ?? fail('a number is missing');
    let max = min;
    if (eat(',')) max = number() ?? Number.POSITIVE_INFINITY;
    if (!eat('}')) fail('"}" is missing');
    if (max < min) fail('a repetition with its limits swapped');
    if (min > maxRepetitions || (Number.isFinite(max) && max > maxRepetitions)) {
      fail(`more than ${maxRepetitions} repetitions`);
    }
    return { min, max };
  };

  const number = (): number | null => {
    let text = '';
    while (/^\d$/.test(peek() ?? '')) text += chars[at++];
    return text === '' ? null : Number(text);
  };

  const atom = (): Node => {
    const char = chars[at++] ?? fail('the end of the pattern');
    switch (char) {
      case '(':
        return group();
      case '[':
        return set(charClass());
      case '.':
        return { kind: 'set', set: { ranges: flags.dotAll ? [] : lineEnds, negated: true } };
      case '^':
        return { kind: 'assert', assertion: 'start' };
      case '$':
        return { kind: 'assert', assertion: 'end' };
      case '\\':
        if (eat('b')) return { kind: 'assert', assertion: 'wordBoundary' };
        if (eat('B')) return { kind: 'assert', assertion: 'noWordBoundary' };
        return set(escaped());
      case '*':
      case '+':
      case '?':
      case '{':
        return fail('nothing to repeat');
      case ']':
      case '}':
        return fail(`"${char}" must be written "\\${char}"`);
      default:
        return set(single(char));
    }
  };

  const set = (chosen: CharSet): Node => ({ kind: 'set', set: flags.ignoreCase ? inBothCases(chosen) : chosen });

  const group = (): Node => {
    const before = flags;
    const close = (): Node => {
      const inner = alternatives();
      if (!eat(')')) fail('")" is missing');
      flags = before;
      return inner;
    };
    if (eat('?')) {
      if (eat(':')) return close();
      if (!eat('P') && peek() !== '<') return flagged(close);
      if (!eat('<') || peek() === '=' || peek() === '!') fail('look-around is not supported');
    } else {
      const index = groups.push('') - 1;
      return { kind: 'group', node: close(), index };
    }
    let name = '';
    while (/^\w$/.test(peek() ?? '')) name += chars[at++];
    if (name === '' || !eat('>')) fail('a name of a group is missing');
    const index = groups.push(name) - 1;
    return { kind: 'group', node: close(), index };
  };

  /** `(?is-i)` changes the flags of the rest of the enclosing group, `(?i:…)` those of its own content. */
  const flagged = (close: () => Node): Node => {
    let on = true;
    for (;;) {
      if (eat('-')) on = false;
      else if (eat('i')) flags = { ...flags, ignoreCase: on };
      else if (eat('s')) flags = { ...flags, dotAll: on };
      else if (eat(')')) return { kind: 'empty' };
      else if (eat(':')) return close();
      else fail('look-around is not supported, and of flags only i and s');
    }
  };

  const escaped = (): CharSet => {
    const char = chars[at++] ?? fail('"\\" at the end');
    switch (char) {
      case 'd':
      case 'D':
        return { ranges: digits, negated: char === 'D' };
      case 'w':
      case 'W':
        return { ranges: word, negated: char === 'W' };
      case 's':
      case 'S':
        return { ranges: space, negated: char === 'S' };
      case 'x':
        return hex(2);
      case 'u':
        return hex(4);
      default: {
        const control = controls[char];
        if (char === '0' && /^\d$/.test(peek() ?? '')) fail('octal numbers are not supported');
        if (control !== undefined) return { ranges: [[control, control]], negated: false };
        if (/^[1-9]$/.test(char)) fail('back-references are not supported');
        if (!/^[\^$\\.*+?()[\]{}|/-]$/.test(char)) fail(`"\\${char}" is not known`);
        return single(char);
      }
    }
  };

  const hex = (length: number): CharSet => {
    const text = chars.slice(at, at + length).join('');
    if (text.length !== length || !/^[0-9a-f]+$/i.test(text)) fail(`${length} hex digits are missing`);
    at += length;
    const code = Number.parseInt(text, 16);
    return { ranges: [[code, code]], negated: false };
  };

  const charClass = (): CharSet => {
    const negated = eat('^');
    const ranges: Range[] = [];
    while (!eat(']')) {
      if (at >= chars.length) fail('"]" is missing');
      const first = member();
      const from = onlyCode(first);
      if (peek() !== '-' || chars[at + 1] === ']' || chars[at + 1] === undefined) {
        ranges.push(...plain(first));
        continue;
      }
      at += 1;
      const to = onlyCode(member());
      if (from === null || to === null || to < from) fail('a bad range');
      else ranges.push([from, to]);
    }
    return { ranges, negated };
  };

  const member = (): CharSet => {
    const char = chars[at++] ?? fail('"]" is missing');
    return char === '\\' ? escaped() : single(char);
  };

  const root = alternatives();
  if (at < chars.length) fail('")" without "("');
  return { root, groups };
}

/** Ranges with more characters than this are alphabets without cases, or contain both. */
const largestFolded = 1_000;

function inBothCases({ ranges, negated }: CharSet): CharSet {
  const all: Range[] = [...ranges];
  for (const [from, to] of ranges) {
    if (to - from > largestFolded) continue;
    for (let code = from; code <= to; code++) {
      const char = String.fromCodePoint(code);
      for (const other of [char.toLowerCase(), char.toUpperCase()]) {
        const folded = onlyCode(single(other));
        if (other !== char && [...other].length === 1 && folded !== null) all.push([folded, folded]);
      }
    }
  }
  return { ranges: all, negated };
}

function single(char: string): CharSet {
  const code = char.codePointAt(0) ?? 0;
  return { ranges: [[code, code]], negated: false };
}

function onlyCode({ ranges, negated }: CharSet): number | null {
  const [first] = ranges;
  return !negated && ranges.length === 1 && first !== undefined && first[0] === first[1] ? first[0] : null;
}

/** Within brackets, a negated set becomes the ranges between its own. */
function plain({ ranges, negated }: CharSet): readonly Range[] {
  if (!negated) return ranges;
  const others: Range[] = [];
  let next = 0;
  for (const [from, to] of ranges) {
    if (from > next) others.push([next, from - 1]);
    next = to + 1;
  }
  others.push([next, 0x10ffff]);
  return others;
}

import { wordClass } from './rust-regex-class.ts';

// Matches a regex in linear time, like the Rust engine that the patterns were written for. It follows all paths through
// the pattern at once and caches the transition for each character (a lazy DFA).

export type Assertion = 'start' | 'end' | 'line-start' | 'line-end' | 'boundary' | 'no-boundary';

export type RegexNode =
  /** One character, as a JavaScript class with the flag v. */
  | { readonly kind: 'letter'; readonly source: string; readonly ignoreCase: boolean }
  | { readonly kind: 'assertion'; readonly which: Assertion }
  | { readonly kind: 'sequence'; readonly parts: readonly RegexNode[] }
  | { readonly kind: 'either'; readonly branches: readonly RegexNode[] }
  /** `max` is null for an unbounded repetition. */
  | { readonly kind: 'repeat'; readonly item: RegexNode; readonly min: number; readonly max: number | null };

type Instruction =
  | { readonly kind: 'letter'; readonly regex: RegExp; readonly next: number }
  | { readonly kind: 'assertion'; readonly which: Assertion; readonly next: number }
  | { readonly kind: 'split'; readonly next: number[] }
  | { readonly kind: 'match' };

export interface RegexProgram {
  /** Whether it matches anywhere in a text. */
  matches(text: string): boolean;
  /** True only if every text with this prefix matches. */
  matchesWhateverFollows(text: string): boolean;
}

/** Nested repetitions multiply the size: `(a{1000}){1000}`. */
const maxInstructions = 10_000;
const maxStates = 1_000;
const asciiLetters = 128;

/** The kind of character next to a position; `unknown`: any character may follow. */
type Neighbour = 'edge' | 'newline' | 'word' | 'other' | 'unknown';

interface State {
  readonly before: Neighbour;
  /** The active instructions, sorted. */
  readonly at: readonly number[];
  /** Transitions for ASCII characters by code, and for other characters; null: matched. */
  readonly ascii: (State | null | undefined)[];
  readonly next: Map<string, State | null>;
  readonly ends: Map<'edge' | 'unknown', boolean>;
}

/** Null: the pattern is too large. */
export function regexProgram(pattern: RegexNode): RegexProgram | null {
  const instructions: Instruction[] = [{ kind: 'match' }];
  const start = assemble(instructions, pattern, 0);
  if (start === null) return null;
  const word = new RegExp(`^${wordClass}$`, 'v');
  const neighbour = (letter: string): Neighbour => (letter === '\n' ? 'newline' : word.test(letter) ? 'word' : 'other');

  let states = new Map<string, State>();
  const stateOf = (before: Neighbour, at: readonly number[]): State => {
    const id = `${before} ${at.join()}`;
    const known = states.get(id);
    if (known !== undefined) return known;
    if (states.size >= maxStates) states = new Map();
    const state: State = { before, at, ascii: Array(asciiLetters), next: new Map(), ends: new Map() };
    states.set(id, state);
    return state;
  };

  /** The character instructions reachable from a state; null if the pattern has matched. */
  const reachable = (state: State, after: Neighbour): readonly (Instruction & { kind: 'letter' })[] | null => {
    const letters: (Instruction & { kind: 'letter' })[] = [];
    const seen = new Set<number>();
    const todo = [...state.at];
    for (let index = todo.pop(); index !== undefined; index = todo.pop()) {
      const instruction = instructions[index];
      if (instruction === undefined || seen.has(index)) continue;
      seen.add(index);
      if (instruction.kind === 'match') return null;
      if (instruction.kind === 'letter') letters.push(instruction);
      else if (instruction.kind === 'split') todo.push(...instruction.next);
      else if (holds(instruction.which, state.before, after)) todo.push(instruction.next);
    }
    return letters;
  };

  const step = (state: State, letter: string): State | null => {
    const after = neighbour(letter);
    const letters = reachable(state, after);
    if (letters === null) return null;
    // A match may start at any position.
    const at = new Set([start]);
    for (const { regex, next } of letters) if (regex.test(letter)) at.add(next);
    return stateOf(
      after,
      [...at].sort((a, b) => a - b),
    );
  };

  const run = (text: string, end: 'edge' | 'unknown'): boolean => {
    let state = stateOf('edge', [start]);
    for (let at = 0; at < text.length;) {
      const code = text.charCodeAt(at);
      const letter = code < asciiLetters ? null : String.fromCodePoint(text.codePointAt(at) ?? code);
      let next = letter === null ? state.ascii[code] : state.next.get(letter);
      if (next === undefined) {
        next = step(state, letter ?? String.fromCharCode(code));
        if (letter === null) state.ascii[code] = next;
        else state.next.set(letter, next);
      }
      if (next === null) return true;
      state = next;
      at += letter?.length ?? 1;
    }
    let matched = state.ends.get(end);
    if (matched === undefined) {
      matched = reachable(state, end) === null;
      state.ends.set(end, matched);
    }
    return matched;
  };
  return {
    matches: (text) => run(text, 'edge'),
    matchesWhateverFollows: (text) => run(text, 'unknown'),
  };
}

function holds(which: Assertion, before: Neighbour, after: Neighbour): boolean {
  switch (which) {
    case 'start':
      return before === 'edge';
    case 'end':
      return after === 'edge';
    case 'line-start':
      return before === 'edge' || before === 'newline';
    case 'line-end':
      return after === 'edge' || after === 'newline';
    case 'boundary':
      return after !== 'unknown' && (before === 'word') !== (after === 'word');
    case 'no-boundary':
      return after !== 'unknown' && (before === 'word') === (after === 'word');
    default:
      return which satisfies never;
  }
}

/** Compiles a node that continues at instruction `next`. Returns its first instruction. */
function assemble(to: Instruction[], node: RegexNode, next: number): number | null {
  if (to.length > maxInstructions) return null;
  switch (node.kind) {
    case 'letter':
      return to.push({ kind: 'letter', regex: new RegExp(`^${node.source}$`, node.ignoreCase ? 'vi' : 'v'), next }) - 1;
    case 'assertion':
      return to.push({ kind: 'assertion', which: node.which, next }) - 1;
    case 'sequence':
      return node.parts.reduceRight<number | null>((at, part) => (at === null ? null : assemble(to, part, at)), next);
    case 'either': {
      const branches: number[] = [];
      for (const branch of node.branches) {
        const at = assemble(to, branch, next);
        if (at === null) return null;
        branches.push(at);
      }
      return to.push({ kind: 'split', next: branches }) - 1;
    }
    case 'repeat':
      return assembleRepeat(to, node, next);
    default:
      return node satisfies never;
  }
}

function assembleRepeat(to: Instruction[], node: Extract<RegexNode, { kind: 'repeat' }>, next: number): number | null {
  const { item, min, max } = node;
  let at: number | null = next;
  if (max === null) {
    const ways = [next];
    const loop = to.push({ kind: 'split', next: ways }) - 1;
    const again = assemble(to, item, loop);
    if (again === null) return null;
    ways.push(again);
    at = loop;
  }
  for (let count = min; count < (max ?? min) && at !== null; count++) {
    const once = assemble(to, item, at);
    at = once === null ? null : to.push({ kind: 'split', next: [next, once] }) - 1;
  }
  for (let count = 0; count < min && at !== null; count++) at = assemble(to, item, at);
  return at;
}

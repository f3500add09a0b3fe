import { type Assertion, Bad, type CharSet, type Node, parseRegex, word } from './regex-syntax.ts';

/**
 * Regular expressions that match in linear time (Thompson's algorithm, which follows all alternatives at once without
 * backtracking). This is necessary because patterns come from the network and run on the event loop. The syntax is that
 * of JavaScript with the flag `u`, without back-references and look-around. Matching is unanchored.
 */
export type Regex = (text: string) => boolean;

export type RegexResult =
  | { readonly kind: 'regex'; readonly test: Regex; readonly program: RegexProgram }
  | { readonly kind: 'bad'; readonly reason: string };

/** The same pattern for native code: a text to search for, or the result of programOf(). */
export type RegexProgram = string | Int32Array;

/** Long enough for a list of about fifty names. */
export const maxPatternLength = 500;
/** Counted repetitions are expanded, so this limits the cost of a step over one character. */
const maxInstructions = 2_000;

export type Instruction =
  | { readonly kind: 'set'; readonly set: CharSet }
  | { readonly kind: 'assert'; readonly assertion: Assertion }
  | { kind: 'split'; first: number; second: number }
  | { kind: 'jump'; to: number }
  /** Stores the position in a slot. Only with groups. */
  | { readonly kind: 'save'; readonly slot: number }
  | { readonly kind: 'match' };

export function compileRegex(pattern: string): RegexResult {
  if (pattern.length > maxPatternLength) return { kind: 'bad', reason: `longer than ${maxPatternLength} characters` };
  if (!/[\\^$.*+?()[\]{}|]/.test(pattern)) {
    return { kind: 'regex', test: (text) => text.includes(pattern), program: pattern };
  }
  try {
    const program = compile(parseRegex(pattern).root, false);
    return { kind: 'regex', test: (text) => run(program, text), program: programOf(program) };
  } catch (error) {
    if (error instanceof Bad) return { kind: 'bad', reason: error.message };
    throw error;
  }
}

/** So many names are remembered. Hosts have some thousand. */
const maxAnswers = 50_000;

/** For patterns that are matched with the names of all series again and again. */
export function remembering(test: Regex): Regex {
  const answers = new Map<string, boolean>();
  return (text) => {
    const known = answers.get(text);
    if (known !== undefined) return known;
    if (answers.size >= maxAnswers) answers.clear();
    const answer = test(text);
    answers.set(text, answer);
    return answer;
  };
}

/** With `groups`, the program also stores where each group begins and ends. Throws Bad. */
export function compile(root: Node, groups: boolean): readonly Instruction[] {
  const program: Instruction[] = [];
  let steps = 0;
  const emit = <T extends Instruction>(instruction: T): T => {
    program.push(instruction);
    return instruction;
  };

  /** Continues with the next instruction, or leaves the repetition; a lazy one tries the latter first. */
  const leave = (lazy: boolean): ((end: number) => void) => {
    const next = program.length + 1;
    const split = emit({ kind: 'split', first: next, second: next });
    return (end) => {
      if (lazy) split.first = end;
      else split.second = end;
    };
  };

  const write = (node: Node): void => {
    // Repeated empty parts generate no instructions, but take time here.
    steps += 1;
    if (steps > 4 * maxInstructions || program.length > maxInstructions) throw new Bad('too large when written out');
    switch (node.kind) {
      case 'empty':
        return;
      case 'set':
      case 'assert':
        emit(node);
        return;
      case 'all':
        for (const part of node.parts) write(part);
        return;
      case 'group':
        if (groups) emit({ kind: 'save', slot: 2 * node.index });
        write(node.node);
        if (groups) emit({ kind: 'save', slot: 2 * node.index + 1 });
        return;
      case 'any': {
        const exits = node.parts.map((part, index) => {
          if (index === node.parts.length - 1) {
            write(part);
            return null;
          }
          const split = emit({ kind: 'split', first: program.length + 1, second: 0 });
          write(part);
          const exit = emit({ kind: 'jump', to: 0 });
          split.second = program.length;
          return exit;
        });
        for (const exit of exits) if (exit !== null) exit.to = program.length;
        return;
      }
      case 'repeat': {
        for (let n = 0; n < node.min; n++) write(node.node);
        if (Number.isFinite(node.max)) {
          const splits: ((end: number) => void)[] = [];
          for (let n = node.min; n < node.max; n++) {
            splits.push(leave(node.lazy));
            write(node.node);
          }
          for (const end of splits) end(program.length);
          return;
        }
        const start = program.length;
        const end = leave(node.lazy);
        write(node.node);
        emit({ kind: 'jump', to: start });
        end(program.length);
        return;
      }
      default:
        node satisfies never;
    }
  };

  write(root);
  emit({ kind: 'match' });
  return program;
}

const assertions: readonly Assertion[] = ['start', 'end', 'wordBoundary', 'noWordBoundary'];

/**
 * The number of instructions, three numbers for each, and the ranges of the sets. native/scanner/export/pattern.cc runs
 * this program.
 */
function programOf(program: readonly Instruction[]): Int32Array {
  const ranges: number[] = [];
  const rangesAt = 1 + 3 * program.length;
  const numbers = program.flatMap((instruction): readonly [number, number, number] => {
    switch (instruction.kind) {
      case 'match':
        return [0, 0, 0];
      case 'jump':
        return [1, instruction.to, 0];
      case 'split':
        return [2, instruction.first, instruction.second];
      case 'save':
        throw new Error('stellwerk: native code has no groups');
      case 'assert':
        return [3, assertions.indexOf(instruction.assertion), 0];
      case 'set': {
        const at = rangesAt + ranges.length;
        ranges.push(...instruction.set.ranges.flat());
        return [instruction.set.negated ? 5 : 4, at, instruction.set.ranges.length];
      }
      default:
        return instruction satisfies never;
    }
  });
  return Int32Array.from([program.length, ...numbers, ...ranges]);
}

function run(program: readonly Instruction[], text: string): boolean {
  const codes = Array.from(text, (char) => char.codePointAt(0) ?? 0);
  /** Position + 1 at which an instruction was last reached. This set needs no clearing. */
  const reached = new Uint32Array(program.length);
  const pending: number[] = [];
  let current: number[] = [];
  let next: number[] = [];

  /** Follows all instructions that consume no character. Returns true if that reaches a match. */
  const follow = (from: number, position: number, into: number[]): boolean => {
    pending.push(from);
    for (let index = pending.pop(); index !== undefined; index = pending.pop()) {
      if (reached[index] === position + 1) continue;
      reached[index] = position + 1;
      const instruction = program[index];
      if (instruction === undefined) continue;
      switch (instruction.kind) {
        case 'match':
          pending.length = 0;
          return true;
        case 'jump':
          pending.push(instruction.to);
          break;
        case 'save':
          pending.push(index + 1);
          break;
        case 'split':
          pending.push(instruction.second, instruction.first);
          break;
        case 'assert':
          if (holds(instruction.assertion, codes, position)) pending.push(index + 1);
          break;
        case 'set':
          into.push(index);
          break;
        default:
          instruction satisfies never;
      }
    }
    return false;
  };

  for (let position = 0; position <= codes.length; position++) {
    // Matching is unanchored, so a match may start at each position.
    if (follow(0, position, current)) return true;
    const code = codes[position];
    if (code === undefined) return false;
    for (const index of current) {
      const instruction = program[index];
      if (instruction?.kind !== 'set' || !contains(instruction.set, code)) continue;
      if (follow(index + 1, position + 1, next)) return true;
    }
    [current, next] = [next, current];
    next.length = 0;
  }
  return false;
}

export function contains({ ranges, negated }: CharSet, code: number): boolean {
  return ranges.some(([from, to]) => code >= from && code <= to) !== negated;
}

export function holds(assertion: Assertion, codes: readonly number[], position: number): boolean {
  switch (assertion) {
    case 'start':
      return position === 0;
    case 'end':
      return position === codes.length;
    case 'wordBoundary':
      return isWord(codes[position - 1]) !== isWord(codes[position]);
    case 'noWordBoundary':
      return isWord(codes[position - 1]) === isWord(codes[position]);
    default:
      return assertion satisfies never;
  }
}

function isWord(code: number | undefined): boolean {
  return code !== undefined && contains({ ranges: word, negated: false }, code);
}

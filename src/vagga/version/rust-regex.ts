import { type Assertion, type RegexNode, type RegexProgram, regexProgram } from './regex-program.ts';
import { classOf, type Escape, escapeLiteral, escapeOf } from './rust-regex-class.ts';

// Regexes in vagga.yaml use the syntax of Rust's regex crate. Callers never need the position of a match, so greediness
// and capture groups do not matter.

export type RustRegex = RegexProgram;

export type Compiled =
  { readonly kind: 'regex'; readonly regex: RustRegex } | { readonly kind: 'invalid'; readonly message: string };

interface Flags {
  readonly multiLine: boolean;
  readonly dotAll: boolean;
  readonly extended: boolean;
  readonly ignoreCase: boolean;
}

class Refused extends Error {}

interface Parser {
  readonly pattern: string;
  at: number;
  depth: number;
}

const deepest = 200;

function sequence(parts: readonly RegexNode[]): RegexNode {
  return { kind: 'sequence', parts };
}
function assertion(which: Assertion): RegexNode {
  return { kind: 'assertion', which };
}
function letter(source: string, { ignoreCase }: Flags): RegexNode {
  return { kind: 'letter', source, ignoreCase };
}

export function compileRustRegex(pattern: string): Compiled {
  const parser: Parser = { pattern, at: 0, depth: 0 };
  try {
    const node = alternation(parser, { multiLine: false, dotAll: false, extended: false, ignoreCase: false });
    if (parser.at < pattern.length) throw new Refused('a ) too many');
    const regex = regexProgram(node);
    if (regex === null) throw new Refused('repetitions that make it too large');
    return { kind: 'regex', regex };
  } catch (error) {
    // A SyntaxError means that JavaScript rejects something our parser accepted, such as an unknown \p{…}.
    if (!(error instanceof Refused || error instanceof SyntaxError)) throw error;
    const place = error instanceof Refused ? ` at character ${parser.at + 1}` : '';
    return { kind: 'invalid', message: `regex ${JSON.stringify(pattern)}: ${error.message}${place}` };
  }
}

function alternation(parser: Parser, given: Flags): RegexNode {
  if (++parser.depth > deepest) throw new Refused('nested too deep');
  const branches: RegexNode[] = [];
  let flags = given;
  let parts: RegexNode[] = [];
  for (;;) {
    skipComments(parser, flags);
    const char = peek(parser);
    if (char === undefined || char === ')') break;
    if (char === '|') {
      parser.at++;
      branches.push(sequence(parts));
      parts = [];
      continue;
    }
    const change = flagGroup(parser, flags);
    if (change !== null) {
      flags = change;
      continue;
    }
    parts.push(repeated(parser, flags));
  }
  branches.push(sequence(parts));
  parser.depth--;
  return { kind: 'either', branches };
}

function repeated(parser: Parser, flags: Flags): RegexNode {
  let atom = oneAtom(parser, flags);
  for (;;) {
    skipComments(parser, flags);
    const quantifier = /^(?:[*+?]|\{\s*\d+\s*(?:,\s*\d*\s*)?\})/.exec(parser.pattern.slice(parser.at))?.[0];
    if (quantifier === undefined) break;
    parser.at += quantifier.length;
    if (peek(parser) === '?') parser.at++; // lazy
    const { min, max } = bounds(quantifier);
    if (min > 1000 || (max ?? 0) > 1000) throw new Refused('a repetition of more than 1000');
    if (max !== null && max < min) throw new Refused('a repetition whose minimum exceeds its maximum');
    atom = { kind: 'repeat', item: atom, min, max };
  }
  if (peek(parser) === '{') throw new Refused('a { that repeats nothing; write \\{');
  return atom;
}

function bounds(quantifier: string): { readonly min: number; readonly max: number | null } {
  if (quantifier === '*') return { min: 0, max: null };
  if (quantifier === '+') return { min: 1, max: null };
  if (quantifier === '?') return { min: 0, max: 1 };
  const [min = 0, max = quantifier.includes(',') ? null : min] = quantifier.match(/\d+/g)?.map(Number) ?? [];
  return { min, max };
}

function oneAtom(parser: Parser, flags: Flags): RegexNode {
  const char = peek(parser) ?? '';
  switch (char) {
    case '(':
      return group(parser, flags);
    case '[':
      return letter(classOf(parser, flags.extended, refuse), flags);
    case '*':
    case '+':
    case '?':
      throw new Refused(`a ${char} that repeats nothing`);
    case '.':
      parser.at++;
      return letter(flags.dotAll ? '[^]' : '[^\\n]', flags);
    case '^':
      parser.at++;
      return assertion(flags.multiLine ? 'line-start' : 'start');
    case '$':
      parser.at++;
      return assertion(flags.multiLine ? 'line-end' : 'end');
    case '\\':
      return nodeOfEscape(escapeOf(parser, refuse), flags);
    default:
      parser.at += char.length;
      return letter(escapeLiteral(char), flags);
  }
}

function nodeOfEscape(found: Escape, flags: Flags): RegexNode {
  switch (found.kind) {
    case 'literal':
      return letter(escapeLiteral(found.char), flags);
    case 'class':
      return letter(found.source, flags);
    case 'start':
    case 'end':
      return assertion(found.kind);
    case 'boundary':
      return assertion(found.negated ? 'no-boundary' : 'boundary');
    default:
      return found satisfies never;
  }
}

function group(parser: Parser, flags: Flags): RegexNode {
  const rest = parser.pattern.slice(parser.at);
  if (/^\(\?<?[=!]/.test(rest)) throw new Refused('look-around, which these regexes do not have');
  let inner = flags;
  const named = /^\(\?P?<[A-Za-z_][\w.[\]]*>/.exec(rest)?.[0];
  const flagged = /^\(\?([a-zA-Z-]*):/.exec(rest);
  if (named !== undefined) parser.at += named.length;
  else if (flagged !== null) {
    inner = changed(flags, flagged[1] ?? '');
    parser.at += flagged[0].length;
  } else if (rest.startsWith('(?')) throw new Refused('an unknown kind of group');
  else parser.at++;
  const content = alternation(parser, inner);
  if (peek(parser) !== ')') throw new Refused('a ( without its )');
  parser.at++;
  return content;
}

/** Parses flags such as `(?s)`, which apply to the rest of the group. */
function flagGroup(parser: Parser, flags: Flags): Flags | null {
  const match = /^\(\?([a-zA-Z-]+)\)/.exec(parser.pattern.slice(parser.at));
  if (match === null) return null;
  const result = changed(flags, match[1] ?? '');
  parser.at += match[0].length;
  return result;
}

function changed(flags: Flags, letters: string): Flags {
  const result = { ...flags };
  let on = true;
  for (const letter of letters) {
    if (letter === '-') on = false;
    else if (letter === 'm') result.multiLine = on;
    else if (letter === 's') result.dotAll = on;
    else if (letter === 'x') result.extended = on;
    else if (letter === 'U' || (letter === 'u' && on))
      continue; // greediness does not matter; Unicode is on anyway
    else if (letter === 'i') result.ignoreCase = on;
    else throw new Refused(`the flag ${letter}`);
  }
  return result;
}

function skipComments(parser: Parser, flags: Flags): void {
  if (!flags.extended) return;
  parser.at += /^(?:\s|#[^\n]*)*/.exec(parser.pattern.slice(parser.at))?.[0].length ?? 0;
}

function peek(parser: Parser): string | undefined {
  const code = parser.pattern.codePointAt(parser.at);
  return code === undefined ? undefined : String.fromCodePoint(code);
}

function refuse(message: string): never {
  throw new Refused(message);
}

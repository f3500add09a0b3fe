// The usual parsers skip lines that they do not understand, and cut a value at any #. Both would lose a secret silently.

import { decodeText } from '../../base/decode-text.ts';
import { secretNamePattern } from './names.ts';

/** Every node holds the sealed values of all apps in its schedule. */
export const maxValueBytes = 16 * 1024;
export const tooLong = `a secret has at most ${maxValueBytes / 1024} KiB`;
/** Leaves room for comments. */
export const maxFileBytes = 256 * 1024;

type Dotenv =
  | { readonly values: ReadonlyMap<string, string> }
  /** Never contains text of the file, which may be a secret. */
  | { readonly line: number; readonly problem: string };

const blank = /[ \t]*(?:#[^\n]*)?(?:\n|$)/y;
const assignment = /[ \t]*(?:export[ \t]+)?([A-Za-z_]\w*)[ \t]*=/y;
const quote = /[ \t]*["'`]/y;
const quoted = /[ \t]*(?:"((?:[^"\\]|\\.)*)"|'([^']*)'|`([^`]*)`)/sy;
const restOfLine = /[^\n]*/y;
const escapes: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', '"': '"', '\\': '\\', $: '$' };

/** Reads NAME=VALUE lines. The last value of a name counts. Variables in values are not expanded. */
function parseDotenv(given: string): Dotenv {
  const text = given.replace(/\r\n?/g, '\n');
  const values = new Map<string, string>();
  let at = 0;
  const peek = (pattern: RegExp): RegExpExecArray | null => {
    pattern.lastIndex = at;
    return pattern.exec(text);
  };
  const take = (pattern: RegExp): RegExpExecArray | null => {
    const match = peek(pattern);
    at += match?.[0].length ?? 0;
    return match;
  };
  const mistake = (problem: string): Dotenv => ({ line: text.slice(0, at).split('\n').length, problem });

  while (at < text.length) {
    if (take(blank) !== null) continue;
    const name = take(assignment)?.[1];
    if (name === undefined) return mistake('expected NAME=VALUE, with only letters, digits and _ in the name');
    if (peek(quote) === null) {
      values.set(name, (take(restOfLine)?.[0] ?? '').replace(/[ \t]#.*/s, '').trim());
      continue;
    }
    const match = take(quoted);
    if (match === null) return mistake('the quote is not closed');
    if (take(blank) === null) return mistake('text follows the closing quote');
    const [, double, single, backtick] = match;
    values.set(name, double?.replace(/\\(.)/gs, (all, letter) => escapes[letter] ?? all) ?? single ?? backtick ?? '');
  }
  return { values };
}

/** Returns the values, or the words about a mistake that follow the name of the source. */
export function assignmentsIn(bytes: Uint8Array): ReadonlyMap<string, string> | string {
  const text = decodeText(bytes);
  if (text.includes('\0') || (text.includes('\ufffd') && !isUtf8(bytes))) return ' is not UTF-8 text';
  // A value in base64 ends with = and would otherwise be published as a name.
  if (/^\w+=+\s*$/.test(text)) return ' has a single value instead of NAME=VALUE lines';
  const parsed = parseDotenv(text);
  if ('problem' in parsed) return `, line ${parsed.line}: ${parsed.problem}`;
  if (parsed.values.size === 0) return ' has no NAME=VALUE line';
  for (const [name, value] of parsed.values) {
    if (!secretNamePattern.test(name)) return ' has a name with more than 90 characters';
    if (new TextEncoder().encode(value).length > maxValueBytes) return `, ${name}: ${tooLong}`;
  }
  return parsed.values;
}

function isUtf8(bytes: Uint8Array): boolean {
  try {
    new TextDecoder('utf-8', { fatal: true }).decode(bytes);
    return true;
  } catch {
    return false;
  }
}

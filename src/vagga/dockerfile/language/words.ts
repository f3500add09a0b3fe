// Splits the arguments of an instruction.
import { Mistake } from './mistake.ts';

/** Splits at white space outside of quotes. The words keep their quotes and escape characters. */
export function quotedWords(text: string, escapeCharacter: string): readonly string[] {
  const e = escapeCharacter === '\\' ? '\\\\' : escapeCharacter;
  return text.match(new RegExp(`(?:${e}.?|'[^']*'?|"(?:${e}.?|[^"${e}])*"?|\\S)+`, 'gs')) ?? [];
}

/** Splits at all white space, even inside quotes. */
export function plainWords(text: string): readonly string[] {
  return text.match(/[^ \t\v\f\r]+/g) ?? [];
}

/** Returns the first word and the rest. */
export function firstWord(text: string): readonly [string, string] {
  const [, first = '', rest = ''] = /^(\S*)\s*(.*)$/s.exec(text.trim()) ?? [];
  return [first, rest];
}

/** Returns the parts before and after the first `=`. */
export function nameAndValue(text: string): readonly [string, string | null] {
  const index = text.indexOf('=');
  return index < 0 ? [text, null] : [text.slice(0, index), text.slice(index + 1)];
}

/** Reads the exec form. Null: the text is not a JSON array, so it is the shell form. */
export function jsonWords(text: string): readonly string[] | null {
  if (!text.startsWith('[')) return null;
  let words: readonly unknown[];
  try {
    words = JSON.parse(text);
  } catch {
    return null;
  }
  if (words.every((word) => typeof word === 'string')) return words;
  throw new Mistake('a JSON array may contain only strings; put each element in double quotes');
}

// The usual parsers skip lines that they do not understand, and cut a value at any #. Both would lose a secret silently.

export type Dotenv =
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
export function parseDotenv(given: string): Dotenv {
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
    if (name === undefined) return mistake('expected NAME=VALUE');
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

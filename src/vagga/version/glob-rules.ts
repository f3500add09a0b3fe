// Rules of !Copy, !Depends and !Build work like an inverted .gitignore. A rule without `!` includes files and must
// start with `/`. A rule with `!` excludes files, at any depth unless it starts with `/`. A rule that ends with `/`
// matches folders and their content. Later rules win.
//
// Rules become regular expressions of JavaScript, because loading RE2 would delay each start that checks a version.

export interface Rule {
  readonly text: string;
  readonly takes: boolean;
  /** Matches the files of the rule, with paths such as `a/b`. */
  readonly file: RegExp;
  /** Null: matches no folder. Naming a folder does not include it; it is included along with its selected content. */
  readonly folder: RegExp | null;
  /** Matches the folders on the way to a match. Used only for including rules. */
  readonly mayBegin: RegExp;
}

export type ParsedRule =
  { readonly kind: 'rule'; readonly rule: Rule } | { readonly kind: 'invalid'; readonly message: string };

export const defaultRules: readonly string[] = [
  '!.git/',
  '!.hg/',
  '!.svn/',
  '!.vagga/',
  '!*.bak',
  '!*.orig',
  '!*~',
  '!#*#',
  '!.#*',
];

export function parseRule(text: string): ParsedRule {
  const invalid = (what: string): ParsedRule => ({ kind: 'invalid', message: `rule ${JSON.stringify(text)}: ${what}` });
  const takes = !text.startsWith('!');
  const pattern = takes ? text : text.slice(1);
  const anchored = pattern.startsWith('/');
  if (pattern === '') return invalid('empty');
  if (takes && !anchored) return invalid('a rule that takes files starts with /, as /src/');
  const folders = pattern.endsWith('/') && !endsEscaped(pattern.slice(0, -1));
  const words = splitParts(pattern).filter((part) => part !== '');
  if (words.some((word) => word === '.' || word === '..')) return invalid('. and .. are not allowed');
  // null represents `**`: zero or more components.
  const parts: (string | null)[] = anchored ? [] : [null];
  for (const word of words) {
    const part = word === '**' ? null : partSource(Array.from(word), `part${parts.length}`);
    if (part === undefined) return invalid('a \\ at the end of a part');
    if (part !== null || parts.length === 0 || parts.at(-1) !== null) parts.push(part);
  }
  // A trailing `**` matches the content of a folder, but not the folder itself.
  if (parts.at(-1) === null) parts.push('[^/]+');
  return { kind: 'rule', rule: { text, takes, ...expressions(parts, takes, folders) } };
}

function expressions(
  parts: readonly (string | null)[],
  takes: boolean,
  folders: boolean,
): Omit<Rule, 'text' | 'takes'> {
  const runs = [''];
  for (const [at, part] of parts.entries())
    runs.push(part === null ? '' : runs.pop() + part + (at < parts.length - 1 ? '/' : ''));
  const whole = joined(runs, '(?:[^/]+/)*', 'run');
  const followedBy = (end: string): RegExp => new RegExp(parts.length === 0 ? '^' : `^${whole}${end}`, 'su');
  const itselfAndBelow = followedBy('(?:/|$)');
  const mayBegin = new RegExp(beginning(parts), 'su');
  if (folders) return { file: followedBy('/'), folder: itselfAndBelow, mayBegin };
  if (takes) return { file: followedBy('$'), folder: null, mayBegin };
  return { file: itselfAndBelow, folder: itselfAndBelow, mayBegin };
}

/**
 * Joins pieces by a wildcard. A piece between two wildcards takes its first occurrence and never tries another, because
 * a look-ahead does not backtrack. Otherwise the time would be exponential in the number of wildcards.
 */
function joined(pieces: readonly string[], wildcard: string, name: string): string {
  return pieces.reduce((source, piece, at) =>
    at === pieces.length - 1
      ? source + wildcard + piece
      : `${source}(?=(?<${name}_${at}>${wildcard}?${piece}))\\k<${name}_${at}>`,
  );
}

/** Matches folders that are a proper prefix of a matching path. */
function beginning(parts: readonly (string | null)[]): string {
  const open = parts.indexOf(null);
  if (open === 0) return '^';
  const fixed = parts.slice(0, open < 0 ? Math.max(parts.length - 1, 0) : open);
  const nested = fixed.reduceRight<string>(
    (rest, part, at) => `(?:${at === 0 ? '' : '/'}${part}${rest})?`,
    open < 0 ? '' : '(?:/.*)?',
  );
  return fixed.length === 0 ? '^$' : `^${nested}$`;
}

function endsEscaped(text: string): boolean {
  return (/\\*$/.exec(text)?.[0].length ?? 0) % 2 === 1;
}

function splitParts(pattern: string): readonly string[] {
  const parts: string[] = [''];
  for (let at = 0; at < pattern.length; at++) {
    const char = pattern[at] ?? '';
    if (char === '\\') parts.push(`${parts.pop()}${char}${pattern[++at] ?? ''}`);
    else if (char === '/') parts.push('');
    else parts.push(`${parts.pop()}${char}`);
  }
  return parts;
}

/** Returns undefined for an invalid pattern. `name` distinguishes its groups from those of other parts. */
function partSource(word: readonly string[], name: string): string | undefined {
  const pieces: string[] = [];
  let source = '';
  for (let at = 0; at < word.length; at++) {
    const char = word[at] ?? '';
    if (char === '*') {
      if (word[at - 1] === '*') continue;
      pieces.push(source);
      source = '';
    } else if (char === '?') source += '[^/]';
    else if (char === '\\') {
      const next = word[++at];
      if (next === undefined) return undefined;
      source += literal(next);
    } else if (char === '[') {
      const set = characterSet(word, at);
      source += set?.source ?? literal(char);
      at = set?.end ?? at;
    } else source += literal(char);
  }
  return joined([...pieces, source], '[^/]*', name);
}

/** Parses `[a-z]` or `[!a-z]`. An unclosed `[` is a literal, as in gitignore(5). */
function characterSet(
  word: readonly string[],
  start: number,
): { readonly source: string; readonly end: number } | null {
  let at = start + 1;
  const negated = word[at] === '!' || word[at] === '^';
  if (negated) at++;
  const items: { readonly char: string; readonly dash: boolean }[] = [];
  for (; word[at] !== ']' || items.length === 0; at++) {
    const escaped = word[at] === '\\';
    const char = escaped ? word[++at] : word[at];
    if (char === undefined) return null;
    items.push({ char, dash: char === '-' && !escaped });
  }
  let ranges = '';
  for (let index = 0; index < items.length; index++) {
    const from = items[index]?.char ?? '';
    const to = items[index + 1]?.dash === true ? items[index + 2]?.char : undefined;
    if (to === undefined) ranges += code(from);
    else {
      if (codeOf(from) <= codeOf(to)) ranges += `${code(from)}-${code(to)}`;
      index += 2;
    }
  }
  return { source: negated ? `[^/${ranges}]` : `(?!/)[${ranges}]`, end: at };
}

function codeOf(char: string): number {
  return char.codePointAt(0) ?? 0;
}
function code(char: string): string {
  return `\\u{${codeOf(char).toString(16)}}`;
}
function literal(char: string): string {
  return /^\w$/.test(char) ? char : code(char);
}

// Wildcards in the syntax of Go's filepath.Match: `*`, `?`, `[a-z]`, `[^a-z]`, and a backslash as the escape character.

const compiled = new Map<string, RegExp | null>();

/** Whether one path element matches. A malformed pattern matches nothing. */
export function matchesName(pattern: string, name: string): boolean {
  let expression = compiled.get(pattern);
  if (expression === undefined) {
    const source = wildcardSource(pattern);
    expression = source === null ? null : new RegExp(`^${source}$`, 'su');
    compiled.set(pattern, expression);
  }
  return expression?.test(name) ?? false;
}

const token = /\*\*\/?|\[\^?(?:\\.|[^\\\]])*\]|\\?./gsu;
const classMember = /(\\.|[^\\-])(?:-(\\.|[^\\-]))?/gsuy;

/**
 * Translates a pattern to a regular expression for the flags `su`. Null: it is malformed.
 * With `crossesFolders`, `**` matches any number of folders.
 */
export function wildcardSource(pattern: string, crossesFolders = false): string | null {
  let source = '';
  for (const { 0: text, index } of pattern.matchAll(token)) {
    const isLast = index + text.length === pattern.length;
    const part = crossesFolders && text.startsWith('**') ? anyFolders(isLast) : tokenSource(text);
    if (part === null) return null;
    source += part;
  }
  // Docker reads `**name` as a suffix if the name has no wildcard.
  const isSuffix = crossesFolders && /^\*\*[^/*?[\\][^*?[\\]*$/.test(pattern);
  return isSuffix ? `.*${source.slice(anyFolders(false).length)}` : source;
}

function anyFolders(isLast: boolean): string {
  return isLast ? '.*' : '(?:.*/)?';
}

function tokenSource(text: string): string | null {
  if (text === '[' || text === '\\') return null;
  if (text.startsWith('*')) return text.endsWith('/') ? '[^/]*/' : '[^/]*';
  if (text === '?') return '[^/]';
  return text.startsWith('[') ? classSource(text.slice(1, -1)) : literal(codeOf(text));
}

function classSource(content: string): string | null {
  const isNegated = content.startsWith('^');
  const body = content.slice(isNegated ? 1 : 0);
  const members = [...body.matchAll(classMember)];
  if (body === '' || members.map(([text]) => text).join('') !== body) return null;
  const ranges = members.map(([, low = '', high = low]) =>
    codeOf(low) > codeOf(high) ? '' : `${literal(codeOf(low))}-${literal(codeOf(high))}`,
  );
  return `[${isNegated ? '^' : ''}${ranges.join('')}]`;
}

function codeOf(character: string): number {
  return character.codePointAt(character.startsWith('\\') ? 1 : 0) ?? 0;
}

function literal(code: number): string {
  return `\\u{${code.toString(16)}}`;
}

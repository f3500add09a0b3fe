/** Selects lines by their text. */
export interface Pattern {
  readonly text: string;
  /** `text` is no regular expression. */
  readonly isFixed: boolean;
  readonly ignoresCase: boolean;
}

const maxCharacters = 1_000;

/** A match may take any time, so an agent runs the result only in a thread that it can end. */
export function compiled({ text, isFixed, ignoresCase }: Pattern): RegExp {
  return new RegExp(isFixed ? text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&') : text, ignoresCase ? 'is' : 's');
}

/** Null: it is valid. */
export function patternProblem(pattern: Pattern): string | null {
  if (pattern.text.length > maxCharacters) return `a pattern has at most ${maxCharacters} characters`;
  // It would be valid, but match something else than in grep(1).
  if (!pattern.isFixed && /\[:[a-z]+:\]/.test(pattern.text))
    return 'classes such as [[:digit:]] are not supported; use \\d, \\s, \\w or a range';
  try {
    compiled(pattern);
    return null;
  } catch (error) {
    return `the pattern is no regular expression (${(error as Error).message.replace(/^.*: /s, '').toLowerCase()})`;
  }
}

export interface Position {
  /** 1-based. */
  readonly line: number;
  readonly column: number;
  /** Set if the position is in an included file. */
  readonly file?: string;
}

/** An error in a config file, with the position at which a user would look for it. */
export interface ConfigProblem {
  readonly file: string;
  /** 1-based. 0 refers to the whole file. */
  readonly line: number;
  /** 1-based, in UTF-16 units. 0 refers to the whole line or file. */
  readonly column: number;
  /** The key path, such as `volumes./data.size`. Empty for the whole file. */
  readonly key: string;
  /** Describes the error and the expected value. */
  readonly message: string;
}

/** Formats as `file:line:column: key: message`, which editors and terminals turn into a link. Omits unknown parts. */
export function formatProblem({ file, line, column, key, message }: ConfigProblem): string {
  const place = line === 0 ? file : column === 0 ? `${file}:${line}` : `${file}:${line}:${column}`;
  return key === '' ? `${place}: ${message}` : `${place}: ${key}: ${message}`;
}

/** Sorts by file name, then by position. */
export function sortProblems(problems: readonly ConfigProblem[]): readonly ConfigProblem[] {
  const byFile = (a: ConfigProblem, b: ConfigProblem): number => (a.file < b.file ? -1 : a.file > b.file ? 1 : 0);
  return [...problems].sort((a, b) => byFile(a, b) || a.line - b.line || a.column - b.column);
}

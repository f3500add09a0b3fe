/** Of the files that had not changed when they were last examined. */
const quietPerCall = 8;

/**
 * Returns a function that selects the files whose size should be compared with a limit: those that are new or were growing,
 * and a few of the others in turn. Its cost therefore does not rise with the number of idle apps.
 */
export function growingFiles(sizeOf: (path: string) => number): (paths: readonly string[]) => readonly string[] {
  const seen = new Map<string, { readonly bytes: number; readonly isQuiet: boolean }>();
  let turn = 0;
  return (paths) => {
    if (seen.size > paths.length) {
      const wanted = new Set(paths);
      for (const path of seen.keys()) if (!wanted.has(path)) seen.delete(path);
    }
    turn = turn + quietPerCall >= paths.length ? 0 : turn + quietPerCall;
    const due = paths.filter((path, at) => (at >= turn && at < turn + quietPerCall) || !seen.get(path)?.isQuiet);
    for (const path of due) {
      const bytes = sizeOf(path);
      seen.set(path, { bytes, isQuiet: bytes === seen.get(path)?.bytes });
    }
    return due;
  };
}

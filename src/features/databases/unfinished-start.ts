// The entry points of the images record nothing about a first start that has failed. Only their output tells.

const done = /init process (?:complete|done)/;
const script = /(?:running|sourcing) (\/docker-entrypoint-initdb\.d\/\S+)/;
/** After a script with much output, the lines that were read may begin within it. */
const failedScript = /^psql:(\/docker-entrypoint-initdb\.d\/[^:]+):\d+: ERROR:/;
const maxErrorLength = 300;

/** Marks the note of a host in the log. The first start itself may be in the log of an earlier release. */
export const noteTag = 'unfinished-first-start:';

/** `runs` has the lines of each start of a container. Returns sentences about a first start that was not repeated. */
export function unfinishedStart(title: string, runs: readonly (readonly string[])[]): string | undefined {
  const has = (lines: readonly string[], pattern: RegExp): boolean => lines.some((line) => pattern.test(line));
  const note = runs.flat().findLast((line) => line.includes(noteTag));
  if (note !== undefined) return `The first start of ${title} has ended early.${note.split(noteTag)[1]}`;
  // Other entry points also run initdb, and never report their end.
  const begun = has(runs.flat(), /^PostgreSQL Database directory .* Skipping initialization/)
    ? /^The files belonging to this database system/
    : /\[Entrypoint\]: Initializing database files/;
  const first = runs.findLast((lines) => has(lines, begun) || has(lines, failedScript));
  if (first === undefined || first === runs.at(-1) || has(first, done)) return undefined;
  const start = first.findLastIndex((line) => script.test(line));
  const file = script.exec(first[start] ?? '')?.[1] ?? first.flatMap((line) => failedScript.exec(line)?.[1] ?? [])[0];
  const error = first.slice(start + 1).find((line) => /\b(?:ERROR|FATAL)\b/.test(line));
  const what = file
    ? `in ${file}. Later starts skip the rest of it and the following scripts, so the data may be incomplete`
    : 'early. Later starts do not run the scripts in /docker-entrypoint-initdb.d';
  return `The first start of ${title} has ended ${what}.${error ? ` It wrote:  ${error.slice(0, maxErrorLength)}` : ''}`;
}

import { posix } from 'node:path';
import { readProjectFile } from '../config/project-file.ts';
import { failed, type Stop } from './outcome.ts';

export interface RequirementLine {
  readonly line: string;
  /** The file that contains the line. */
  readonly file: string;
}

/**
 * Returns the significant lines of a requirements.txt, with -r and -c files expanded in place. Returns an error if a
 * file is missing or includes itself.
 */
export function requirementLines(
  root: string,
  file: string,
  within: readonly string[] = [],
): readonly RequirementLine[] | Stop {
  const name = posix.normalize(file);
  if (within.includes(name)) return failed(`circular requirements: ${[...within, name].join(' -> ')}`);
  const read = readProjectFile(root, name);
  const from = within.length === 0 ? '' : ` (named in ${within.at(-1)})`;
  if (read.kind === 'absent') return failed(`${name} does not exist${from}`);
  if (read.kind === 'unreadable') return failed(`${read.message}${from}`);
  const lines: RequirementLine[] = [];
  for (const line of read.bytes
    .toString('utf8')
    .split('\n')
    .map((each) => each.trim())) {
    if (line === '' || line.startsWith('#')) continue;
    const other = fileNamedBy(line);
    if (other === null) {
      lines.push({ line, file: name });
      continue;
    }
    const inner = requirementLines(root, posix.join(posix.dirname(name), other), [...within, name]);
    if ('kind' in inner) return inner;
    lines.push(...inner);
  }
  return lines;
}

/** The local file of a -r or -c line. URLs are not followed. */
function fileNamedBy(line: string): string | null {
  const match = /^(?:-[rc]\s*|--(?:requirement|constraint)(?:\s+|\s*=\s*))(\S.*?)(?:\s+#.*)?$/.exec(line);
  const file = match?.[1];
  return file === undefined || /^[a-z+]+:\/\//i.test(file) ? null : file;
}

// Reads the files of one log. The calls block, so they run in the thread of the drains.
import { createHash } from 'node:crypto';
import { closeSync, fstatSync, lstatSync, readSync, type Stats } from 'node:fs';
import { type OpenLog, openLog } from '../../../agent/logs/log-file.ts';
import type { Advance, FilePosition } from './position.ts';

/** Longer than any line of a knot or of nginx. */
export const blockBytes = 512 * 1024;
/** Includes the time of the first line. */
const headBytes = 128;
const newline = 0x0a;
const block = Buffer.allocUnsafe(blockBytes);

/** The present positions in the files with these numbers. In a new file, the first lines that are `isOld` count as done. */
export function lookAt(
  path: string,
  numbers: readonly number[],
  known: readonly FilePosition[],
  isOld: ((line: string) => boolean) | null,
): readonly FilePosition[] {
  const found = new Map<string, FilePosition>();
  // A rotation raises the numbers, so in this order a file is rather seen twice than missed.
  for (const number of numbers.toSorted((a, b) => a - b)) {
    const stats = lstatSync(number === 0 ? path : `${path}.${number}`, { throwIfNoEntry: false });
    if (stats === undefined) continue;
    const same = known.find(({ stamp, isMissing }) => !isMissing && stamp === stampOf(stats));
    const file = same ?? withFile(path, number, (open) => examine(open, known, isOld));
    if (file !== null) found.set(file.id, { ...file, number });
  }
  return [...found.values()];
}

function stampOf({ ino, size, mtimeMs }: Stats): string {
  return `${ino} ${size} ${mtimeMs}`;
}

function examine(
  file: OpenLog,
  known: readonly FilePosition[],
  isOld: ((line: string) => boolean) | null,
): Omit<FilePosition, 'number'> | null {
  const stats = fstatSync(file.fd);
  const id = idOf(file);
  if (id === null) return null;
  const before = known.find((each) => each.id === id);
  // A power failure can cut off the end of a file.
  const isIntact = before !== undefined && before.end <= stats.size;
  const done = Math.min(stats.size, before?.done ?? (isOld === null ? 0 : endOfOld(file, isOld)));
  let [end, waiting] = isIntact ? [before.end, before.waiting] : [done, 0];
  for (let from = end; from < stats.size; from += blockBytes) {
    const bytes = read(file, from, stats.size - from);
    for (let at = bytes.indexOf(newline); at !== -1; at = bytes.indexOf(newline, at + 1)) {
      end = from + at + 1;
      waiting += 1;
    }
  }
  return {
    id,
    stamp: stampOf(stats),
    done,
    end,
    waiting,
    ...(before?.unconfirmed && { unconfirmed: before.unconfirmed }),
  };
}

/** Null: the first line is incomplete. */
function idOf(file: OpenLog): string | null {
  const head = read(file, 0, headBytes);
  const length = head.indexOf(newline) + 1 || (head.length === headBytes ? headBytes : 0);
  if (length === 0) return null;
  return `${file.inode}-${createHash('sha256').update(head.subarray(0, length)).digest('hex').slice(0, 12)}`;
}

function endOfOld(file: OpenLog, isOld: (line: string) => boolean): number {
  for (let from = 0; ;) {
    const bytes = read(file, from, blockBytes);
    const end = bytes.lastIndexOf(newline) + 1;
    if (end === 0) return from;
    const lastStart = end < 2 ? 0 : bytes.lastIndexOf(newline, end - 2) + 1;
    // Most blocks are old as a whole.
    if (!isOld(bytes.toString('utf8', lastStart, end - 1))) {
      for (let start = 0; ;) {
        const next = bytes.indexOf(newline, start) + 1;
        if (!isOld(bytes.toString('utf8', start, next - 1))) return from + start;
        start = next;
      }
    }
    from += end;
  }
}

export interface Limit {
  readonly bytes: number;
  readonly lines: number;
}

/** At least one line, even if it exceeds the limit. Null: the file has been renamed or deleted since the last look. */
export function waitingLines(
  path: string,
  { id, number, done, end }: FilePosition,
  limit: Limit,
): { readonly lines: readonly string[]; readonly advance: Advance } | null {
  return withFile(path, number, (file) => {
    if (idOf(file) !== id) return null;
    const bytes = read(file, done, end - done);
    const lines: string[] = [];
    let start = 0;
    while (start < limit.bytes && lines.length < limit.lines) {
      const stop = bytes.indexOf(newline, start);
      if (stop === -1) break;
      lines.push(bytes.toString('utf8', start, stop));
      start = stop + 1;
    }
    if (start > 0) return { lines, advance: { id, bytes: start, lines: lines.length } };
    // An overlong line must not block the log, so it goes in pieces.
    return bytes.length === 0 ? null : { lines: [bytes.toString()], advance: { id, bytes: bytes.length, lines: 0 } };
  });
}

/** The result is valid until the next call. */
function read({ fd }: OpenLog, from: number, length: number): Buffer {
  return block.subarray(0, readSync(fd, block, 0, Math.min(length, blockBytes), from));
}

function withFile<T>(path: string, number: number, use: (file: OpenLog) => T | null): T | null {
  const file = openLog(path, number);
  if (file === null) return null;
  try {
    return use(file);
  } finally {
    closeSync(file.fd);
  }
}

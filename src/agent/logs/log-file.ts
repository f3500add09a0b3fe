import { closeSync, constants, fstatSync, lstatSync, openSync, read } from 'node:fs';
import { promisify } from 'node:util';

/**
 * Reads a log that consists of several files: PATH is the newest, PATH.1 the one before it, and so on. The writer
 * renames them at any time, so a file is identified by its inode.
 *
 * Only the reads are asynchronous, because only they may wait for the disk. Each asynchronous call needs another turn
 * of the control loop, and on an overloaded host a turn takes seconds.
 */

/** The position after the last line that was read. */
export interface LogPlace {
  readonly inode: number;
  readonly offset: number;
}

export interface ReadLines {
  /** In the order in which they were written, without line ends. */
  readonly lines: readonly string[];
  /** Null: there is no file yet. */
  readonly place: LogPlace | null;
}

export interface TailRequest {
  readonly lines: number;
  /** Reading stops at the first line for which this is true. That line and earlier ones are omitted. */
  readonly isTooOld: (line: string) => boolean;
  /** Includes an unterminated last line. nextLines() returns it again when it is complete. */
  readonly unfinished: boolean;
}

const blockBytes = 64 * 1024;
/** Larger than the longest line, so that each call makes progress. */
const maxBytes = 1024 * 1024;
/** Covers the largest number of rotated files that the master config allows. */
export const maxFiles = 1001;

export interface OpenLog {
  readonly fd: number;
  readonly inode: number;
  readonly size: number;
}

export async function lastLines(path: string, { lines: max, isTooOld, unfinished }: TailRequest): Promise<ReadLines> {
  let place: LogPlace | null = null;
  let text = Buffer.alloc(0);
  let enough = false;
  const seen = new Set<number>();
  for (let number = 0; number < maxFiles && !enough; number++) {
    const file = openLog(path, number);
    if (file === null) break;
    try {
      // It was renamed after it had been read under its former name.
      if (seen.has(file.inode)) continue;
      seen.add(file.inode);
      for (let end = file.size; end > 0 && !enough;) {
        const start = Math.max(0, end - blockBytes);
        const block = await readAt(file.fd, start, end - start);
        if (place === null) {
          // The next call continues at the beginning of an unfinished line.
          const lineEnd = block.lastIndexOf(0x0a) + 1;
          if (lineEnd > 0 || start === 0) place = { inode: file.inode, offset: start + lineEnd };
        }
        text = Buffer.concat([block, text]);
        end = start;
        enough = text.length >= maxBytes || countLines(text) > max || isTooOld(firstWhole(text));
      }
      place ??= { inode: file.inode, offset: file.size };
    } finally {
      closeSync(file.fd);
    }
  }
  const found = text.toString('utf8').split('\n');
  if (found.at(-1) === '' || !unfinished) found.pop();
  // The first line is partial, unless the whole file was read.
  if (enough) found.shift();
  const young = found.slice(found.findLastIndex(isTooOld) + 1);
  return { lines: young.slice(Math.max(0, young.length - max)), place };
}

/** Reads up to 1 MiB after a position, or from the beginning if `after` is null. */
export async function nextLines(path: string, after: LogPlace | null): Promise<ReadLines> {
  // Most logs of an app belong to instances that have ended.
  const newest = lstatSync(path, { throwIfNoEntry: false });
  if (after !== null && newest?.ino === after.inode && newest.size === after.offset) return { lines: [], place: after };
  const files: OpenLog[] = [];
  try {
    for (let number = 0; number < maxFiles; number++) {
      const file = openLog(path, number);
      if (file === null) break;
      if (files.some(({ inode }) => inode === file.inode)) {
        closeSync(file.fd);
        continue;
      }
      files.push(file);
      if (file.inode === after?.inode) break;
    }
    let place = after;
    const lines: string[] = [];
    let budget = maxBytes;
    for (const [index, file] of files.toReversed().entries()) {
      const from = file.inode === place?.inode && place.offset <= file.size ? place.offset : 0;
      const block = await readAt(file.fd, from, Math.min(budget, file.size - from));
      const isRead = from + block.length >= file.size;
      // The last line of a rotated file is final, and an overlong line must not block the reader.
      const isWhole = (isRead && index < files.length - 1) || (block.length === maxBytes && !block.includes(0x0a));
      const end = isWhole ? block.length : block.lastIndexOf(0x0a) + 1;
      if (end > 0) lines.push(...block.subarray(0, end).toString('utf8').replace(/\n$/, '').split('\n'));
      place = { inode: file.inode, offset: from + end };
      budget -= block.length;
      if (!isRead || budget <= 0) break;
    }
    return { lines, place };
  } finally {
    for (const { fd } of files) closeSync(fd);
  }
}

/** Null: there is no such file. */
export function openLog(path: string, number: number): OpenLog | null {
  const name = number === 0 ? path : `${path}.${number}`;
  let fd: number;
  try {
    fd = openSync(name, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
  const stat = fstatSync(fd);
  if (stat.isFile()) return { fd, inode: stat.ino, size: stat.size };
  closeSync(fd);
  return null;
}

/** Returns fewer bytes if the file was truncated. */
async function readAt(fd: number, offset: number, length: number): Promise<Buffer> {
  const block = Buffer.alloc(length);
  let got = 0;
  while (got < length) {
    const { bytesRead } = await promisify(read)(fd, block, got, length - got, offset + got);
    if (bytesRead === 0) break;
    got += bytesRead;
  }
  return block.subarray(0, got);
}

function countLines(text: Buffer): number {
  let count = 0;
  for (let at = text.indexOf(0x0a); at !== -1; at = text.indexOf(0x0a, at + 1)) count += 1;
  return count;
}

/** The first line that begins within the text. */
function firstWhole(text: Buffer): string {
  const start = text.indexOf(0x0a) + 1;
  const end = text.indexOf(0x0a, start);
  return start === 0 || end === -1 ? '' : text.subarray(start, end).toString('utf8');
}

// Lists the blocks of the pool to which a volume or a snapshot refers. btrfs frees an extent with its last reference.
import { lstatSync } from 'node:fs';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { isOnBtrfs, isSubvolume } from '../../../lithos/volumes/pool.ts';
import { start } from './programs.ts';

export interface Extent {
  /** The same wherever the extent is shared. */
  readonly key: number;
  /** At least this much. A file may use only a part of an extent. */
  readonly bytes: number;
  /** The transaction that wrote it. */
  readonly writtenIn: number;
}

const linePattern = /^inode (\d+) file offset \d+ len (\d+) disk start (\d+) offset (\d+) gen (\d+) flags (\S+)/;

/** Reads a line of `btrfs subvolume find-new`. Null: it describes a hole, or no extent. */
export function extentOf(line: string): Extent | null {
  const found = linePattern.exec(line);
  if (found === null) return null;
  const [inode = 0, length = 0, address = 0, offset = 0, writtenIn = 0] = found.slice(1, 6).map(Number);
  if (address !== 0) return { key: address, bytes: offset + length, writtenIn };
  // Small files lie in the metadata, and have no address.
  const key = -(inode * 2 ** 16 + (writtenIn % 2 ** 16));
  return found[6]?.includes('INLINE') ? { key, bytes: length, writtenIn } : null;
}

/**
 * Visits the extents from the transaction `since` on. This reads only the metadata that has changed since then.
 * An ordinary folder counts as one extent, and as none if it is outside the pool at `root`.
 * Returns false if it has stopped at `endMs` of the monotonic clock.
 */
export async function visitExtents(
  root: string,
  path: string,
  { since, endMs }: { readonly since: number; readonly endMs: number },
  visit: (extent: Extent) => void,
): Promise<boolean> {
  if (!isSubvolume(path)) {
    if (isOnBtrfs(path) !== isOnBtrfs(root)) return true;
    const key = lstatSync(path).ino + 0.5;
    const use = (line: string): void => visit({ key, bytes: Number.parseInt(line, 10) || 0, writtenIn: 0 });
    // Programs delete files meanwhile, which du(1) reports as errors.
    return visitLines(['du', '-sxB1', path], endMs, use).catch(() => true);
  }
  return visitLines(['btrfs', 'subvolume', 'find-new', path, String(since)], endMs, (line) => {
    const extent = extentOf(line);
    if (extent !== null) visit(extent);
  });
}

/** Returns false if it has ended the program at `endMs`. An error of `visit` ends the program too, and rejects. */
export async function visitLines(
  words: readonly string[],
  endMs: number,
  visit: (line: string) => void,
): Promise<boolean> {
  const leftMs = endMs - performance.now();
  if (leftMs <= 0) return false;
  const { child, done } = start(words);
  const timer = Number.isFinite(leftMs) ? setTimeout(() => child.kill('SIGKILL'), leftMs) : undefined;
  const errors: unknown[] = [];
  createInterface({ input: child.stdout as Readable }).on('line', (line) => {
    try {
      if (errors.length === 0) visit(line);
    } catch (error) {
      // An error that leaves a listener ends the keeper.
      errors.push(error);
      child.kill('SIGKILL');
    }
  });
  await done.catch((error: unknown) => child.killed || errors.push(error));
  clearTimeout(timer);
  if (errors.length > 0) throw errors[0];
  return !child.killed;
}

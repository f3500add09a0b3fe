// Lists the blocks of the pool to which a volume or a snapshot refers. btrfs frees an extent with its last reference.
import { lstatSync } from 'node:fs';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { isOnBtrfs, isSubvolume } from '../../../lithos/volumes/pool.ts';
import { run, start } from './programs.ts';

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
 */
export async function visitExtents(
  root: string,
  path: string,
  since: number,
  visit: (extent: Extent) => void,
): Promise<void> {
  if (!isSubvolume(path)) {
    if (isOnBtrfs(path) !== isOnBtrfs(root)) return;
    // Programs delete files meanwhile, which du(1) reports as errors.
    const bytes = Number.parseInt(await run('sh', '-c', 'du -sxB1 "$1" || true', 'sh', path), 10) || 0;
    return visit({ key: lstatSync(path).ino + 0.5, bytes, writtenIn: 0 });
  }
  const { child, done } = start(['btrfs', 'subvolume', 'find-new', path, String(since)]);
  createInterface({ input: child.stdout as Readable }).on('line', (line) => {
    const extent = extentOf(line);
    if (extent !== null) visit(extent);
  });
  await done;
}

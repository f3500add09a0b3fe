// Finds damaged files by reading them: btrfs fails a read whose checksum is wrong. A scrub only counts such blocks,
// and names their files nowhere but in the kernel's log, which drops most of a burst.
import type { BigIntStats } from 'node:fs';
import { lstat, open, readdir, realpath } from 'node:fs/promises';
import { join } from 'node:path';
import type { DamagedFile } from '../model/keeper-api.ts';
import { run, start } from './programs.ts';

export interface FoundFile extends DamagedFile {
  /** `path` with its exact bytes, after a slash. */
  readonly rawPath: Buffer;
}

/** A folder that has been read. Files that have not changed since share their blocks with it. */
export interface ReadBefore {
  readonly folder: string;
  readonly damaged: readonly DamagedFile[];
}

const pieceBytes = 2 ** 20;
const slash = Buffer.from('/');

function isDamage(error: unknown): boolean {
  const { code, errno } = error as NodeJS.ErrnoException;
  // Node.js has no name for EUCLEAN.
  return code === 'EIO' || errno === -117;
}

/** The offset of the first read that fails, or null. */
async function failingOffset(file: Buffer | string, piece: Buffer, from: number, to: number): Promise<number | null> {
  const handle = await open(file, 'r');
  let offset = from;
  try {
    while (offset < to) {
      const { bytesRead } = await handle.read(piece, 0, piece.length, offset);
      if (bytesRead === 0) break;
      offset += bytesRead;
    }
    return null;
  } catch (error) {
    if (isDamage(error)) return offset;
    throw error;
  } finally {
    await handle.close();
  }
}

/** Reading a terabyte of holes takes minutes. tar(1) skips them, which Node.js cannot. */
async function isSoundSparseFile(file: Buffer, { size, blocks }: BigIntStats): Promise<boolean> {
  if (size - blocks * 512n < 2n ** 30n) return false;
  const { child, done } = start(['tar', '--create', '--sparse', '--file=-', '--', file.toString()]);
  child.stdout?.resume();
  return done.then(
    () => true,
    () => false,
  );
}

/** Reads all files of a folder that does not change. It follows no symbolic links. */
export async function damagedFilesIn(folder: string, before?: ReadBefore): Promise<readonly FoundFile[]> {
  const [found, piece] = [[] as FoundFile[], Buffer.allocUnsafe(pieceBytes)];
  const known = new Map(before?.damaged.map(({ path, offset }) => [path, offset]));

  async function offsetIn(rawPath: Buffer, path: string): Promise<number | null> {
    const file = Buffer.concat([Buffer.from(folder), rawPath]);
    const stats = await lstat(file, { bigint: true });
    if (stats.isDirectory()) {
      for (const name of await readdir(file, 'buffer')) await visit(Buffer.concat([rawPath, slash, name]));
    }
    if (!stats.isFile()) return null;
    const earlier =
      before && (await lstat(Buffer.concat([Buffer.from(before.folder), rawPath]), { bigint: true }).catch(() => null));
    if (earlier?.ino === stats.ino && earlier.ctimeNs === stats.ctimeNs && earlier.size === stats.size)
      return known.get(path) ?? null;
    return (await isSoundSparseFile(file, stats)) ? null : failingOffset(file, piece, 0, Number(stats.size));
  }

  async function visit(rawPath: Buffer): Promise<void> {
    const path = rawPath.subarray(1).toString() || '.';
    const offset = await offsetIn(rawPath, path).catch((error: NodeJS.ErrnoException) => {
      if (isDamage(error)) return 0;
      // A program can nest folders deeper than a path can name.
      if (error.code === 'ENAMETOOLONG') return null;
      throw error;
    });
    if (offset !== null) found.push({ path, offset, rawPath });
  }

  await visit(Buffer.alloc(0));
  return found;
}

/** Makes the next read of the file go to the disk. */
export async function dropCache(file: string): Promise<void> {
  await run('dd', `if=${file}`, 'iflag=nocache', 'count=0', 'status=none');
}

/** Whether a folder that does not change has the same damage. It reads only that place. */
export async function hasDamage(folder: string, { path, offset }: DamagedFile): Promise<boolean> {
  const file = join(folder, path);
  try {
    // A program may have put a symbolic link or a FIFO there.
    if ((await realpath(file)) !== file || !(await lstat(file)).isFile()) return false;
  } catch (error) {
    return isDamage(error);
  }
  await dropCache(file);
  return (await failingOffset(file, Buffer.allocUnsafe(pieceBytes), offset, offset + pieceBytes)) !== null;
}

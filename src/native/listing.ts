import type { Listing } from './sync.ts';

export interface Listed {
  readonly path: string;
  readonly target: string;
  /** Includes the type. */
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  readonly mtime: number;
  readonly size: number;
  readonly inode: number;
  /** Changes whenever the file changes. */
  readonly stamp: string;
}

export function listedEntries({ entries }: Listing): readonly Listed[] {
  const fields = entries.toString('latin1').split('\0');
  return Array.from({ length: Math.floor(fields.length / 3) }, (_, index) => {
    const stamp = fields[3 * index] ?? '';
    const path = fields[3 * index + 1] ?? '';
    const target = fields[3 * index + 2] ?? '';
    const {
      0: mode = 0,
      1: uid = 0,
      2: gid = 0,
      3: mtime = 0,
      4: size = 0,
      5: inode = 0,
    } = stamp.split(' ', 6).map(Number);
    return { path, target, mode, uid, gid, mtime, size, inode, stamp };
  });
}

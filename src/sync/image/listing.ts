import type { Listing } from '../../native/sync.ts';

export interface Listed {
  readonly path: string;
  readonly target: string;
  /** Includes the type. */
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  readonly mtime: number;
  readonly size: number;
  /** Changes whenever the file changes. */
  readonly stamp: string;
}

export function listedEntries({ entries }: Listing): readonly Listed[] {
  const fields = entries.toString('latin1').split('\0');
  return Array.from({ length: Math.floor(fields.length / 3) }, (_, index) => {
    const [stamp = '', path = '', target = ''] = fields.slice(3 * index, 3 * index + 3);
    const [mode = 0, uid = 0, gid = 0, mtime = 0, size = 0] = stamp.split(' ', 5).map(Number);
    return { path, target, mode, uid, gid, mtime, size, stamp };
  });
}

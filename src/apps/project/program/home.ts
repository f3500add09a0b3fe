// Decides the value of HOME. Programs keep their data there, so it must lead to their volumes.

import { fromBytes, toBytes } from '../../../base/byte-text.ts';
import { isBelow } from '../../../config/paths.ts';
import { homeFolder } from '../../../oci/user.ts';
import type { Tree } from '../image/tree.ts';

/**
 * The home of the first user in which something is writable. Null: there is none. `writable` has the mount points of
 * the volumes and temporary folders, without links.
 */
export function writableHome(tree: Tree, uids: readonly number[], writable: readonly string[]): string | null {
  const passwd = tree.read('/etc/passwd')?.toString() ?? '';
  return uids.map((uid) => homeFolder(uid, passwd)).find((home) => hasWritablePart(tree, home, writable)) ?? null;
}

function hasWritablePart(tree: Tree, home: string, writable: readonly string[]): boolean {
  const real = tree.resolve(home);
  const isWritable = (path: string): boolean => writable.some((point) => isBelow(path, point));
  // Everything is below /, but only its dot files belong to a user with this home.
  const prefix = real === '/' ? '/.' : `${real}/`;
  if (isWritable(real) || writable.some((point) => point.startsWith(prefix))) return true;
  // Images often link a folder in the home to their volume.
  const start = toBytes(prefix);
  for (const path of tree.items.keys()) {
    const isLink = path.startsWith(start) && tree.items.get(path)?.kind === 'link';
    if (isLink && isWritable(tree.resolve(fromBytes(path)))) return true;
  }
  return false;
}

// Guesses what an OCI image needs in the strict mode, where it can neither write to its root nor change its user.
import { posix } from 'node:path';
import { fromBytes } from '../../../base/byte-text.ts';
import { isBelow } from '../../../config/paths.ts';
import type { Item, Tree } from '../image/tree.ts';
import { type Ids, nobody, type Source } from './source.ts';

/** `named` is the image's user. `dataFolders` has the mount points of volumes, and the image's own `Volumes`. */
export function strictGuesses(
  tree: Tree,
  named: Ids,
  dataFolders: readonly string[],
): Pick<Source, 'user' | 'namedUser' | 'scratch'> {
  const scratch = scratchFolders(tree);
  if (named[0] !== 0) return { user: named, scratch };
  // Started as root, entry points change to the owner of the data. That needs capabilities, so start as that user.
  const owner = dataFolders.map((path) => ownerOf(tree.find(path))).find(Boolean);
  return { user: owner ?? nobody, namedUser: 0, scratch };
}

/** Null: it is not a folder, or belongs to root. */
function ownerOf(item: Item | undefined): Ids | null {
  const { uid = 0, gid = 0 } = (item?.kind === 'folder' && item.attributes) || {};
  return uid === 0 ? null : [uid, gid];
}

/** Servers expect to write to the folders that it prepares for sockets and caches. */
function scratchFolders(tree: Tree): readonly string[] {
  const variable = [...tree.items].filter(([path]) => /^\/(?:run|var\/(?:run|cache|log))\//.test(path));
  const empty = variable
    .filter(([path, { kind }]) => kind === 'folder' && !variable.some(([other]) => posix.dirname(other) === path))
    .map(([path]) => fromBytes(path))
    .filter((path) => ownerOf(tree.find(path)) !== null || posix.dirname(path) === '/var/cache')
    .sort();
  // A tmpfs at /run would hide the prepared folders.
  return empty.some((path) => isBelow(path, '/run')) ? empty : ['/run', ...empty];
}

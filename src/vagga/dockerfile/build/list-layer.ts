// Describes a layer in the worker, so that a deployment needs no privileges to read it.
import { chmodSync, chownSync, constants, copyFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { partName } from '../../../base/part-name.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import { containerAddon } from '../../../native/container.ts';
import { type Listed, listedEntries } from '../../../native/listing.ts';
import { listTree } from '../../../native/sync.ts';
import { chunkDigests } from './digests.ts';
import { type LayerEntry, listingFile } from './list-image.ts';
import { hostPath } from './root-paths.ts';

export function listLayer(folder: string): void {
  const root = join(folder, 'fs');
  const found = listedEntries(listTree(root)).slice(1);
  const files = found.filter(({ mode }) => (mode & constants.S_IFMT) === constants.S_IFREG);
  const chunks = chunkDigests(root, files).values();
  const names = new Map<number, number>();
  for (const { inode } of files) names.set(inode, (names.get(inode) ?? 0) + 1);
  /** The folders that the user can enter. */
  const open = new Set(['']);
  // Another build may list the same layer, so each has its own copies.
  const copies = partName('readable');
  const entries = found.map((listed, index): LayerEntry => {
    const { path, uid, gid, size, inode, target } = listed;
    const [type, mode, mtime] = [listed.mode & constants.S_IFMT, listed.mode & 0o7777, Math.max(0, listed.mtime)];
    const isReachable = open.has(path.slice(0, path.lastIndexOf('/')));
    if (type === constants.S_IFDIR) {
      if (isReachable && allows(listed, 1)) open.add(path);
      const isOpaque = containerAddon().isOpaque(hostPath(root, path));
      return { path, uid, gid, mode, mtime, kind: 'folder', ...(isOpaque && { isOpaque }) };
    }
    if (type === constants.S_IFLNK) return { path, uid, gid, mode, mtime, kind: 'link', target };
    // A whiteout, or a pipe or socket, which no release has.
    if (type !== constants.S_IFREG) return { kind: 'removed', path };
    const content = isReachable && allows(listed, 4) ? '' : `${copies}/${index}`;
    if (content !== '') {
      mkdirSync(join(folder, copies), { recursive: true });
      copyFileSync(hostPath(root, path), join(folder, content));
      chmodSync(join(folder, content), 0o600);
      chownSync(join(folder, content), 0, 0);
    }
    const file = { path, uid, gid, mode, mtime, kind: 'file', size, digests: chunks.next().value!, content } as const;
    return names.get(inode) === 1 ? file : { ...file, inode };
  });
  const file = join(folder, listingFile);
  replaceFile(file, JSON.stringify(entries), { temporary: partName(file), durable: false });
}

/** Id 0 of the namespace is the user who runs the build. */
function allows({ uid, gid, mode }: Listed, right: number): boolean {
  return ((mode >> (uid === 0 ? 6 : gid === 0 ? 3 : 0)) & right) !== 0;
}

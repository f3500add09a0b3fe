// Describes a layer in the worker, so that a deployment needs no privileges to read it.
import { chmodSync, chownSync, copyFileSync, mkdirSync, readdirSync, readlinkSync, type Stats } from 'node:fs';
import { join } from 'node:path';
import { partName } from '../../../base/part-name.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import { containerAddon } from '../../../native/container.ts';
import { chunkDigests } from './digests.ts';
import { type LayerEntry, listingFile } from './list-image.ts';
import { hostPath, statIn } from './root-paths.ts';

export function listLayer(folder: string): void {
  const root = join(folder, 'fs');
  const found: { readonly path: string; readonly stats: Stats; readonly isReadable: boolean }[] = [];
  const visit = (parent: string, isOpen: boolean): void => {
    for (const name of readdirSync(hostPath(root, parent), 'latin1').sort()) {
      const path = `${parent}/${name}`;
      const stats = statIn(root, path)!;
      found.push({ path, stats, isReadable: isOpen && allows(stats, 4) });
      if (stats.isDirectory()) visit(path, isOpen && allows(stats, 1));
    }
  };
  visit('', true);
  const files = found.filter(({ stats }) => stats.isFile()).map(({ path, stats }) => ({ path, size: stats.size }));
  const digests = chunkDigests(root, files).values();
  // Another build may list the same layer, so each has its own copies.
  const copies = partName('readable');
  const entries = found.map(({ path, stats, isReadable }, index): LayerEntry => {
    const { uid, gid, size, ino, nlink } = stats;
    const common = { path, uid, gid, mode: stats.mode & 0o7777, mtime: Math.max(0, Math.floor(stats.mtimeMs / 1000)) };
    const place = hostPath(root, path);
    if (stats.isDirectory())
      return { ...common, kind: 'folder', ...(containerAddon().isOpaque(place) && { isOpaque: true }) };
    if (stats.isSymbolicLink()) return { ...common, kind: 'link', target: readlinkSync(place, 'latin1') };
    // A whiteout, or a pipe or socket, which no release has.
    if (!stats.isFile()) return { kind: 'removed', path };
    const content = isReadable ? '' : `${copies}/${index}`;
    if (!isReadable) {
      mkdirSync(join(folder, copies), { recursive: true });
      copyFileSync(place, join(folder, content));
      chmodSync(join(folder, content), 0o600);
      chownSync(join(folder, content), 0, 0);
    }
    return { ...common, kind: 'file', size, digests: digests.next().value!, content, ...(nlink > 1 && { inode: ino }) };
  });
  const file = join(folder, listingFile);
  replaceFile(file, JSON.stringify(entries), { temporary: partName(file), durable: false });
}

/** Id 0 of the namespace is the user who runs the build. */
function allows({ uid, gid, mode }: Stats, right: number): boolean {
  return ((mode >> (uid === 0 ? 6 : gid === 0 ? 3 : 0)) & right) !== 0;
}

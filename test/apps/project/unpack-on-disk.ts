// Unpacks an image with the file system's own rules for links and names. Tests compare the tree in memory with it.
import { chmodSync, lstatSync } from 'node:fs';
import { readFolder } from '../../../src/apps/project/image/read-folder.ts';
import type { Attributes, Items } from '../../../src/apps/project/image/tree.ts';
import { attributesOf } from '../../../src/apps/project/sources/oci-flat-layer.ts';
import { toBytes } from '../../../src/base/byte-text.ts';
import type { LayerContext } from '../../../src/oci/layer.ts';
import type { Image } from '../../../src/oci/layout.ts';
import type { OpenImage } from '../../../src/vagga/build/oci/open-image.ts';
import { unpackLayers } from '../../../src/vagga/build/oci/unpack-image.ts';

export async function unpackOnDisk(opened: OpenImage, found: Image, root: string): Promise<Items> {
  // By inode, because hard links share their attributes. A folder that no layer lists has none.
  const ofFiles = new Map<number, Attributes>();
  const ofFolders = new Map<string, Attributes>();
  const linked = new Set<number>();
  const inodes = new Map<string, number>();
  const nameOf = (path: string): string => toBytes(path.slice(root.length));
  const context: LayerContext = {
    root,
    isRoot: false,
    losses: { owners: 0, devices: 0, attributes: 0 },
    folders: {
      record() {},
      forget(path) {
        const name = nameOf(path);
        for (const each of ofFolders.keys()) if (each === name || each.startsWith(`${name}/`)) ofFolders.delete(each);
      },
      settle() {},
    },
    count() {},
    onWritten(path, header) {
      const attributes = attributesOf(header);
      const [{ type }, { mode }] = [header, attributes];
      if (type === 'directory') {
        inodes.delete(nameOf(path));
        ofFolders.set(nameOf(path), attributes);
        return;
      }
      // Devices and FIFOs are left out.
      const stats = lstatSync(path, { throwIfNoEntry: false });
      if (stats === undefined) return;
      inodes.set(nameOf(path), stats.ino);
      if (type === 'link') return void linked.add(stats.ino);
      ofFiles.set(stats.ino, attributes);
      if (stats.isFile() && (mode & 0o6400) !== 0o400) chmodSync(path, (mode & 0o777) | 0o400);
    },
  };
  await unpackLayers(opened, found, context, () => {});
  return readFolder(root, { keepsTimes: true }).map(([path, item]) => {
    const inode = inodes.get(path) ?? -1;
    const attributes = item.kind === 'folder' ? ofFolders.get(path) : ofFiles.get(inode);
    if (attributes === undefined) return [path, item] as const;
    return [path, { ...item, attributes: linked.has(inode) ? { ...attributes, inode } : attributes }] as const;
  });
}

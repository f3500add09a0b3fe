// Unpacks an OCI image as an ordinary user. Owners and modes are recorded instead of applied.
import { chmodSync, lstatSync } from 'node:fs';
import { toBytes } from '../../../base/byte-text.ts';
import { hasAddon } from '../../../native/load.ts';
import type { LayerContext } from '../../../oci/layer.ts';
import type { Image, ImageConfig } from '../../../oci/layout.ts';
import type { OpenImage } from '../../../vagga/build/oci/open-image.ts';
import { readFolder } from '../image/read-folder.ts';
import type { Attributes, Items } from '../image/tree.ts';
import type { BuildContext } from './source.ts';

export interface Unpacked {
  readonly config: ImageConfig;
  readonly root: Items;
}

/** Part of the cache keys of an `Unpacked`. It increases with each change of that type. */
export const unpackedFormat = 2;

/** One layer can take minutes, and output without a terminal shows progress only when it is reported. */
export async function unpack(
  opened: OpenImage,
  found: Image,
  root: string,
  tell: BuildContext['tell'],
  name = 'image',
): Promise<Unpacked> {
  const startMs = performance.now();
  let detail = '';
  const show = (): void =>
    tell(`[${name}] download and unpack, ${Math.floor((performance.now() - startMs) / 1000)} s${detail}`);
  const timer = setInterval(show, 1_000);
  try {
    return await unpackInto(opened, found, root, (text) => {
      detail = `: ${text}`;
      show();
    });
  } finally {
    clearInterval(timer);
  }
}

async function unpackInto(
  opened: OpenImage,
  found: Image,
  root: string,
  tell: BuildContext['tell'],
): Promise<Unpacked> {
  const { attributesOf, unpackFlat } = await import('./oci-flat.ts');
  if (!hasAddon('container')) return { config: found.config, root: await unpackFlat(opened, found, root, tell) };
  const { unpackLayers } = await import('../../../vagga/build/oci/unpack-image.ts');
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
        if (inodes.delete(name)) return;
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
  await unpackLayers(opened, found, context, tell);
  const items = readFolder(root, { keepsTimes: true }).map(([path, item]) => {
    const inode = inodes.get(path) ?? -1;
    const attributes = item.kind === 'folder' ? ofFolders.get(path) : ofFiles.get(inode);
    if (attributes === undefined) return [path, item] as const;
    return [path, { ...item, attributes: linked.has(inode) ? { ...attributes, inode } : attributes }] as const;
  });
  return { config: found.config, root: items };
}

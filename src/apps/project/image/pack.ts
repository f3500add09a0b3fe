import { openSync, readSync } from 'node:fs';
import { closing } from '../../../base/closing.ts';
import { digestOf } from '../../../native/sync.ts';
import { takeBuffer } from '../../../sync/buffers.ts';
import { type Entry, maxEntries, writeIndex } from '../../../sync/image/index-text.ts';
import { type Chunk, sizeOf } from '../../../sync/image/layout.ts';
import type { Scan } from '../../../sync/push/scan.ts';
import { appId } from '../../model/app-sandbox.ts';
import { idLength } from '../../model/missing-images.ts';
import type { FileItem, Item, Tree } from './tree.ts';

export interface PackedImage {
  /** The last name of its path in the cluster. */
  readonly id: string;
  readonly scan: Scan;
  /** Equal for images that are made from the same root, and so have most of their files in common. */
  readonly source?: string;
}

/** Computes the index of a tree for an upload. `title` names the image in messages. */
export function pack({ items }: Tree, title: string, keepsAttributes = false): PackedImage {
  if (items.size > maxEntries) throw new Error(`${title} has more than ${maxEntries} files and folders`);
  const firstNames = new Map<number, string>();
  const entries = [...items.keys()].sort().map((path): Entry => {
    const item = items.get(path) as Item;
    const entry = entryOf(path, item, keepsAttributes);
    const inode = item.kind === 'file' ? item.attributes?.inode : undefined;
    const target = inode === undefined ? undefined : firstNames.get(inode);
    if (target !== undefined) return { kind: 'hard-link', path, uid: entry.uid, gid: entry.gid, target };
    if (inode !== undefined) firstNames.set(inode, path);
    return entry;
  });
  const files = entries.filter((entry) => entry.kind === 'file');
  const index = writeIndex(entries);
  const id = digestOf(index);
  const read = (chunks: readonly Chunk[]): Buffer => {
    const bytes = takeBuffer(sizeOf(chunks));
    let at = 0;
    for (const { size, places } of chunks) {
      const [{ file, offset }] = places;
      const { content } = items.get(file.path) as FileItem;
      if (typeof content !== 'string') at += content.copy(bytes, at, offset, offset + size);
      else at += closing(openSync(Buffer.from(content, 'latin1'), 'r'), (fd) => readSync(fd, bytes, at, size, offset));
    }
    return bytes.subarray(0, at);
  };
  const scan: Scan = {
    ...{ id, root: title, bytes: sizeOf(files), files: files.length, indexBytes: index.length },
    ...{ special: 0, setId: 0, withAttributes: 0, private: 0 },
    index: () => index,
    read,
  };
  return { id: id.slice(0, idLength), scan };
}

/**
 * Without an id-mapped mount, the users of an app have other ids than its image, so files belong to root and all users may read
 * them. Otherwise it `keepsAttributes`, except set-id bits: they have no effect with no_new_privs, and must not reach the
 * disk of a host.
 */
function entryOf(path: string, item: Item, keepsAttributes: boolean): Entry {
  // On the disk, the owners are users of the host, who must not reach the files. The container's root has its own mode.
  if (keepsAttributes && path === '/') return { kind: 'folder', path, uid: 0, gid: 0, mode: 0o700, mtime: 0 };
  const kept = keepsAttributes ? item.attributes : undefined;
  const uid = kept ? appId(kept.uid) : 0;
  const gid = kept ? appId(kept.gid) : 0;
  if (item.kind === 'link') return { kind: 'link', path, uid, gid, target: item.target };
  const mode = kept ? kept.mode & 0o1777 : item.kind === 'folder' || item.isExecutable ? 0o755 : 0o644;
  if (item.kind === 'folder') return { kind: 'folder', path, uid, gid, mode, mtime: kept?.mtime ?? 0 };
  const { size, digests } = item;
  const mtime = kept?.mtime ?? item.mtime ?? timeOfContent(digests);
  return { kind: 'file', path, uid, gid, mode, mtime, size, digests };
}

/**
 * A time between 2001 and 2010. The real time would give each checkout another image, and a constant one would give
 * changed files of equal size the same ETag.
 */
export function timeOfContent(digests: readonly string[]): number {
  return 1e9 + digests.reduce((sum, digest) => (sum * 31 + Number.parseInt(digest.slice(0, 7), 16)) % 2 ** 28, 0);
}

// Unpacks an OCI image without the help of the file system. Those of macOS and Windows ignore the case of names, and that
// of Windows also lacks modes, links and many characters. So the tree is in memory, and contents are in numbered files.
import { createWriteStream, readdirSync, rmSync } from 'node:fs';
import { join, posix } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { extract, type Header } from 'tar-stream';
import { toBytes } from '../../../base/byte-text.ts';
import { refuseDamaged } from '../../../oci/layer.ts';
import type { Image } from '../../../oci/layout.ts';
import { partsOf } from '../../../oci/place.ts';
import { Refusal } from '../../../oci/refusal.ts';
import { readLayer } from '../../../oci/unpack.ts';
import { wholeTar } from '../../../oci/whole-tar.ts';
import type { OpenImage } from '../../../vagga/build/oci/open-image.ts';
import { digestsOf } from '../image/read-folder.ts';
import { type Attributes, type Items, Tree } from '../image/tree.ts';

const whiteout = '.wh.';
const opaque = '.wh..wh..opq';

/** Gives the same items as unpacking into a folder, apart from the places of their contents. */
export async function unpackFlat(
  opened: Pick<OpenImage, 'bring' | 'source'>,
  { layers }: Pick<Image, 'layers'>,
  folder: string,
  tell: (text: string) => void,
): Promise<Items> {
  const image = new FlatImage(folder);
  for (const [index, layer] of layers.entries()) {
    tell(`layer ${index + 1} of ${layers.length}`);
    await opened.bring(layer);
    await readLayer(opened.source, layer, (tar) => image.apply(tar));
  }
  return image.finish();
}

export function attributesOf({ uid = 0, gid = 0, mode = 0o644, mtime }: Header): Attributes {
  return { uid, gid, mode: mode & 0o7777, mtime: Math.max(0, Math.floor((mtime?.getTime() ?? 0) / 1000)) };
}

class FlatImage {
  readonly #tree = new Tree();
  readonly #folder: string;
  #count = 0;

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** Applies a layer (OCI image-spec, layer.md). */
  async apply(tar: Readable): Promise<void> {
    const entries = extract();
    /** What this layer has written, and the folders above it. Whiteouts apply only to lower layers. */
    const kept = new Set(['/']);
    const feeding = pipeline(Readable.from(wholeTar(tar, false), { objectMode: false }), entries);
    // The error is reported after reading.
    feeding.catch(() => {});
    for await (const entry of entries) {
      const { header } = entry;
      const parts = partsOf(header.name);
      if (parts === null) throw new Refusal(`${JSON.stringify(header.name)} leads out of the image`);
      const name = parts.at(-1);
      if (name?.startsWith(whiteout)) this.#hide(parts, name, kept);
      else if (name !== undefined) {
        const path = await this.#put(parts, header, entry);
        for (let each = path; !kept.has(each); each = posix.dirname(each)) kept.add(each);
      }
      entry.resume();
    }
    await feeding;
  }

  /** Hashes the files that no later layer has removed, and deletes the others. */
  finish(): Items {
    const digests = new Map<string, readonly string[]>();
    const items = [...this.#tree.items].flatMap(([path, item]): Items => {
      if (item.kind !== 'file') return path === '/' ? [] : [[path, item]];
      const content = String(item.content);
      digests.set(content, digests.get(content) ?? digestsOf(Buffer.from(content, 'latin1'), item.size));
      return [[path, { ...item, digests: digests.get(content) ?? [] }]];
    });
    for (const file of readdirSync(this.#folder).map((name) => join(this.#folder, name)))
      if (!digests.has(toBytes(file))) rmSync(file);
    return items;
  }

  /** Follows links in all components but the last. */
  #placeOf(parts: readonly string[]): string {
    return toBytes(posix.join(this.#tree.resolve(`/${parts.slice(0, -1).join('/')}`), parts.at(-1) ?? ''));
  }

  #removeBelow(folder: string, kept?: ReadonlySet<string>): void {
    const { items } = this.#tree;
    if (items.get(folder)?.kind !== 'folder') return;
    const prefix = folder === '/' ? folder : `${folder}/`;
    for (const path of items.keys()) if (path.startsWith(prefix) && !kept?.has(path)) items.delete(path);
  }

  #remove(path: string): void {
    this.#removeBelow(path);
    this.#tree.items.delete(path);
  }

  #hide(parts: readonly string[], name: string, kept: ReadonlySet<string>): void {
    const folder = posix.dirname(this.#placeOf(parts));
    const hidden = name.slice(whiteout.length);
    if (['', '.', '..'].includes(hidden)) throw new Refusal(`${parts.join('/')}: invalid whiteout name`);
    const path = posix.join(folder, toBytes(hidden));
    if (name === opaque) this.#removeBelow(folder, kept);
    else if (!kept.has(path)) this.#remove(path);
  }

  /** Returns the path of the entry. Devices and FIFOs are left out. */
  async #put(parts: readonly string[], header: Header, bytes: AsyncIterable<unknown>): Promise<string> {
    refuseDamaged(header);
    const { items } = this.#tree;
    const path = this.#placeOf(parts);
    const parent = items.get(posix.dirname(path));
    if (parent === undefined) this.#tree.makeFolder(`/${parts.slice(0, -1).join('/')}`);
    else if (parent.kind !== 'folder') throw new Refusal(`${header.name}: its parent is not a folder`);
    const attributes = attributesOf(header);
    const type = header.type ?? 'file';
    if (type !== 'directory') this.#remove(path);
    if (type === 'directory') items.set(path, { kind: 'folder', attributes });
    else if (type === 'symlink') items.set(path, { kind: 'link', target: toBytes(header.linkname ?? ''), attributes });
    else if (type === 'link') this.#link(path, header);
    else if (type === 'file' || type === 'contiguous-file') {
      const file = join(this.#folder, `${this.#count++}`);
      const output = createWriteStream(file, { mode: 0o600 });
      await pipeline(Readable.from(bytes), output);
      const facts = {
        isExecutable: (attributes.mode & 0o111) !== 0,
        mtime: attributes.mtime,
        size: output.bytesWritten,
      };
      items.set(path, { kind: 'file', ...facts, digests: [], content: toBytes(file), attributes });
    }
    return path;
  }

  #link(path: string, { name, linkname }: Header): void {
    const { items } = this.#tree;
    const parts = partsOf(linkname ?? '');
    if (parts === null) throw new Refusal(`${name}: its hard link leads out of the image`);
    const place = this.#placeOf(parts);
    const target = items.get(place);
    if (target?.attributes === undefined || target.kind === 'folder')
      throw new Refusal(`${name}: its hard link to ${linkname} finds no file`);
    const linked = { ...target, attributes: { inode: this.#count++, ...target.attributes } };
    items.set(place, linked).set(path, linked);
  }
}

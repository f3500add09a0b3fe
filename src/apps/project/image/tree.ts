import { openSync, readFileSync, readSync } from 'node:fs';
import { posix } from 'node:path';
import { fromBytes, toBytes } from '../../../base/byte-text.ts';
import { closing } from '../../../base/closing.ts';
import { chunkBytes, digestOf } from '../../../native/sync.ts';

/** What an OCI image states about an entry. Only the image mode uses it. */
export interface Attributes {
  readonly uid: number;
  readonly gid: number;
  readonly mode: number;
  /** Seconds since the epoch. */
  readonly mtime: number;
  /** Equal for the names of a file that has several. */
  readonly inode?: number;
}

interface Attributed {
  readonly attributes?: Attributes;
}

export interface FileItem extends Attributed {
  readonly kind: 'file';
  readonly isExecutable: boolean;
  /** Null: derived from the content. */
  readonly mtime: number | null;
  readonly size: number;
  readonly digests: readonly string[];
  /** A path on this machine, or the bytes. */
  readonly content: string | Buffer;
}

export type Item =
  FileItem | (Attributed & ({ readonly kind: 'folder' } | { readonly kind: 'link'; readonly target: string }));

/** By absolute path. As in the index of an image, each character of a path or link target is one byte. */
export type Items = readonly (readonly [path: string, item: Item])[];

/** The limit of Linux (path_resolution(7)). */
const maxLinks = 40;

/** The content of an image. Files stay where they are, so composing an image copies nothing. */
export class Tree {
  readonly items: Map<string, Item>;

  constructor(items: Items = []) {
    this.items = new Map(items).set('/', { kind: 'folder' });
  }

  /** Follows symbolic links as in the container. The result need not exist. */
  resolve(path: string): string {
    const todo = toBytes(path).split('/');
    let [at, links] = ['/', 0];
    for (let name = todo.shift(); name !== undefined; name = todo.shift()) {
      const next = posix.join(at, name);
      const item = this.items.get(next);
      if (item?.kind === 'link' && ++links <= maxLinks) {
        todo.unshift(...item.target.split('/'));
        if (item.target.startsWith('/')) at = '/';
      } else at = next;
    }
    return fromBytes(at);
  }

  find(path: string): Item | undefined {
    return this.items.get(toBytes(this.resolve(path)));
  }

  read(path: string): Buffer | null {
    const item = this.find(path);
    if (item?.kind !== 'file') return null;
    return typeof item.content === 'string' ? readFileSync(Buffer.from(item.content, 'latin1')) : item.content;
  }

  /** The first bytes of a file. */
  readHead(path: string, count: number): Buffer | null {
    const item = this.find(path);
    if (item?.kind !== 'file') return null;
    if (typeof item.content !== 'string') return item.content.subarray(0, count);
    const head = Buffer.alloc(count);
    return closing(openSync(Buffer.from(item.content, 'latin1'), 'r'), (fd) => head.subarray(0, readSync(fd, head)));
  }

  /** Creates missing folders, and returns the path without links. */
  makeFolder(path: string, attributes?: Attributes): string {
    const real = this.resolve(path);
    this.#put(toBytes(real), { kind: 'folder', ...(attributes && { attributes }) });
    return real;
  }

  addBelow(folder: string, items: Items): void {
    const top = toBytes(this.makeFolder(folder));
    for (const [path, item] of items) this.#put(top === '/' ? path : top + path, item);
  }

  /** The entries at and below a path, in the form that `replace` takes. A missing path gives an empty folder. */
  part(path: string): Items {
    const top = toBytes(this.resolve(path));
    const below = [...this.items].filter(([each]) => each.startsWith(`${top}/`));
    return [
      ['', this.items.get(top) ?? { kind: 'folder' }],
      ...below.map(([each, item]) => [each.slice(top.length), item] as const),
    ];
  }

  /** Gives an owner to the entries below a folder that have none, such as the files of the project. */
  own(folder: string, uid: number, gid: number): void {
    const top = toBytes(this.resolve(folder));
    for (const [path, item] of this.items) {
      if (!path.startsWith(`${top}/`) || item.attributes !== undefined) continue;
      const mode = item.kind === 'file' && !item.isExecutable ? 0o644 : 0o755;
      this.items.set(path, { ...item, attributes: { uid, gid, mode, mtime: 0 } });
    }
  }

  /** Hides what was at the path, as a mount would. The paths of `items` are relative to it, and the first is empty. */
  replace(path: string, items: Items): void {
    const top = toBytes(this.resolve(path));
    for (const each of this.items.keys()) if (each.startsWith(`${top}/`)) this.items.delete(each);
    for (const [below, item] of items) this.#put(top + below, item);
  }

  write(path: string, text: string): void {
    const content = Buffer.from(text);
    const digests = digestsOfBytes(content);
    const item: Item = { kind: 'file', isExecutable: false, mtime: null, size: content.length, digests, content };
    this.addBelow(posix.dirname(path), [[toBytes(`/${posix.basename(path)}`), item]]);
  }

  #put(path: string, item: Item): void {
    const old = this.items.get(path);
    if (old === undefined) this.#put(posix.dirname(path), { kind: 'folder' });
    else if ((old.kind === 'folder') !== (item.kind === 'folder'))
      throw new Error(`${fromBytes(path)} is a ${old.kind} in the image, but must become a ${item.kind}`);
    // A folder keeps its attributes when something is added to it.
    if (old === undefined || item.kind !== 'folder' || item.attributes !== undefined) this.items.set(path, item);
  }
}

export function digestsOfBytes(content: Buffer): readonly string[] {
  return Array.from({ length: Math.ceil(content.length / chunkBytes) }, (_, index) =>
    digestOf(content.subarray(index * chunkBytes, (index + 1) * chunkBytes)),
  );
}

import { lstatSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { resolveInView } from '../config/view.ts';
import { ImageRefused } from './refusal.ts';

/** Splits the name of an archive entry. Returns null if it could escape the root (zip slip). */
export function partsOf(name: string): readonly string[] | null {
  if (name.includes('\0')) return null;
  const parts = name.split('/').filter((part) => part !== '' && part !== '.');
  return parts.includes('..') ? null : parts;
}

/**
 * Returns the host path of an entry. Resolves links in parent folders as inside the container, and creates missing
 * folders if `make` is set. The result is always below `root`, and its last component is not followed.
 */
export function placeIn(root: string, parts: readonly string[], make: boolean): string | null {
  return new Places(root).of(parts, make);
}

/** `placeIn` for many entries. It resolves each folder once, so nobody else may change the root meanwhile. */
export class Places {
  readonly #root: string;
  /** The root without a last slash. */
  readonly #top: string;
  /** Paths in the image without links, by the names that lead to them. */
  readonly #folders = new Map<string, string>();

  constructor(root: string) {
    this.#root = root;
    this.#top = join(root, '/').slice(0, -1);
  }

  of(parts: readonly string[], make: boolean): string | null {
    const folder = this.#folderOf(parts, parts.length - 1, make);
    return folder === null ? null : join(this.#root, folder, parts.at(-1) ?? '');
  }

  /** The result of `of`, if it needs no look at the file system. */
  known(parts: readonly string[]): string | null {
    const folder = parts.length === 1 ? '/' : this.#folders.get(parts.slice(0, -1).join('/'));
    return folder === undefined ? null : `${this.#top}${folder === '/' ? '' : folder}/${parts.at(-1)}`;
  }

  /** Call when these names lead to a folder, and the last one is no link. */
  addFolder(parts: readonly string[]): void {
    const path = this.known(parts);
    if (path !== null) this.#folders.set(parts.join('/'), path.slice(this.#top.length));
  }

  /** Call when a folder or a link has been removed. Through links, any folder may have depended on it. */
  forget(): void {
    this.#folders.clear();
  }

  #folderOf(parts: readonly string[], depth: number, make: boolean): string | null {
    const known = this.#folders.get(parts.slice(0, depth).join('/'));
    if (known !== undefined) return known;
    let [names, folder] = ['', '/'];
    for (const part of parts.slice(0, depth)) {
      names = names === '' ? part : `${names}/${part}`;
      const next = this.#folders.get(names) ?? this.#enter(folder, part, parts, make);
      if (next === null) return null;
      this.#folders.set(names, next);
      folder = next;
    }
    return folder;
  }

  #enter(folder: string, name: string, parts: readonly string[], make: boolean): string | null {
    const root = this.#root;
    const inside = folder === '/' ? `/${name}` : `${folder}/${name}`;
    if (make) {
      const stats = lstatSync(join(root, inside), { throwIfNoEntry: false });
      if (stats === undefined) mkdirSync(join(root, inside));
      if (stats === undefined || stats.isDirectory()) return inside;
    }
    const found = resolveInView({ root, mounts: new Map() }, inside);
    if (found.kind === 'found' && found.stats.isDirectory()) return found.path;
    if (!make) return null;
    throw new ImageRefused(
      `${parts.join('/')}: ${found.kind === 'refused' ? found.reason : `${inside} is not a folder`}`,
    );
  }
}

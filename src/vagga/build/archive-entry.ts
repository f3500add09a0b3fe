import { chmodSync, createWriteStream, linkSync, lstatSync, mkdirSync, rmSync, symlinkSync, utimesSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { ensureFolder, pathInRoot } from './root-path.ts';

// Extracts tar and zip entries into a root. Modes are preserved, owners are not.

export interface Target {
  readonly root: string;
  /** Folder inside the root. */
  readonly path: string;
  /** Only entries below this archive folder are extracted; empty: all entries. */
  readonly subdir: string;
}

/** The entry's path relative to `subdir`; empty for `subdir` itself, null if the entry is outside it. */
export function entryPath(name: string, subdir: string): string | null {
  const clean = (text: string): readonly string[] => text.split('/').filter((part) => part !== '' && part !== '.');
  const parts = clean(name);
  const top = clean(subdir);
  if (parts.includes('..')) throw new Error(`archive: "${name}" leads out of the folder`);
  if (top.some((part, index) => parts[index] !== part)) return null;
  return parts.slice(top.length).join('/');
}

export function putFolder(target: Target, relative: string, mode: number): void {
  const path = join(target.path, relative);
  const place = ensureFolder(target.root, path);
  if (!lstatSync(place).isDirectory()) {
    rmSync(place);
    mkdirSync(place);
  }
  chmodSync(place, mode & 0o7777);
}

export async function putFile(
  target: Target,
  relative: string,
  mode: number,
  modified: Date | null,
  content: AsyncIterable<Uint8Array>,
): Promise<void> {
  const place = freePlace(target, relative);
  await pipeline(content, createWriteStream(place, { flags: 'wx', mode: 0o600 }));
  chmodSync(place, mode & 0o7777);
  if (modified !== null) utimesSync(place, modified, modified);
}

export function putLink(target: Target, relative: string, to: string): void {
  symlinkSync(to, freePlace(target, relative));
}

/** `to`: another entry, below `subdir` too. */
export function putHardLink(target: Target, relative: string, to: string): void {
  const source = pathInRoot(target.root, join(target.path, to), false);
  linkSync(source, freePlace(target, relative));
}

/** Returns the host path for an entry other than a folder, after removing anything at that path. */
function freePlace(target: Target, relative: string): string {
  // If `subdir` names a single file, that file is extracted to `path` itself.
  const path = relative === '' ? target.path : join(target.path, relative);
  const place = join(ensureFolder(target.root, dirname(path)), basename(path));
  rmSync(place, { recursive: true, force: true });
  return place;
}

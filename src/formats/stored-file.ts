// A daemon that starts without a stored file would overwrite it with its next write. So the file is moved aside first.
import { existsSync, lstatSync, readdirSync, readFileSync, renameSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { entriesOf } from '../base/folder-entries.ts';
import { type FormatName, formats, NewerFormat } from './table.ts';

const keptPattern = /^damaged-\d+\.(.+)$/;

/** A file that was moved aside. It stays until an operator deletes it. */
export interface KeptFile {
  readonly path: string;
  readonly original: string;
}

/** By this thread. */
const moved: KeptFile[] = [];

/**
 * Reads a file that the caller will replace later. Returns null if it is missing, or if it cannot be read or parsed. In
 * that case it is moved aside, and `report` gets the reason. `parse` must throw rather than skip what it does not know.
 * A newer format is no damage: the file stays, and the caller gets `NewerFormat` with its path.
 */
export function readStoredFile<T>(path: string, parse: (bytes: Buffer) => T, report: (line: string) => void): T | null {
  try {
    return parse(readFileSync(path));
  } catch (error) {
    if (error instanceof NewerFormat) throw error.at(path);
    const { code, message } = error as NodeJS.ErrnoException;
    if (code !== 'ENOENT' && code !== 'ENOTDIR') report(`${path} cannot be used: ${message}; ${moveAside(path)}`);
    return null;
  }
}

/** Returns the outcome in words. */
function moveAside(path: string): string {
  try {
    for (let number = 1; ; number++) {
      const place = join(dirname(path), `damaged-${number}.${basename(path)}`);
      if (lstatSync(place, { throwIfNoEntry: false }) !== undefined) continue;
      renameSync(path, place);
      moved.push({ path: place, original: path });
      return `it is kept as ${place}`;
    }
  } catch (error) {
    // Stores replace their files by a rename in the same folder, so they fail as well.
    return `nor can it be moved aside: ${(error as Error).message}`;
  }
}

/**
 * Follows the files that were moved aside in these folders and in their subfolders. It searches only once, and learns of
 * later ones as this thread moves them, so that a call lists no folder.
 */
export function keptFilesBelow(folders: readonly string[]): () => readonly KeptFile[] {
  const searched = folders.flatMap((folder) => [
    join(folder),
    ...entriesOf(folder).flatMap((entry) => (entry.isDirectory() ? join(folder, entry.name) : [])),
  ]);
  const found = searched.flatMap(keptFilesIn);
  return () => {
    const later = moved.filter(({ path }) => folders.some((folder) => path.startsWith(join(folder, '/'))));
    return [...new Map([...found, ...later].map((file) => [file.path, file])).values()].filter(({ path }) =>
      existsSync(path),
    );
  };
}

export function keptFilesIn(folder: string): readonly KeptFile[] {
  try {
    return readdirSync(folder).flatMap((name) => {
      const original = keptPattern.exec(name)?.[1];
      return original === undefined ? [] : [{ path: join(folder, name), original: join(folder, original) }];
    });
  } catch {
    // Stores create their folders with the first write.
    return [];
  }
}

/** The text of a file with these fields, in the present format. */
export function textToStore(format: FormatName, fields: object): string {
  return `${JSON.stringify({ version: formats[format].number, ...fields })}\n`;
}

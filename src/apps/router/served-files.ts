// The view of a folder in an image as nginx serves it: without symbolic links, which could lead out of the image.
import { type Dirent, readdirSync, readFileSync, statSync } from 'node:fs';
import { join, posix } from 'node:path';
import type { Files } from '../project/starter/files.ts';

/** The author of an image must not be able to keep the agent busy. Files beyond these limits appear empty. */
const limits = { fileBytes: 256 * 1024, allBytes: 4 * 1024 * 1024 } as const;

export function servedFiles(folder: string): Files {
  const listings = new Map<string, ReadonlyMap<string, Dirent>>();
  let readBytes = 0;

  function entriesOf(path: string): ReadonlyMap<string, Dirent> {
    const known = listings.get(path);
    if (known !== undefined) return known;
    const isFolder = path === '/' || entryAt(path)?.isDirectory();
    const all = isFolder ? unlessRefused(() => readdirSync(join(folder, path), { withFileTypes: true })) : null;
    const entries = new Map(
      all?.filter((each) => each.isFile() || each.isDirectory()).map((each) => [each.name, each]),
    );
    listings.set(path, entries);
    return entries;
  }

  function entryAt(path: string): Dirent | undefined {
    return entriesOf(posix.dirname(path)).get(posix.basename(path));
  }

  function textAt(path: string): string {
    const { size } = statSync(join(folder, path));
    if (size > limits.fileBytes || readBytes + size > limits.allBytes) return '';
    readBytes += size;
    return readFileSync(join(folder, path), 'utf8').replace(/\r\n?/g, '\n');
  }

  const normal = (path: string): string => posix.resolve('/', path);
  return {
    has: (path) => normal(path) === '/' || entryAt(normal(path)) !== undefined,
    text: (path) => (entryAt(normal(path))?.isFile() && unlessRefused(() => textAt(normal(path)))) || '',
    list: (path) => [...entriesOf(normal(path)).keys()].sort(),
  };
}

/** nginx runs as the same user, so it cannot serve such a file either. */
function unlessRefused<T>(read: () => T): T | null {
  try {
    return read();
  } catch {
    return null;
  }
}

// Paths in a root file system. Each character is one byte, because file names need not be UTF-8.
import { lstatSync, readFileSync, readlinkSync, type Stats } from 'node:fs';
import { posix } from 'node:path';
import { fromBytes, toBytes } from '../../../base/byte-text.ts';

/** The limit of Linux (path_resolution(7)). */
const maxLinks = 40;

/** The host path of `path`, which must have no links before its last name. */
export function hostPath(root: string, path: string): Buffer {
  return Buffer.from(toBytes(root) + path, 'latin1');
}

export function statIn(root: string, path: string): Stats | undefined {
  try {
    return lstatSync(hostPath(root, path), { throwIfNoEntry: false });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOTDIR') return undefined;
    throw error;
  }
}

/** Follows links as in a container, so the result is never above the root. It need not exist. */
export function resolveIn(root: string, path: string): string {
  const todo = path.split('/');
  let [at, links] = ['/', 0];
  for (let name = todo.shift(); name !== undefined; name = todo.shift()) {
    const next = posix.join(at, name);
    if (next !== at && statIn(root, next)?.isSymbolicLink()) {
      if (++links > maxLinks) throw new Error(`${fromBytes(path)}: too many symbolic links`);
      const target = readlinkSync(hostPath(root, next), 'latin1');
      todo.unshift(...target.split('/'));
      if (target.startsWith('/')) at = '/';
    } else at = next;
  }
  return at;
}

/** Empty if it is not a regular file. */
export function textIn(root: string, path: string): string {
  const real = resolveIn(root, path);
  return statIn(root, real)?.isFile() ? readFileSync(hostPath(root, real), 'utf8') : '';
}

/** The folders from the first one below the root down to `path` itself. */
export function foldersTo(path: string): readonly string[] {
  const names = path.split('/').filter((name) => name !== '');
  return names.map((_, index) => `/${names.slice(0, index + 1).join('/')}`);
}

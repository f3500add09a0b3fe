import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { noteInput } from '../base/noted-inputs.ts';

/** Where the project is mounted in a container. */
export const workFolder = '/work';

/**
 * Normalizes a step's path to be relative to the project root, without `.`, `..` or repeated slashes. Relative paths
 * start at the project root. Returns an empty string for the root itself, and null for a path outside it.
 */
export function projectPath(path: string): string | null {
  const absolute = posix.normalize(posix.isAbsolute(path) ? path : posix.join(workFolder, path)).replace(/\/$/, '');
  if (absolute === workFolder) return '';
  return absolute.startsWith(`${workFolder}/`) ? absolute.slice(workFolder.length + 1) : null;
}

export type ProjectFile =
  | { readonly kind: 'read'; readonly bytes: Buffer }
  | { readonly kind: 'absent' }
  | { readonly kind: 'unreadable'; readonly message: string };

/** `path` as in a step: see projectPath. */
export function readProjectFile(root: string, path: string): ProjectFile {
  const relative = projectPath(path);
  if (relative === null) return { kind: 'unreadable', message: `${path} is outside of the project` };
  noteInput('file', join(root, relative));
  try {
    return { kind: 'read', bytes: readFileSync(join(root, relative)) };
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return { kind: 'absent' };
    return { kind: 'unreadable', message: `${path} cannot be read (${code})` };
  }
}

/** Compares strings bytewise, as Rust does. */
export function byBytes(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}

/** Compares paths component by component and bytewise, as Rust does. */
export function byParts(a: string, b: string): number {
  return byBytes(a.replaceAll('/', '\0'), b.replaceAll('/', '\0'));
}

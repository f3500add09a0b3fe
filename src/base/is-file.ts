import { statSync } from 'node:fs';

/** Follows symbolic links. A path that cannot be examined is not a file. */
export function isFile(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false })?.isFile() ?? false;
  } catch {
    return false;
  }
}

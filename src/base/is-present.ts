import { type PathLike, statSync } from 'node:fs';

/**
 * Follows symbolic links, and throws if the path cannot be examined.
 *
 * `existsSync` calls access(2), which ignores the capability with which the agent reads closed folders.
 */
export function isPresent(path: PathLike): boolean {
  return statSync(path, { throwIfNoEntry: false }) !== undefined;
}

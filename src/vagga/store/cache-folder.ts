import { chmodSync, closeSync, mkdirSync, openSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';

// Several users may share a cache-dir. Users who can write to it can also write to the entries that vagga creates.

/** Creates a folder in the cache with the same mode as the cache. */
export function cacheFolder(cache: string, name: string): string {
  mkdirSync(cache, { recursive: true });
  let folder = cache;
  for (const part of name.split('/').filter((each) => each !== '' && each !== '.')) {
    const above = folder;
    folder = join(folder, part);
    make(folder, () => mkdirSync(folder), statSync(above).mode & 0o7777);
  }
  return folder;
}

/** Creates a lock file that every user with write access to its folder can lock. */
export function lockable(path: string): void {
  mkdirSync(dirname(path), { recursive: true });
  make(path, () => closeSync(openSync(path, 'wx', 0o600)), statSync(dirname(path)).mode & 0o666);
}

function make(path: string, create: () => void, mode: number): void {
  try {
    create();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return;
    throw error;
  }
  chmodSync(path, mode); // whatever the umask is
}

import { chmodSync, lstatSync, lutimesSync, realpathSync } from 'node:fs';
import { join } from 'node:path';

/** Defers setting the modes and times of an image's folders until all files are written. */
export interface Folders {
  record(path: string, mode: number, mtime: Date): void;
  /** Call when this path and everything below it has been removed. */
  forget(path: string): void;
  /** Applies them, innermost first, because a mode can deny access to subfolders. Never follows links in the image. */
  settle(): void;
}

export function recordedFolders(root: string): Folders {
  const folders = new Map<string, { readonly mode: number; readonly mtime: Date }>();
  return {
    record: (path, mode, mtime) => void folders.set(path, { mode, mtime }),
    forget(path) {
      folders.delete(path);
      for (const each of folders.keys()) if (each.startsWith(`${path}/`)) folders.delete(each);
    },
    settle() {
      const realRoot = realpathSync.native(root);
      for (const [path, { mode, mtime }] of [...folders].reverse()) {
        if (lstatSync(path, { throwIfNoEntry: false })?.isDirectory() !== true) continue;
        // Last defence against a symbolic link in the path, which could lead to a folder outside the image.
        if (realpathSync.native(path) !== join(realRoot, path.slice(root.length))) continue;
        chmodSync(path, mode);
        lutimesSync(path, mtime, mtime);
      }
    },
  };
}

import { existsSync, lstatSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { replaceFile, syncFolder } from '../../base/replace-file.ts';

/** Puts a restored file or folder in the place of the current one, which is kept. */
export interface Swap {
  readonly path: string;
  /** Null: the backup does not have it, so the current one is only moved away. */
  readonly restored: string | null;
  readonly kept: string;
  /** Whether there was anything at `path`. */
  readonly had: boolean;
  /** Names in the former folder that move into the restored one. */
  readonly carried: readonly string[];
}

/** Whether this is a leftover of a restore: the old files, or new files from an interrupted restore. */
export function isLeftByRestore(name: string): boolean {
  return /\.(before-restore-\d{8}T\d{6}|restoring)$/.test(name);
}

/** Performs all swaps or none. The journal file lists them so that undoInterrupted() can roll back after a crash. */
export function swapAll(swaps: readonly Swap[], journal: string): void {
  replaceFile(journal, `${JSON.stringify(swaps)}\n`, { mode: 0o600, temporary: `${journal}.new`, durable: true });
  try {
    for (const { path, restored, kept, had, carried } of swaps) {
      if (had) renameSync(path, kept);
      if (restored !== null) renameSync(restored, path);
      for (const name of carried) renameSync(join(kept, name), join(path, name));
      syncFolder(dirname(path));
    }
  } catch (error) {
    undo(swaps);
    rmSync(journal, { force: true });
    throw error;
  }
  rmSync(journal, { force: true });
  syncFolder(dirname(journal));
}

/** Undoes the swaps of a restore that a crash has interrupted. Returns whether there was one. */
export function undoInterrupted(journal: string): boolean {
  if (!existsSync(journal)) return false;
  undo(JSON.parse(readFileSync(journal, 'utf8')) as readonly Swap[]);
  rmSync(journal, { force: true });
  return true;
}

function undo(swaps: readonly Swap[]): void {
  for (const { path, restored, kept, had, carried } of swaps.toReversed()) {
    const isPlaced = restored !== null && !isThere(restored) && isThere(path) && (!had || isThere(kept));
    if (isPlaced) {
      for (const name of carried) {
        if (!isThere(join(kept, name)) && isThere(join(path, name))) renameSync(join(path, name), join(kept, name));
      }
      renameSync(path, restored);
    }
    if (had && !isThere(path) && isThere(kept)) renameSync(kept, path);
    if (restored !== null) rmSync(restored, { recursive: true, force: true });
    syncFolder(dirname(path));
  }
}

/** Also true for a dangling link. */
export function isThere(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false }) !== undefined;
}

import { existsSync, lstatSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseJson } from '../../../base/json.ts';
import { replaceFile, syncFolder } from '../../../base/replace-file.ts';
import { type Parsed, parse } from '../../../base/schema.ts';
import { journalSchema, type swapSchema } from './stored.ts';

export type Swap = Parsed<typeof swapSchema>;

/** Whether this is a leftover of a restore: the old files, or new files from an interrupted restore. */
export function isLeftByRestore(name: string): boolean {
  return /\.(before-restore-\d{8}T\d{6}|restoring)$/.test(name);
}

/**
 * Performs all swaps or none. The journal file lists them so that undoInterrupted() can roll back after a crash.
 *
 * All current files leave before the first restored one arrives, so nobody sees a mix of both. `whenVacant` is called
 * between the two, and may throw to undo everything.
 */
export function swapAll(swaps: readonly Swap[], journal: string, whenVacant: () => void): void {
  replaceFile(journal, `${JSON.stringify(swaps)}\n`, { mode: 0o600, durable: true });
  try {
    for (const { path, kept, had } of swaps.toReversed()) if (had) renameSync(path, kept);
    whenVacant();
    for (const { path, restored, kept, carried } of swaps) {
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
  undo(parse(journalSchema, parseJson(readFileSync(journal, 'utf8'))));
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
  }
  for (const { path, restored, kept, had } of swaps) {
    if (had && !isThere(path) && isThere(kept)) renameSync(kept, path);
    if (restored !== null) rmSync(restored, { recursive: true, force: true });
    syncFolder(dirname(path));
  }
}

/** Also true for a dangling link. */
export function isThere(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false }) !== undefined;
}

import { closeSync, fchmodSync, fsyncSync, lstatSync, openSync, renameSync, rmSync, writeSync } from 'node:fs';
import { dirname } from 'node:path';

interface Replacement {
  readonly mode: number;
  /** Path of the temporary file, in the same folder. */
  readonly temporary: string;
  /** Also guarantees the old or the new content after a power failure. */
  readonly durable: boolean;
}

/**
 * Replaces the file, so that it always has either the old or the new content. Programs that have opened or mounted the
 * old file keep it.
 */
export function replaceFile(
  path: string,
  content: string | Uint8Array,
  { mode, temporary, durable }: Replacement,
): void {
  const bytes = typeof content === 'string' ? Buffer.from(content) : content;
  removeFile(temporary);
  try {
    const fd = openSync(temporary, 'wx', mode);
    try {
      for (let at = 0; at < bytes.length; at += writeSync(fd, bytes, at));
      // Sets the mode explicitly, because the umask may have changed it.
      fchmodSync(fd, mode);
      if (durable) fsyncSync(fd);
    } finally {
      closeSync(fd);
    }
    renameSync(temporary, path);
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
  }
  if (durable) syncFolder(dirname(path));
}

/** Does nothing if the file is missing. In that case rmSync() alone would create an Error, which takes ten times as long. */
export function removeFile(path: string): void {
  if (lstatSync(path, { throwIfNoEntry: false }) !== undefined) rmSync(path, { force: true });
}

/** A created, removed or renamed entry is durable only after its folder was synced. */
export function syncFolder(path: string): void {
  const folder = openSync(path, 'r');
  try {
    fsyncSync(folder);
  } finally {
    closeSync(folder);
  }
}

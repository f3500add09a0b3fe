import { type FileHandle, open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';

/**
 * Replaces the file so that after a crash or power failure it has either the old or the new content. Rejects with the
 * system's error. Only one writer at a time may use a path.
 */
export async function writeDurably(
  path: string,
  content: string | Uint8Array | ((file: FileHandle) => Promise<void>),
  mode = 0o640,
): Promise<void> {
  const temporary = `${path}.new`;
  const file = await open(temporary, 'w', mode);
  try {
    await (typeof content === 'function' ? content(file) : file.writeFile(content));
    await file.sync();
  } catch (error) {
    // On a full disk the incomplete file would keep the last free space.
    await rm(temporary, { force: true }).catch(() => {});
    throw error;
  } finally {
    await file.close();
  }
  await rename(temporary, path);
  // The rename is durable only after the folder was synced too.
  const folder = await open(dirname(path), 'r');
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}

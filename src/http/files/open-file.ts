import { constants } from 'node:fs';
import { lstat, open, readlink, realpath } from 'node:fs/promises';
import { join } from 'node:path';

/**
 * A file with the size that it had when it was opened. Later additions are not included, and its name may have been
 * removed.
 */
export interface OpenFile {
  /** In bytes. */
  readonly size: number;
  readonly modifiedMs: number;
  /** Changes with each change of the file. */
  readonly etag: string;
  /** Returns fewer bytes if the file was truncated. Rejects with the system's error. */
  read(at: number, length: number): Promise<Buffer>;
  close(): Promise<void>;
}

/**
 * Opens a regular file below a folder. Returns null if it does not exist, or if `path` leads out of the folder by `..`,
 * as an absolute path or through a symbolic link (links within the folder are allowed). The check applies to the opened
 * file, so replacing a folder by a link in the meantime has no effect. Rejects if the system refuses to read the file.
 */
export async function openBelow(folder: string, path: string): Promise<OpenFile | null> {
  if (path.includes('\0') || path.split('/').some((part) => part === '' || part === '.' || part === '..')) return null;
  let inside: string;
  try {
    inside = await realpath(folder);
    const real = await realpath(join(inside, path));
    // Checked first, because opening a device or a named pipe can already have an effect.
    if (!isBelow(inside, real) || !(await lstat(real)).isFile()) return null;
    const handle = await open(real, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    try {
      const stat = await handle.stat({ bigint: true });
      if (!stat.isFile() || !isBelow(inside, await readlink(`/proc/self/fd/${handle.fd}`))) {
        await handle.close();
        return null;
      }
      return {
        size: Number(stat.size),
        modifiedMs: Number(stat.mtimeMs),
        etag: `"${[stat.ino, stat.size, stat.mtimeNs].map((part) => part.toString(36)).join('-')}"`,
        async read(at, length) {
          const buffer = Buffer.allocUnsafe(length);
          let done = 0;
          while (done < length) {
            const { bytesRead } = await handle.read(buffer, done, length - done, at + done);
            if (bytesRead === 0) break;
            done += bytesRead;
          }
          return buffer.subarray(0, done);
        },
        close: () => handle.close(),
      };
    } catch (error) {
      await handle.close();
      throw error;
    }
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== undefined && absent.includes(code)) return null;
    throw error;
  }
}

const absent: readonly string[] = ['ENOENT', 'ENOTDIR', 'ELOOP', 'ENAMETOOLONG', 'ENXIO'];

function isBelow(folder: string, path: string): boolean {
  return path.startsWith(folder === '/' ? folder : `${folder}/`);
}

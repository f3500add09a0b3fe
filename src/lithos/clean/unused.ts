import { type Dirent, lstatSync, readdirSync, renameSync, rmdirSync, unlinkSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { syncFolder } from '../../base/replace-file.ts';
import { isBelow } from '../../config/paths.ts';

export interface FoundImage {
  readonly path: string;
  readonly mtimeMs: number;
}

export interface ImageScan {
  /** Folders exactly `levels` below the image-dir. */
  readonly images: readonly FoundImage[];
  /** Images that an earlier run deleted only in part. */
  readonly leftovers: readonly string[];
  /** Symbolic links. They are reported, but never followed or removed. */
  readonly links: readonly string[];
  /** Files and hidden folders, which lithos does not manage. */
  readonly others: readonly string[];
  readonly problems: readonly string[];
}

/** Marks a folder that is being deleted and no longer counts as an image. */
const deletingPrefix = '.deleting.';

/** Lists the contents of an image-dir. A missing one counts as empty. Never throws. */
export function scanImages(dir: string, levels: number): ImageScan {
  const images: FoundImage[] = [];
  const leftovers: string[] = [];
  const links: string[] = [];
  const others: string[] = [];
  const problems: string[] = [];
  const walk = (folder: string, left: number): void => {
    const entries = entriesOf(folder);
    if (typeof entries === 'string') {
      problems.push(entries);
      return;
    }
    for (const entry of entries) {
      const name = entry.name.toString('utf8');
      const path = join(folder, name);
      if (!Buffer.from(name).equals(entry.name) || /\p{Cc}/u.test(name)) {
        problems.push(`${JSON.stringify(path)}: expected a name in UTF-8 without control characters; rename it`);
      } else if (entry.isSymbolicLink()) links.push(path);
      else if (!entry.isDirectory()) others.push(path);
      else if (name.startsWith(deletingPrefix) && left === 1) leftovers.push(path);
      else if (name.startsWith('.')) others.push(path);
      else if (left > 1) walk(path, left - 1);
      else {
        const stats = lstatSync(path, { throwIfNoEntry: false });
        if (stats !== undefined) images.push({ path, mtimeMs: stats.mtimeMs });
      }
    }
  };
  walk(dir, levels);
  return { images, leftovers, links, others, problems };
}

/** Returns sorted entries. Names are bytes because they need not be valid text. */
function entriesOf(folder: string): readonly Dirent<Buffer>[] | string {
  try {
    return readdirSync(folder, { withFileTypes: true, encoding: 'buffer' }).sort((a, b) =>
      Buffer.compare(a.name, b.name),
    );
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code === 'ENOENT' ? [] : `${folder}: cannot be read (${code})`;
  }
}

/**
 * Returns the mount points at or below a folder, from /proc/self/mountinfo (proc_pid_mountinfo(5)). A file system
 * mounted in an image is not part of the image.
 */
export function mountsBelow(mountinfo: string, path: string): readonly string[] {
  return mountinfo
    .split('\n')
    .map((line) => line.split(' ')[4])
    .filter((field) => field !== undefined)
    .map((field) =>
      field.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8))),
    )
    .filter((mount) => isBelow(mount, path));
}

/**
 * Returns an error message, or null on success. Renames the folder first so that a partly deleted image never looks
 * complete.
 */
export function deleteImage(path: string): string | null {
  const doomed = join(dirname(path), `${deletingPrefix}${basename(path)}`);
  try {
    renameSync(path, doomed);
    syncFolder(dirname(path));
  } catch (error) {
    return `${path}: cannot be renamed to ${doomed} (${(error as NodeJS.ErrnoException).code})`;
  }
  return deleteLeftover(doomed);
}

/** Returns an error message, or null on success. */
export function deleteLeftover(path: string): string | null {
  try {
    const { dev } = lstatSync(path);
    removeFolder(Buffer.from(path), dev);
    return null;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return `${path}: partly deleted, the next run continues (${code === undefined ? message : `${code}: ${message}`})`;
  }
}

/** Stops at other file systems, which rmSync would empty. Paths are bytes because names need not be UTF-8. */
function removeFolder(path: Buffer, dev: number): void {
  if (lstatSync(path).dev !== dev) throw new Error(`${path} is on another file system`);
  for (const entry of readdirSync(path, { withFileTypes: true, encoding: 'buffer' })) {
    const child = Buffer.concat([path, Buffer.from('/'), entry.name]);
    if (entry.isDirectory()) removeFolder(child, dev);
    else unlinkSync(child);
  }
  rmdirSync(path);
}

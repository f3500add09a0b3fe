// Copies the files that an image has at a mount point into a new volume. The copy is made in a folder that no container
// can enter, and its entries move up only when all are on the disk. The next start continues after any interruption.
import { constants, existsSync, type Stats } from 'node:fs';
import {
  copyFile,
  type FileHandle,
  lchown,
  link,
  lstat,
  lutimes,
  mkdir,
  readdir,
  readlink,
  rename,
  rm,
  rmdir,
  symlink,
  unlink,
} from 'node:fs/promises';
import { join } from 'node:path';
import { entriesIn, type Places } from '../../config/layers.ts';
import { firstNames, hasContentBesides, hasOnlyMountPoints, pointsBelow, sourcesOf } from './contents.ts';
import { ignoring, maxLevels, type Owner, pathIn, type Work, withFolder, withOpen, withPlaces } from './work.ts';

const incomplete = '.lithos-copying';
const complete = '.lithos-copied';

export interface Seed {
  /** A folder of the image, without symbolic links in its path. Null: the image has none at the mount point. */
  readonly source: string | null;
  /** See `VolumeUse`. */
  readonly base?: string | undefined;
  readonly points?: readonly string[] | undefined;
  readonly omitted?: readonly string[] | undefined;
  /** Other containers may have left their mount points in the volume. */
  readonly isShared?: boolean;
  /** The host ids for a file of the image. */
  ownerOf(stats: Pick<Stats, 'uid' | 'gid'>): Owner;
  /** Of the volume's own folder, with host ids. Null: it stays as it is. */
  readonly top: Pick<Stats, 'uid' | 'gid' | 'mode'> | null;
}

/** `used`: the volume had files already. `empty`: neither it nor the image has any. */
export type Seeded = 'copied' | 'used' | 'empty';

/** With `isAlone`, no other container has the volume, so its folder may change its owner even if nothing is copied. */
export async function seedVolume(volume: FileHandle, seed: Seed, isAlone: boolean, work: Work): Promise<Seeded> {
  await withOwnFolder(volume, incomplete, async (folder) => {
    for (const name of await namesIn(pathIn(folder))) await rm(pathIn(folder, name), { recursive: true });
    await rmdir(pathIn(volume, incomplete));
  });
  if (await moveUp(volume, seed)) return 'copied';
  const hasEntries = (await readdir(pathIn(volume))).some((name) => name !== 'lost+found');
  if (hasEntries && !(seed.isShared && hasOnlyMountPoints(pathIn(volume).toString()))) return 'used';
  if (!hasContentBesides(sourcesOf(seed), seed.points ?? [])) {
    if (isAlone) await setTop(volume, seed);
    return 'empty';
  }
  await mkdir(pathIn(volume, incomplete), { mode: 0o700 });
  const isCopied = await withOwnFolder(volume, incomplete, async (folder) => {
    await withPlaces(sourcesOf(seed), (from) => copyEntries(from, folder, seed, work, 1));
    await work.flush(folder);
    await work.finish(`/proc/${process.pid}/fd/${folder.fd}`);
    await rename(pathIn(volume, incomplete), pathIn(volume, complete));
    await volume.sync();
  });
  if (!isCopied || !(await moveUp(volume, seed))) throw new Error('another container has removed the copy');
  return 'copied';
}

/** Whether `seedVolume` has work in a folder: it is missing or empty, or a copy into it was interrupted. */
export function awaitsSeed(folder: string): boolean {
  return firstNames(folder, 1).length === 0 || [incomplete, complete].some((name) => existsSync(join(folder, name)));
}

function namesIn(folder: Buffer | string): Promise<Buffer[]> {
  return readdir(folder, { encoding: 'buffer' });
}

/** Returns false if there is no such folder. One that a container has made under this name is data of that container. */
async function withOwnFolder(
  volume: FileHandle,
  name: string,
  use: (folder: FileHandle) => Promise<void>,
): Promise<boolean> {
  const found = await lstat(pathIn(volume, name)).catch(ignoring('ENOENT'));
  if (!found?.isDirectory()) return false;
  return withFolder(pathIn(volume, name), async (folder) => {
    const isOwn = (await folder.stat()).uid === process.getuid?.();
    if (isOwn) await use(folder);
    return isOwn;
  });
}

/** Returns false if there is no complete copy. */
async function moveUp(volume: FileHandle, seed: Seed): Promise<boolean> {
  const isMoved = await withOwnFolder(volume, complete, async (folder) => {
    await moveEntries(folder, volume);
    await setTop(volume, seed);
    await rmdir(pathIn(volume, complete));
  });
  if (!isMoved) return false;
  const times = seed.source === null ? null : await lstat(seed.source);
  if (times !== null) await volume.utimes(times.atime, times.mtime);
  await volume.sync();
  return true;
}

/** Replaces no file and no folder with files. */
async function moveEntries(source: FileHandle, target: FileHandle): Promise<void> {
  for (const name of await namesIn(pathIn(source))) {
    const [from, to] = [pathIn(source, name), pathIn(target, name)];
    const stats = await lstat(from);
    if (!stats.isDirectory()) {
      await link(from, to).catch(ignoring('EEXIST'));
      await unlink(from);
    } else if ((await lstat(to).catch(ignoring('ENOENT')))?.isDirectory()) {
      // Replacing a mount point would remove the mount from the container that has it.
      await withFolder(to, async (kept) => {
        if (hasOnlyMountPoints(pathIn(kept).toString())) {
          await kept.chown(stats.uid, stats.gid);
          await kept.chmod(stats.mode & 0o3777);
        }
        await withFolder(from, (inner) => moveEntries(inner, kept));
        await kept.sync();
      });
      await rmdir(from);
    } else if ((await rename(from, to).catch(ignoring('ENOTEMPTY', 'EEXIST', 'ENOTDIR'))) === null) {
      await rm(from, { recursive: true });
    }
  }
}

async function setTop(volume: FileHandle, { top }: Seed): Promise<void> {
  if (top === null) return;
  await volume.chown(top.uid, top.gid);
  await volume.chmod(top.mode);
  await volume.sync();
}

/**
 * Leaves out devices, FIFOs and sockets. Hard links become separate files: sync also links files that only have the
 * same content, and a write to one of them must not change the others.
 */
async function copyEntries(from: Places<Buffer>, to: FileHandle, seed: Seed, work: Work, level: number): Promise<void> {
  if (level > maxLevels) throw new Error(`the image has more than ${maxLevels} levels of folders there`);
  const { omitted = [] } = seed;
  for (const [name, places] of entriesIn(from)) {
    work.check();
    if (level === 1 && [incomplete, complete].includes(name.toString())) continue;
    if (omitted.includes(name.toString())) continue;
    const [source, target] = [places[0] ?? '', pathIn(to, name)];
    const stats = await lstat(source);
    const settle = async (file: FileHandle): Promise<void> => {
      await file.chown(...seed.ownerOf(stats));
      // Set-id bits of files have no effect in a container. That of a folder passes its group on.
      await file.chmod(stats.mode & (stats.isDirectory() ? 0o3777 : 0o777));
      await file.utimes(stats.atime, stats.mtime);
      await work.flush(file);
    };
    if (stats.isSymbolicLink()) {
      await symlink(await readlink(source, { encoding: 'buffer' }), target);
      await lchown(target, ...seed.ownerOf(stats));
      await lutimes(target, stats.atime, stats.mtime);
    } else if (stats.isFile()) {
      await copyFile(source, target, constants.COPYFILE_EXCL | constants.COPYFILE_FICLONE);
      await withOpen(target, constants.O_RDONLY, settle);
    } else if (stats.isDirectory()) {
      await mkdir(target, { mode: 0o700 });
      await withFolder(target, async (folder) => {
        const rest = { ...seed, omitted: pointsBelow(omitted, name.toString()) };
        await withPlaces(places, (inner) => copyEntries(inner, folder, rest, work, level + 1));
        await settle(folder);
      });
    }
  }
}

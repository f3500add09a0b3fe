// A log outside the pool. btrfs makes each commit slow, and the host's own file system does not.
//
//   ROOT.pool/logs/UUID    the log of the subvolume with this UUID. While it exists, it is the only valid one
//   DATA/pg_wal            its mount point in the volume, so that whatever reads the live folder gets all files
//   DATA/pg_wal/.mirror    hidden by that mount: the copy from which snapshots get their log. It also marks the mount point
//   ROOT.pool/logs/UUID.new, UUID.old    the log is on its way out of the pool, or is no longer valid
//   ROOT.pool/logs/UUID.saved            a snapshot has the log, and the subvolume is about to be deleted
//
// If the mount is missing, the server finds no segment and refuses to start.
// A container may rename its folders at any time, so each change in a live volume goes through an open folder.
import { existsSync, mkdirSync, readdirSync, realpathSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { isNoSpace } from '../../../../base/no-space.ts';
import { walFolder } from '../../../../features/databases/model/wal/segments.ts';
import { folderNames, mountsBelowFolder } from '../../../../lithos/volumes/folders.ts';
import { isLogMount, isSubvolume, logsFolderOf } from '../../../../lithos/volumes/pool.ts';
import { KeeperError } from '../../model/keeper-api.ts';
import { deleteTree, describeSubvolume, lastChanges } from '../btrfs.ts';
import { run, syncDisk } from '../programs.ts';
import { dataFolderIn, findFolder, folderState, statOf, within } from './files.ts';
import { mirrorName } from './mirror.ts';

/** The UUIDs of the subvolumes whose log is outside. */
export function outsideLogs(root: string): readonly string[] {
  return folderNames(logsFolderOf(root)).filter((name) => !name.includes('.'));
}

export function outsideBytes(root: string): number {
  return outsideLogs(root).reduce((sum, uuid) => sum + folderState(join(logsFolderOf(root), uuid)).bytes, 0);
}

/** Null: the subvolume has its log inside, if any. */
export function outsideLog(root: string, uuid: string): string | null {
  const path = join(logsFolderOf(root), uuid);
  return existsSync(path) ? path : null;
}

export async function outsideLogOf(root: string, subvolume: string): Promise<string | null> {
  if (folderNames(logsFolderOf(root)).length === 0 || !isSubvolume(subvolume)) return null;
  return outsideLog(root, (await describeSubvolume(subvolume)).uuid);
}

export function logMountsIn(root: string, subvolume: string): readonly string[] {
  return existsSync(subvolume) ? mountsBelowFolder(subvolume).filter((point) => isLogMount(root, point)) : [];
}

/** The folder with the mount point, in a view without the mount. No container can create a file of the host's root. */
export function markedFolderIn(top: string): string | null {
  return findFolder(top, (folder) => {
    const [point, mirror] = [statOf(join(folder, walFolder)), statOf(join(folder, walFolder, mirrorName))];
    return point?.isDirectory() === true && mirror?.isDirectory() === true && mirror.uid === 0;
  });
}

export function showsLog(point: string, log: string): boolean {
  const [shown, own] = [statOf(point), statOf(log)];
  return own !== undefined && shown?.dev === own.dev && shown.ino === own.ino;
}

/** The folder of the database whose log is outside. */
export function ownerFolderIn(root: string, subvolume: string): string {
  const [point] = logMountsIn(root, subvolume);
  if (point !== undefined) return relative(realpathSync(subvolume), dirname(point));
  const data = markedFolderIn(subvolume) ?? vacantFolderIn(subvolume);
  if (data === null) throw new KeeperError('missing', `${subvolume} has no folder for its log`);
  return data;
}

/** The folder of a database without a log. One that has files there and no mark is another database. */
export function vacantFolderIn(top: string): string | null {
  const data = dataFolderIn(top);
  const point = join(top, data ?? '', walFolder);
  return statOf(point)?.isDirectory() && readdirSync(point).length === 0 ? data : null;
}

/** Gives `use` the open folders of the mirror below an open mount point. Only root can reach them. */
export function withMirror<T>(point: string, use: (files: string, spares: string) => Promise<T>): Promise<T> {
  return within(`${point}/.`, mirrorName, (folder) => {
    const { uid, mode } = statSync(folder);
    if (uid !== 0 || (mode & 0o022) !== 0) throw new KeeperError('conflict', 'the mirror of the log has been replaced');
    for (const name of ['files', 'spares']) if (statOf(join(folder, name)) === undefined) mkdirSync(join(folder, name));
    return within(`${folder}/.`, 'files', (files) => within(`${folder}/.`, 'spares', (spares) => use(files, spares)));
  });
}

/** Deletes the entries of an open folder that pass these tests of find(1). */
async function clear(point: string, ...tests: readonly string[]): Promise<void> {
  const remove = ['-exec', 'rm', '-rf', '--one-file-system', '{}', '+'];
  await run('find', `${point}/.`, '-mindepth', '1', '-maxdepth', '1', ...tests, ...remove);
}

/** Leaves only the mirror in an open mount point. */
export async function prepare(point: string): Promise<void> {
  const isMarked = statOf(join(point, mirrorName))?.uid === 0;
  if (isMarked && readdirSync(point).length === 1) return;
  // Outdated segments would let a server without the mount start, and damage its data.
  await clear(point, ...(isMarked ? ['!', '-name', mirrorName] : []));
  if (!isMarked) mkdirSync(join(point, mirrorName), { mode: 0o700 });
  await syncDisk(point);
}

/** The start script of an image may fail at a folder that it cannot read. */
export function unmark(subvolume: string, data: string): Promise<void> {
  return within(subvolume, join(data, walFolder), (point) => clear(point, '-name', mirrorName));
}

/** Mounts the log of a subvolume if it is outside. It completes an interrupted move. */
export async function bindLog(root: string, subvolume: string, known?: string): Promise<void> {
  if (!isSubvolume(subvolume) || logMountsIn(root, subvolume).length > 0) return;
  const log = join(logsFolderOf(root), (await describeSubvolume(subvolume)).uuid);
  if (!existsSync(log)) {
    const marked = existsSync(`${log}.new`) || existsSync(`${log}.old`) ? markedFolderIn(subvolume) : null;
    return marked === null ? undefined : unmark(subvolume, marked);
  }
  const mount = (...words: readonly string[]) => run('mount', '--no-canonicalize', ...words);
  await within(subvolume, known ?? ownerFolderIn(root, subvolume), (data) =>
    within(`${data}/.`, walFolder, (point) =>
      prepare(point).finally(async () => {
        await mount('--bind', log, `${point}/.`);
        // The open folder is now below the mount.
        await within(`${data}/.`, walFolder, async (shown) => {
          if (!showsLog(`${shown}/.`, log)) throw new KeeperError('conflict', `${walFolder} has been renamed`);
          await mount('-o', 'remount,bind,nosuid,nodev', log, `${shown}/.`);
        });
      }),
    ),
  );
}

/** After a boot. Returns a warning for each failure. */
export async function bindLogs(root: string, isMeant = (_path: string) => true): Promise<readonly string[]> {
  const warnings: string[] = [];
  if (folderNames(logsFolderOf(root)).length === 0) return warnings;
  for (const path of foldersOfApps(root))
    if (isMeant(path))
      await bindLog(root, path).catch(({ message }: Error) =>
        warnings.push(`the log of ${path} is not mounted: ${message}`),
      );
  return warnings;
}

/** Includes old copies. */
export function foldersOfApps(root: string): readonly string[] {
  const apps = folderNames(root).filter((app) => !app.startsWith('.'));
  return apps.flatMap((app) => folderNames(join(root, app)).map((name) => join(root, app, name)));
}

export async function unbindLog(root: string, subvolume: string): Promise<void> {
  for (const point of logMountsIn(root, subvolume)) await run('umount', '--lazy', point);
}

/**
 * Call it only when a snapshot has the log. The log outlasts the live folder, because the next keeper would otherwise take
 * a snapshot without it.
 */
export async function removeWithLog(root: string, subvolume: string, remove: () => Promise<void>): Promise<void> {
  const log = await outsideLogOf(root, subvolume);
  if (log === null) return remove();
  try {
    writeFileSync(`${log}.saved`, '');
  } catch (error) {
    // The removal frees space.
    if (!isNoSpace(error)) throw error;
  }
  await unbindLog(root, subvolume);
  await remove();
  await syncDisk(root);
  await deleteSaved(log);
}

async function deleteSaved(log: string): Promise<void> {
  await deleteTree(log);
  rmSync(`${log}.saved`, { force: true });
}

/** Completes interrupted removals. Returns the other logs without a subvolume. Each may be the only copy of commits. */
export async function sweepLogs(root: string): Promise<readonly string[]> {
  const [logs, points] = [outsideLogs(root), logMountsIn(root, root)];
  const pathOf = (uuid: string): string => join(logsFolderOf(root), uuid);
  const unmounted = logs.filter((uuid) => !points.some((point) => showsLog(point, pathOf(uuid))));
  if (unmounted.length === 0) return [];
  const subvolumes = await lastChanges(root);
  const strays = unmounted.filter((uuid) => !subvolumes.has(uuid)).map(pathOf);
  for (const log of strays.filter((each) => existsSync(`${each}.saved`)))
    await syncDisk(root).then(() => deleteSaved(log));
  return strays.filter((log) => existsSync(log));
}

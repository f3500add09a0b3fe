// Moves the files of a log out of the pool and back. No container may have the volume.
// One rename commits each move. The mount point has its mark from before the first until after the second.
import { mkdirSync, readdirSync, renameSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { diskOf, reserveBytes } from '../../../../base/disk-budget.ts';
import { formatBytes } from '../../../../base/quantities.ts';
import { syncFolder } from '../../../../base/replace-file.ts';
import { walFolder } from '../../../../features/databases/model/wal/segments.ts';
import { logsFolderOf } from '../../../../lithos/volumes/pool.ts';
import { KeeperError } from '../../model/keeper-api.ts';
import { deleteTree, describeSubvolume } from '../btrfs.ts';
import { run, syncDisk } from '../programs.ts';
import { controlIn, dataFolderIn, within } from './files.ts';
import { mirror, mirrorName, takeOwner } from './mirror.ts';
import { bindLog, outsideLog, outsideLogOf, ownerFolderIn, prepare, unbindLog, unmark, withMirror } from './outside.ts';
import { forgetMirror } from './whole.ts';

/** A segment with holes could meet a full disk during a commit, so the holes are filled. */
async function copyOut(point: string, draft: string): Promise<void> {
  const [bytes, disk] = [Number.parseInt(await run('du', '-sb', `${point}/.`), 10), diskOf(draft)];
  if (bytes > disk.freeBytes - reserveBytes(disk))
    throw new KeeperError('full', `the disk of the host has no room for its ${formatBytes(bytes)}`);
  await run('cp', '-a', '--sparse=never', '-T', `${point}/.`, draft);
  await syncDisk(draft);
}

export async function moveOut(root: string, subvolume: string): Promise<void> {
  const [folder, { uuid }] = [logsFolderOf(root), await describeSubvolume(subvolume)];
  const [data, draft] = [dataFolderIn(subvolume), join(folder, `${uuid}.new`)];
  if (data === null) throw new KeeperError('missing', `${subvolume} has no database`);
  if (outsideLog(root, uuid) === null) {
    await unmark(subvolume, data);
    await deleteTree(draft);
    mkdirSync(draft, { recursive: true, mode: 0o700 });
    try {
      await within(subvolume, join(data, walFolder), async (point) => {
        await copyOut(point, draft);
        mkdirSync(join(point, mirrorName), { mode: 0o700 });
        await syncDisk(point);
      });
      renameSync(draft, join(folder, uuid));
    } catch (error) {
      await unmark(subvolume, data).finally(() => deleteTree(draft));
      throw error;
    }
    syncFolder(folder);
  }
  await bindLog(root, subvolume);
}

/** The files of the mirror become the log, so the pool needs room only for what the mirror lacks. */
export async function moveIn(root: string, subvolume: string): Promise<void> {
  const log = await outsideLogOf(root, subvolume);
  if (log === null) return;
  const data = ownerFolderIn(root, subvolume);
  forgetMirror(log);
  try {
    await unbindLog(root, subvolume);
    await within(subvolume, join(data, walFolder), async (point) => {
      await prepare(point);
      await withMirror(point, async (files) => {
        // All pages are compared, because the pool may have damaged one.
        await mirror(log, files, { control: await controlIn(subvolume, data), known: new Map() });
        for (const name of readdirSync(files)) renameSync(join(files, name), join(point, name));
      });
      await takeOwner(`${point}/.`, statSync(log));
    });
    await syncDisk(subvolume);
    await deleteTree(`${log}.old`);
    renameSync(log, `${log}.old`);
  } catch (error) {
    await bindLog(root, subvolume, data);
    throw error;
  }
  syncFolder(logsFolderOf(root));
  await unmark(subvolume, data);
  await syncDisk(subvolume);
  await deleteTree(`${log}.old`);
  // Somebody has emptied the volume except for the mount point, and initdb refuses a folder that is not empty.
  const point = join(subvolume, data, walFolder);
  if (readdirSync(point).length === 0) await deleteTree(point);
}

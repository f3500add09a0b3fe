// Gives one volume the files of another in a subfolder. Both share their blocks, so that takes little time and space.
import { mkdirSync, mkdtempSync, type Stats, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { withFolder } from '../../../lithos/volumes/work.ts';
import { KeeperError } from '../model/keeper-api.ts';
import type { Context } from './context.ts';
import { findFolder, pathOf, statOf, within } from './log/files.ts';
import { copyFiles, run } from './programs.ts';
import { obstacleOf } from './take.ts';
import { takeSnapshot } from './take-set.ts';

/** The container makes this folder, because it may see only a part of the volume. */
const placeName = 'stellwerk-former';

/** Returns the name of the new folder. */
export async function clone(context: Context, volume: string, to: string): Promise<string> {
  const [source, unpin] = await context.inTurn(volume, async () => {
    const { id } = await takeSnapshot(context, volume, { reason: 'timer' });
    return [context.store.dataOf(volume, id), context.pin(volume, id)] as const;
  });
  const copy = (): Promise<string> => {
    const top = context.live(to);
    const parent = findFolder(top, (folder) => statOf(join(folder, placeName))?.isDirectory() === true);
    if (parent === null) throw new KeeperError('missing', `${to} has no folder ${placeName} near its top`);
    const obstacle = obstacleOf(context, to);
    if (obstacle !== null) throw new KeeperError('unsupported', `${to} can share no blocks: ${obstacle}`);
    return within(top, parent, async (folder) => {
      const owner = statSync(folder);
      return within(top, join(parent, placeName), (at) => copyInto(source, mkdtempSync(join(at, 'clone-')), owner));
    });
  };
  return context.inTurn(to, copy).finally(unpin);
}

/** A container can rename the folder at `path`, but cannot enter it as long as it belongs to root. */
function copyInto(source: string, path: string, { uid, gid }: Stats): Promise<string> {
  return withFolder(path, async (folder) => {
    if ((await folder.stat()).uid !== process.getuid?.())
      throw new KeeperError('conflict', 'a program has replaced the folder of the clone');
    const files = join(pathOf(folder.fd), 'files');
    mkdirSync(files);
    // The container may have only this user, and must be able to delete all files.
    await copyFiles(source, files)
      .then(() => run('chown', '-hR', `${uid}:${gid}`, files))
      .catch((error: unknown) => run('rm', '-rf', files).then(() => Promise.reject(error)))
      .finally(() => folder.chown(uid, gid));
    return basename(path);
  });
}

// Turns the folders of removed apps, which lithos leaves in `.removed`, into removed snapshots.

import { existsSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { folderNames } from '../../../lithos/volumes/folders.ts';
import { isSubvolume, plainFolderOf, removedName } from '../../../lithos/volumes/pool.ts';
import { isVolumeName } from '../model/keeper-api.ts';
import { deleteTree } from './btrfs.ts';
import type { Context } from './context.ts';
import { removeWithLog } from './log/outside.ts';
import { poolObstacle } from './pool.ts';
import { syncDisk } from './programs.ts';
import { markRemoved, shelve } from './promote.ts';
import { volumesBelow } from './store.ts';
import { marked, metaOf, snapshotOf } from './take.ts';

const request = { reason: 'removal' } as const;

export function adoptRemovedApps(context: Context): Promise<void> {
  const { store, host } = context;
  const [inPool, outside] = [join(store.folder, removedName), join(plainFolderOf(host.root), removedName)];
  return context.inTurn('removals', async () => {
    for (const entry of new Set([...folderNames(inPool), ...folderNames(outside)])) {
      const [app = '', time = ''] = entry.split('.');
      const removedAtMs = Number(time);
      const [pooled, plain] = [join(inPool, entry), join(outside, entry)];
      // The records are in the pool. With the folder of a plain volume gone, they count as those of missing folders.
      for (const [parent, name] of [plain, pooled].flatMap((each) =>
        folderNames(each).map((name) => [each, name] as const),
      )) {
        // An old copy is called `NAME@TIME`.
        const named = `${app}/${name.replace(/[@.].*/, '')}`;
        const volume = isVolumeName(named) ? named : `${app}/other`;
        const path = join(parent, name);
        await context.inTurn(volume, async () => {
          if (isSubvolume(path) && poolObstacle(host.root) === null) {
            await snapshotOf(context, volume, path, request, { removedAtMs });
            return removeWithLog(host.root, path, () => deleteTree(path));
          }
          const meta = metaOf(context, volume, request, join(pooled, name));
          const snapshot = marked({ ...meta, kind: 'folder', marks: [], holds: [], removedAtMs }, request, meta.atMs);
          const target = shelve(context, volume, snapshot, parent === plain);
          await syncDisk(store.folder);
          renameSync(path, target);
        });
      }
      for (const volume of volumesBelow(store.folder).filter((each) => each.startsWith(`${app}/`))) {
        await context.inTurn(volume, () => {
          markRemoved(context, volume, removedAtMs);
          store.note(volume, { limitBytes: undefined });
        });
      }
      for (const folder of [plain, pooled]) if (existsSync(folder)) await deleteTree(folder);
      host.log(`the volumes of ${app} are removed, and are kept for a week`);
    }
  });
}

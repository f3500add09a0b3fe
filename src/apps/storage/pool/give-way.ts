// Deletes snapshots before their time when the pool is nearly full.
import { existsSync } from 'node:fs';
import { isOnBtrfs, unmountedProblem } from '../../../lithos/volumes/pool.ts';
import type { Context } from './context.ts';
import { spaceOf } from './pool.ts';
import { run, syncDisk } from './programs.ts';
import { expendable, type History } from './retention.ts';
import { lowBytes } from './space.ts';
import { volumesBelow } from './store.ts';
import { lastOf } from './take.ts';

export function isLow(root: string): boolean {
  const space = spaceOf(root);
  return space.freeBytes < lowBytes(space);
}

export function historyOf(context: Context, volume: string): History {
  const last = existsSync(context.live(volume)) ? (lastOf(context, volume)?.id ?? null) : null;
  const snapshots = context.store
    .snapshots(volume)
    .map((each) => (context.isPinned(volume, each.id) ? { ...each, holds: ['a stream'] } : each));
  return { snapshots, last, nowMs: context.host.nowMs() };
}

/** Deletes snapshots, the oldest first, until the disk has room again. */
export async function giveWay(context: Context): Promise<void> {
  const { store, host } = context;
  if (unmountedProblem(host.root) !== null) return;
  if (isLow(host.root)) await context.grow().catch(() => {});
  while (isLow(host.root)) {
    // btrfs frees the space of deleted snapshots in the background.
    if (isOnBtrfs(host.root)) {
      await run('btrfs', 'filesystem', 'sync', host.root);
      await run('timeout', '60', 'btrfs', 'subvolume', 'sync', host.root).catch(() => {});
      await syncDisk(host.root);
      if (!isLow(host.root)) return;
    }
    const [oldest] = volumesBelow(store.folder)
      .flatMap((volume) =>
        expendable(historyOf(context, volume))
          .slice(0, 1)
          .map(({ atMs }) => ({ volume, atMs })),
      )
      .sort((a, b) => a.atMs - b.atMs);
    if (oldest === undefined) return;
    const { volume } = oldest;
    await context.inTurn(volume, async () => {
      const candidates = expendable(historyOf(context, volume));
      // One at a time would be too slow for a disk that is filling.
      for (const { id } of candidates.slice(0, Math.ceil(candidates.length / 4))) {
        await store.delete(volume, id);
        host.log(`${volume}: the snapshot ${id} is deleted, because ${host.root} is nearly full`);
      }
    });
  }
}

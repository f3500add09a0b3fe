// Deletes snapshots before their time when the pool is nearly full.
import { isOnBtrfs, unmountedProblem } from '../../../lithos/volumes/pool.ts';
import type { Snapshot, VolumeUsage } from './api.ts';
import { appOf, type Context } from './context.ts';
import { noteEarlyDeletion } from './early-deletions.ts';
import { spaceOf } from './pool.ts';
import { run, syncDisk } from './programs.ts';
import { expendable } from './retention.ts';
import { lowBytes, worthwhileBytes, yieldingOrder } from './space.ts';
import { volumesBelow } from './store.ts';
import { historyOf, measure, measureAll } from './usage.ts';

export function isLow(root: string): boolean {
  const space = spaceOf(root);
  return space.freeBytes < lowBytes(space);
}

/** While nothing can give way, the keeper spends at most one part in this many of its time on measuring. */
const restFactor = 20;

export class Relief {
  /** What took the space when it was last measured. Null: there is room. */
  usage: readonly VolumeUsage[] | null = null;
  readonly #context: Context;
  #rest = { untilMs: 0, snapshots: '' };

  constructor(context: Context) {
    this.#context = context;
  }

  /** Deletes the snapshots that free space, first those of the app that has taken it, until the pool has room again. */
  async giveWay(): Promise<void> {
    const context = this.#context;
    const { root } = context.host;
    if (unmountedProblem(root) !== null) return;
    while (await this.#staysLow()) {
      if (this.#isResting()) return;
      const startMs = performance.now();
      this.usage = await measureAll(context);
      const { cause, volumes } = yieldingOrder(this.usage, spaceOf(root));
      let isDeleted = false;
      for (const volume of volumes) isDeleted ||= await this.#thin(volume, cause ?? appOf(volume));
      if (isDeleted) continue;
      const nowMs = performance.now();
      this.#rest = { untilMs: nowMs + restFactor * (nowMs - startMs), snapshots: this.#snapshotIds() };
      return;
    }
    this.usage = null;
    this.#rest = { untilMs: 0, snapshots: '' };
  }

  #snapshotIds(): string {
    const { store } = this.#context;
    return volumesBelow(store.folder)
      .flatMap((volume) => store.snapshots(volume).map(({ id }) => id))
      .join();
  }

  #isResting(): boolean {
    return performance.now() < this.#rest.untilMs && this.#rest.snapshots === this.#snapshotIds();
  }

  async #staysLow(): Promise<boolean> {
    const context = this.#context;
    const { root } = context.host;
    if (!isLow(root)) return false;
    // This also waits for the end of a shrinking, during which btrfs reports too little space.
    await context.grow().catch(() => {});
    if (isLow(root) && isOnBtrfs(root) && !this.#isResting()) {
      // btrfs frees the space of deleted snapshots in the background.
      await run('btrfs', 'filesystem', 'sync', root);
      await run('timeout', '60', 'btrfs', 'subvolume', 'sync', root).catch(() => {});
      await syncDisk(root);
    }
    return isLow(root);
  }

  /** Returns whether it has deleted any snapshot. */
  async #thin(volume: string, cause: string): Promise<boolean> {
    const context = this.#context;
    const { store, host } = context;
    const { added, surplusOf } = await measure(context, volume);
    // The snapshots that hold the most go, and the others of the volume stay.
    const enoughBytes = Math.max(1, Math.max(...added.values()) / 2);
    // None has more than was added up to it, which saves listing its extents.
    const atMost = new Map<string, number>();
    let sum = 0;
    for (const [id, bytes] of added) {
      sum += bytes;
      atMost.set(id, sum);
    }
    if (sum < worthwhileBytes(spaceOf(host.root))) return false;
    const candidates = expendable(historyOf(context, volume));
    const chosen: Snapshot[] = [];
    for (const snapshot of candidates.filter(({ id }) => (atMost.get(id) ?? 0) >= enoughBytes)) {
      if ((await surplusOf(snapshot).catch(() => 0)) >= enoughBytes) chosen.push(snapshot);
      // One at a time would be too slow for a disk that is filling.
      if (chosen.length >= candidates.length / 4) break;
    }
    return context.inTurn(volume, async () => {
      const due = expendable(historyOf(context, volume)).filter(({ id }) => chosen.some((each) => each.id === id));
      const snapshots: Pick<Snapshot, 'id' | 'atMs'>[] = [];
      try {
        for (const { id, atMs } of due) {
          await store.delete(volume, id);
          snapshots.push({ id, atMs });
          host.log(`${volume}: the snapshot ${id} is deleted, because ${host.root} is nearly full`);
        }
      } finally {
        if (snapshots.length > 0) noteEarlyDeletion(host, { atMs: host.nowMs(), volume, cause, snapshots });
      }
      return snapshots.length > 0;
    });
  }
}

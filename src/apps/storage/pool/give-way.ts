// Deletes snapshots before their time when the pool is nearly full.

import { isOnBtrfs, unmountedProblem } from '../../../lithos/volumes/pool.ts';
import type { Snapshot, VolumeUsage } from '../model/keeper-api.ts';
import { expendable } from '../model/retention.ts';
import { lastChanges } from './btrfs.ts';
import { appOf, type Context } from './context.ts';
import { noteEarlyDeletion } from './early-deletions.ts';
import { shortenArchive } from './log/history.ts';
import { spaceOf } from './pool.ts';
import { run, syncDisk } from './programs.ts';
import { lowBytes, worthwhileBytes, yieldingOrder } from './space.ts';
import { volumesBelow } from './store.ts';
import { lastChangeOf } from './take.ts';
import { historyOf, measure, measureAll, type TimeLimits, timeLimits } from './usage.ts';

export function isLow(root: string): boolean {
  const space = spaceOf(root);
  return space.freeBytes < lowBytes(space);
}

/** While volumes change but nothing can give way, the keeper spends at most one part in this many of its time on measuring. */
const restFactor = 20;
/** A file that the operator deletes must not wait longer for the deletion of its snapshots. */
const maxRestMs = 5 * 60_000;
/** How often a resting keeper looks for changes of the volumes. */
const lookEveryMs = 10_000;
/** The time for a large volume after all else has failed. */
const thoroughMs = 10 * 60_000;

/** What a measurement depends on. */
interface Conditions {
  readonly snapshots: string;
  /** A deleted file frees no space while a snapshot has it, but it makes that snapshot worth deleting. */
  readonly writes: string;
  readonly freeBytes: number;
}

export class Relief {
  /** What took the space when it was last measured. Null: there is room. */
  usage: readonly VolumeUsage[] | null = null;
  readonly #context: Context;
  readonly #limits: TimeLimits;
  /** Set after a measurement that found nothing to delete. */
  #rest: (Conditions & { readonly sinceMs: number; readonly minMs: number }) | null = null;
  /** The last deletion without a measurement, with the free space and the volume's last change before it. */
  #guess: { readonly volume: string; readonly freeBytes: number; readonly change: number | undefined } | null = null;
  /** The volumes for which such a deletion has freed little during this shortage. */
  readonly #misjudged = new Set<string>();

  constructor(context: Context, limits = timeLimits) {
    this.#context = context;
    this.#limits = limits;
  }

  /** Deletes the snapshots that free space, first those of the app that has taken it, until the pool has room again. */
  async giveWay(): Promise<void> {
    const { root, nowMs } = this.#context.host;
    if (unmountedProblem(root) !== null) return;
    while (await this.#staysLow()) {
      if (this.#rest !== null) return;
      const [startMs, conditions] = [performance.now(), await this.#conditions()];
      if (await this.#deleteSome()) continue;
      this.#rest = {
        ...conditions,
        sinceMs: nowMs(),
        minMs: Math.min(restFactor * (performance.now() - startMs), maxRestMs),
      };
      return;
    }
    this.usage = null;
    [this.#rest, this.#guess] = [null, null];
    this.#misjudged.clear();
  }

  /** Returns whether it has deleted any snapshot. */
  async #deleteSome(): Promise<boolean> {
    const context = this.#context;
    const { root } = context.host;
    const canYield = (volume: string): boolean => this.#expendable(volume).length > 0;
    await this.#judgeGuess();
    // Only a pool reports its shortage.
    const usage = await measureAll(context, this.#limits, isOnBtrfs(root) ? undefined : canYield);
    this.usage = usage;
    const { cause, volumes } = yieldingOrder(usage, spaceOf(root));
    const large = usage.filter(({ estimate }) => estimate === 'partial').map(({ volume }) => volume);
    for (const volume of volumes) {
      // Its snapshots keep more of the past in less space.
      if (shortenArchive(context, volume)) return true;
      const limitMs = isOnBtrfs(root) ? this.#limits.allMs / 2 : thoroughMs;
      const chosen = large.includes(volume) ? null : await this.#choose(volume, limitMs);
      if (chosen === null && this.#misjudged.has(volume)) continue;
      const [{ freeBytes }, change] = [spaceOf(root), chosen === null ? await this.#lastChange(volume) : undefined];
      if (!(await this.#delete(volume, chosen ?? this.#oldest(volume), cause))) continue;
      if (chosen === null) this.#guess = { volume, freeBytes, change };
      return true;
    }
    // Their writes say nothing about the files that were deleted from them.
    for (const volume of [...new Set([...large, ...this.#misjudged])].filter(canYield))
      if (await this.#delete(volume, (await this.#choose(volume, thoroughMs)) ?? [], cause)) return true;
    return false;
  }

  /** A volume that keeps writing may have taken the freed space again, and must not pass its turn to other apps. */
  async #judgeGuess(): Promise<void> {
    const [guess, space] = [this.#guess, spaceOf(this.#context.host.root)];
    this.#guess = null;
    if (guess === null || space.freeBytes - guess.freeBytes >= worthwhileBytes(space)) return;
    if (guess.change === (await this.#lastChange(guess.volume))) this.#misjudged.add(guess.volume);
  }

  #lastChange(volume: string): Promise<number | undefined> {
    return lastChangeOf(this.#context, volume).catch(() => undefined);
  }

  #expendable(volume: string): readonly Snapshot[] {
    return expendable(historyOf(this.#context, volume));
  }

  /** A snapshot may also lose its protection by time, or by the end of a hold. */
  #snapshotsKey(): string {
    const { store } = this.#context;
    const idsOf = (snapshots: readonly Snapshot[]): readonly string[] => snapshots.map(({ id }) => id);
    return JSON.stringify(
      volumesBelow(store.folder).map((volume) => [
        store.snapshots(volume).map(({ id, holds, removedAtMs }) => [id, holds.length > 0, removedAtMs]),
        idsOf(this.#expendable(volume)),
      ]),
    );
  }

  async #conditions(): Promise<Conditions> {
    const { root } = this.#context.host;
    const [snapshots, { freeBytes }] = [this.#snapshotsKey(), spaceOf(root)];
    return { snapshots, freeBytes, writes: isOnBtrfs(root) ? [...(await lastChanges(root))].join() : '' };
  }

  /** Ends the rest if another measurement can have another result. */
  async #reviewRest(): Promise<void> {
    const { root, nowMs } = this.#context.host;
    if (this.#rest?.snapshots !== this.#snapshotsKey()) this.#rest = null;
    const rest = this.#rest;
    if (rest === null || Math.abs(nowMs() - rest.sinceMs) < rest.minMs) return;
    // Writes count only when they are committed, which btrfs does every 30 s by itself.
    const space = spaceOf(root);
    if (isOnBtrfs(root) && rest.freeBytes - space.freeBytes >= worthwhileBytes(space)) await syncDisk(root);
    const { writes, freeBytes } = await this.#conditions();
    // The free space of a full btrfs jumps by some MiB without any write, so it counts only where writes are unknown.
    const isSame =
      writes === '' ? Math.abs(freeBytes - rest.freeBytes) < worthwhileBytes(spaceOf(root)) : writes === rest.writes;
    this.#rest = isSame ? { ...rest, sinceMs: nowMs(), minMs: lookEveryMs } : null;
  }

  async #staysLow(): Promise<boolean> {
    const context = this.#context;
    const { root } = context.host;
    if (!isLow(root)) return false;
    // This also waits for the end of a shrinking, during which btrfs reports too little space.
    await context.grow().catch(() => {});
    await this.#reviewRest();
    if (isLow(root) && isOnBtrfs(root) && this.#rest === null) {
      // btrfs frees the space of deleted snapshots in the background.
      await run('btrfs', 'filesystem', 'sync', root);
      await run('timeout', '60', 'btrfs', 'subvolume', 'sync', root).catch(() => {});
      await syncDisk(root);
    }
    return isLow(root);
  }

  /** The choice that needs no measurement. */
  #oldest(volume: string): readonly Snapshot[] {
    const candidates = this.#expendable(volume);
    return candidates.slice(0, Math.ceil(candidates.length / 4));
  }

  /** Null: the time has run out before it has found any. */
  async #choose(volume: string, limitMs: number): Promise<readonly Snapshot[] | null> {
    const { usage, added, surplusOf } = await measure(this.#context, volume, limitMs);
    if (usage.estimate === 'partial') return null;
    // The snapshots that hold the most go, and the others of the volume stay.
    const enoughBytes = Math.max(1, Math.max(...added.values()) / 2);
    // None has more than was added up to it, which saves listing its extents.
    const atMost = new Map<string, number>();
    let sum = 0;
    for (const [id, bytes] of added) {
      sum += bytes;
      atMost.set(id, sum);
    }
    if (sum < worthwhileBytes(spaceOf(this.#context.host.root))) return [];
    const candidates = this.#expendable(volume);
    const chosen: Snapshot[] = [];
    for (const snapshot of candidates.filter(({ id }) => (atMost.get(id) ?? 0) >= enoughBytes)) {
      const bytes = await surplusOf(snapshot).catch(() => 0);
      if (bytes === null) return chosen.length > 0 ? chosen : null;
      if (bytes >= enoughBytes) chosen.push(snapshot);
      // One at a time would be too slow for a disk that is filling.
      if (chosen.length >= candidates.length / 4) break;
    }
    return chosen;
  }

  /** Returns whether it has deleted any snapshot. */
  #delete(volume: string, chosen: readonly Snapshot[], cause = appOf(volume)): Promise<boolean> {
    const { store, host } = this.#context;
    return this.#context.inTurn(volume, async () => {
      const due = this.#expendable(volume).filter(({ id }) => chosen.some((each) => each.id === id));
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

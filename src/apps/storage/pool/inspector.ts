// Finds out which snapshots are damaged, and notes that in them. A live folder is as damaged as its last snapshot.
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { groupBy } from '../../../base/group-by.ts';
import { awaitsSeed } from '../../../lithos/volumes/seed.ts';
import { type DamagedFile, KeeperError, type Salvaged, type Snapshot } from '../model/keeper-api.ts';
import { snapshotSubvolume } from './btrfs.ts';
import { appOf, type Context } from './context.ts';
import { poolFileOf } from './pool.ts';
import { run, syncDisk } from './programs.ts';
import { damagedFilesIn, dropCache, type FoundFile, hasDamage, type ReadBefore } from './read-files.ts';
import { newSnapshotId, volumesBelow } from './store.ts';
import { lastOf, marked, obstacleOf } from './take.ts';
import { takeSet } from './take-set.ts';

/** Each answer of the keeper lists them for each snapshot. */
const maxFiles = 20;

/** A snapshot that is sent again keeps its id. */
const keyOf = ({ id, receivedAtMs }: Snapshot): string => `${id} ${receivedAtMs}`;

export class Inspector {
  readonly #context: Context;
  /** By volume, while it has damage: the snapshots that are known not to share it. */
  readonly #cleared = new Map<string, Set<string>>();
  /** Whether damage has been seen since this was last reset. The inspector's own reads raise the error counters. */
  hasSeenDamage = false;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Reads a snapshot from the disk. If it is damaged, the others that share these blocks are marked too. */
  async verify(volume: string, id: string): Promise<readonly DamagedFile[]> {
    const snapshot = this.#context.store.get(volume, id);
    const found = await this.#judge(volume, snapshot);
    if (found.length > 0) {
      this.#cleared.delete(volume);
      await this.follow(volume);
    }
    return listed(found);
  }

  /** Marks the new snapshots of a volume that have inherited its known damage. That takes a few small reads. */
  follow(volume: string): Promise<void> {
    const context = this.#context;
    return context.inTurn(`damage ${volume}`, async () => {
      const snapshots = context.store.snapshots(volume);
      const places = snapshots.flatMap(({ damaged = [] }) => damaged);
      const known = [...new Map(places.map((each) => [`${each.offset} ${each.path}`, each])).values()];
      if (known.length === 0) return void this.#cleared.delete(volume);
      this.hasSeenDamage = true;
      const before = this.#cleared.get(volume);
      const cleared = new Set(snapshots.map(keyOf).filter((key) => before?.has(key)));
      this.#cleared.set(volume, cleared);
      for (const [index, snapshot] of snapshots.entries()) {
        if (snapshot.damaged || snapshot.kind !== 'subvolume' || cleared.has(keyOf(snapshot))) continue;
        const shared = await this.#probe(volume, snapshot, known);
        if (shared.length > 0) this.#mark(volume, snapshot, shared);
        else cleared.add(keyOf(snapshot));
        // The file may have been renamed, or repaired only in part.
        const followsDamage = context.store.find(volume, snapshots[index - 1]?.id ?? '')?.damaged !== undefined;
        if (shared.length === 0 && followsDamage && snapshot.receivedAtMs === undefined)
          this.verify(volume, snapshot.id).catch(() => cleared.delete(keyOf(snapshot)));
      }
    });
  }

  /** Reads all volumes and snapshots of the pool. */
  async search(): Promise<void> {
    const context = this.#context;
    const { store, host } = context;
    const live = volumesBelow(host.root).filter(
      (volume) => !obstacleOf(context, volume) && !awaitsSeed(context.live(volume)),
    );
    // On a full pool, the last snapshots have to do.
    for (const [, volumes] of groupBy(live, appOf))
      await context.inTurns(volumes, () => takeSet(context, volumes, { reason: 'timer' })).catch(() => {});
    for (const volume of volumesBelow(store.folder)) {
      let before: ReadBefore | undefined;
      // The newest come first, because they stand for the live folder or the copy.
      for (const snapshot of store.snapshots(volume).toReversed()) {
        if (snapshot.kind !== 'subvolume' || store.find(volume, snapshot.id) === null) continue;
        const folder = store.dataOf(volume, snapshot.id);
        const damaged = await this.#judge(volume, snapshot, before).catch((error: unknown) => {
          if (store.find(volume, snapshot.id) !== null) throw error;
          return undefined;
        });
        before = damaged && { folder, damaged };
      }
      this.#cleared.delete(volume);
      await this.follow(volume);
    }
  }

  hasDamage(): boolean {
    const { store } = this.#context;
    return volumesBelow(store.folder).some((volume) => store.snapshots(volume).some(({ damaged }) => damaged));
  }

  /** Makes a new snapshot with the files of another that can be read. */
  salvage(volume: string, id: string): Promise<Salvaged> {
    const context = this.#context;
    const { store, host } = context;
    return store.withWork(async (work) => {
      const { kind, origin, content, firstId } = store.get(volume, id);
      if (kind !== 'subvolume') throw new KeeperError('unsupported', `the snapshot ${id} is a plain folder`);
      const data = join(work, 'data');
      await context.inTurn(volume, () => snapshotSubvolume(store.dataOf(volume, id), data, 'writable'));
      const found = await damagedFilesIn(data);
      this.hasSeenDamage ||= found.length > 0;
      for (const { rawPath } of found) await rm(Buffer.concat([Buffer.from(data), rawPath]));
      await run('btrfs', 'property', 'set', '-ts', data, 'ro', 'true');
      await syncDisk(data);
      const atMs = host.nowMs();
      // Like an import, it is no state that the volume has ever had.
      const meta = { id: newSnapshotId(atMs), atMs, reason: 'import', volume: null, origin, content, firstId } as const;
      const snapshot = marked({ ...meta, kind, marks: [], holds: [] }, { reason: 'import' }, atMs);
      await context.inTurn(volume, () => store.add(volume, work, snapshot));
      return { snapshot: snapshot.id, omitted: found.map(({ path }) => path) };
    });
  }

  async #probe(volume: string, { id }: Snapshot, known: readonly DamagedFile[]): Promise<readonly DamagedFile[]> {
    const { store } = this.#context;
    const shared = new Map<string, DamagedFile>();
    try {
      for (const file of known)
        if (!shared.has(file.path) && (await hasDamage(store.dataOf(volume, id), file))) shared.set(file.path, file);
    } catch (error) {
      if (store.find(volume, id) !== null) throw error;
    }
    return [...shared.values()];
  }

  async #judge(volume: string, snapshot: Snapshot, before?: ReadBefore): Promise<readonly FoundFile[]> {
    const context = this.#context;
    const { store, host } = context;
    // Without direct I/O, the pool file has a cache of its own.
    if (existsSync(poolFileOf(host.root))) await dropCache(poolFileOf(host.root));
    const found = await store.withWork(async (work) => {
      const [data, view] = [store.dataOf(volume, snapshot.id), join(work, 'data')];
      // A new snapshot shares the blocks, but has nothing in the page cache.
      const hasView = await snapshotSubvolume(data, view, 'read-only').then(
        () => true,
        () => false,
      );
      const unpin = context.pin(volume, hasView ? undefined : snapshot.id);
      return damagedFilesIn(hasView ? view : data, before).finally(unpin);
    });
    this.#mark(volume, snapshot, found);
    return found;
  }

  /** It does not wait for the turn of the volume, which an export may have for long. */
  #mark(volume: string, read: Snapshot, found: readonly DamagedFile[]): void {
    const context = this.#context;
    const present = context.store.find(volume, read.id);
    this.hasSeenDamage ||= found.length > 0;
    if (present === null || keyOf(present) !== keyOf(read)) return;
    const { damaged = [], ...rest } = present;
    const files = listed(found);
    if (JSON.stringify(damaged) === JSON.stringify(files)) return;
    context.store.write(volume, files.length === 0 ? rest : { ...rest, damaged: files });
    const isLive = existsSync(context.live(volume)) && lastOf(context, volume)?.id === read.id;
    const verdict =
      files.length === 0 ? 'is readable again' : `has damaged files: ${files.map(({ path }) => JSON.stringify(path))}`;
    context.host.log(`${volume}: ${isLive ? 'the live folder with its' : 'the'} snapshot ${read.id} ${verdict}`);
  }
}

function listed(found: readonly DamagedFile[]): readonly DamagedFile[] {
  return found.slice(0, maxFiles).map(({ path, offset }) => ({ path, offset }));
}

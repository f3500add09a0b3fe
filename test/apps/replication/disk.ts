// The folders and snapshots of a simulated host. They outlast every restart. Thinning follows the keeper's own rules.

import { nextLineage } from '../../../src/apps/model/lineage.ts';
import {
  type ForkPoint,
  KeeperError,
  type KeeperList,
  type KeptVolume,
  type PromoteRequest,
  type Snapshot,
  type SnapshotMeta,
  type SnapshotReason,
} from '../../../src/apps/storage/model/keeper-api.ts';
import { replicasOf } from '../../../src/apps/storage/model/replicas.ts';
import { expendable, expired, withoutHold } from '../../../src/apps/storage/model/retention.ts';
import { marked } from '../../../src/apps/storage/pool/take.ts';
import type { VolumeIdentity } from '../../../src/lithos/volumes/record.ts';
import { logIdentity, volumes, type World } from './world.ts';

interface Folder {
  readonly identity: VolumeIdentity;
  readonly writes: number[];
  last: string | null;
  taken?: Snapshot;
  awaited?: number | null;
}

export interface DiskImage {
  readonly folders: ReadonlyMap<string, Folder>;
  readonly snapshots: ReadonlyMap<string, readonly Snapshot[]>;
}

export class Disk {
  readonly folders = new Map<string, Folder>();
  /** By volume and generation: the most writes that a copy on this disk has ever had. */
  readonly copied = new Map<string, number>();
  readonly #snapshots = new Map<string, readonly Snapshot[]>();
  readonly #world: World;
  readonly #wallMs: () => number;
  readonly hasPool: boolean;
  isFull = false;
  /** That of the keeper that runs. */
  branch = 'first';

  constructor(world: World, wallMs: () => number, hasPool: boolean) {
    this.#world = world;
    this.#wallMs = wallMs;
    this.hasPool = hasPool;
  }

  image(): DiskImage {
    return structuredClone({ folders: this.folders, snapshots: this.#snapshots });
  }

  reset(image: DiskImage): void {
    const { folders, snapshots } = structuredClone(image);
    this.folders.clear();
    this.#snapshots.clear();
    for (const [volume, folder] of folders) this.folders.set(volume, folder);
    for (const [volume, all] of snapshots) this.#snapshots.set(volume, all);
  }

  markDiverged(volume: string, id: string, fork: ForkPoint): void {
    const mark = (each: Snapshot) =>
      each.id === id ? marked(each, { reason: 'diverged', fork }, this.#wallMs()) : each;
    this.#snapshots.set(volume, this.snapshots(volume).map(mark));
  }

  needRoom(): void {
    if (!this.isFull) return;
    this.#world.count('full disk');
    throw new KeeperError('full', 'no space left on device');
  }

  snapshots(volume: string): readonly Snapshot[] {
    return this.#snapshots.get(volume) ?? [];
  }

  find(volume: string, id: string | null): Snapshot | undefined {
    return this.snapshots(volume).find((each) => each.id === id);
  }

  get(volume: string, id: string): Snapshot {
    const found = this.find(volume, id);
    if (found === undefined) throw new KeeperError('missing', `${volume} has no snapshot ${id}`);
    return found;
  }

  list(): KeeperList {
    const obstacle = this.hasPool ? null : 'it has no pool';
    const entries = volumes.flatMap((volume): [string, KeptVolume][] => {
      const [folder, snapshots] = [this.folders.get(volume), this.snapshots(volume)];
      if (folder === undefined)
        return snapshots.length === 0 ? [] : [[volume, { live: null, limitBytes: null, snapshots }]];
      const changed = !this.hasPool || this.#unchanged(volume, folder) === undefined;
      const { identity, last } = folder;
      const live = { identity, obstacle, bytes: null, last, changed, checkedAtMs: this.#wallMs() };
      return [[volume, { live, limitBytes: null, snapshots }]];
    });
    const pool = { kind: this.hasPool ? 'file' : 'none', obstacle, bytes: 0, freeBytes: 0, growthBytes: 0 } as const;
    return { pool, volumes: Object.fromEntries(entries) };
  }

  /** Describes the present files. */
  freeze(volume: string, reason: SnapshotReason): SnapshotMeta {
    const { identity, writes, awaited = null } = this.#folder(volume);
    const id = this.#world.unique('snapshot');
    this.#world.contents.set(id, [...writes]);
    this.#world.settings.set(id, awaited);
    const log = this.#world.hasLogs && { log: { ...logIdentity, start: 0, end: writes.length } };
    return { id, atMs: this.#wallMs(), reason, volume: identity, origin: '', content: {}, firstId: 0, ...log };
  }

  add(volume: string, meta: SnapshotMeta, more: Partial<Snapshot> = {}): Snapshot {
    const plain: Snapshot = { ...meta, kind: this.hasPool ? 'subvolume' : 'folder', marks: [], holds: [], ...more };
    const snapshot = marked(plain, { reason: meta.reason }, this.#wallMs());
    this.#snapshots.set(volume, [...this.snapshots(volume), snapshot]);
    return snapshot;
  }

  replay(volume: string, base: string, writes: readonly number[]): Snapshot {
    const [{ contents, settings }, id, meta] = [this.#world, this.#world.unique('snapshot'), this.get(volume, base)];
    this.needRoom();
    contents.set(id, [...(contents.get(base) ?? []), ...writes]);
    settings.set(id, settings.get(base) ?? null);
    return this.add(volume, { ...meta, id, atMs: meta.atMs + 1 }, { holds: [], marks: [] });
  }

  arrive(volume: string, meta: SnapshotMeta): Snapshot {
    return this.find(volume, meta.id) ?? this.add(volume, meta, { receivedAtMs: this.#wallMs() });
  }

  take(volume: string, reason: SnapshotReason, owner: string | undefined): Snapshot {
    const folder = this.#folder(volume);
    this.needRoom();
    const { id } = this.#unchanged(volume, folder) ?? this.#addOwn(volume, folder, reason);
    folder.last = id;
    const held = this.snapshots(volume).flatMap((each) => (owner && each.holds.includes(owner) ? each.id : []));
    if (owner !== undefined) this.hold(volume, owner, [...held, id]);
    return this.get(volume, id);
  }

  hold(volume: string, owner: string, ids: readonly string[]): void {
    const wanted = ids.map((id) => ({ ...this.get(volume, id), holds: [owner] }));
    const next = this.snapshots(volume).map((each) => {
      if (each.holds.includes(owner) === ids.includes(each.id)) return each;
      this.needRoom();
      return ids.includes(each.id)
        ? { ...each, holds: [...each.holds, owner] }
        : withoutHold(each, owner, this.#wallMs());
    });
    this.#snapshots.set(volume, next);
    for (const { snapshot, generation, at } of replicasOf(wanted)) {
      const [key, count] = [`${volume} ${generation}`, this.#world.contents.get(snapshot)?.length ?? 0];
      const missingMs = this.#world.firstMissingMs(volume, generation, count);
      const text = `the copy of ${volume} lacks a write from ${at - missingMs} ms before its time`;
      this.#world.check('a copy has every write before its time', missingMs >= at, text);
      this.copied.set(key, Math.max(count, this.copied.get(key) ?? 0));
    }
  }

  discard(volume: string, id: string): void {
    if (this.get(volume, id).holds.length > 0) throw new KeeperError('busy', `the snapshot ${id} is held`);
    this.#snapshots.set(
      volume,
      this.snapshots(volume).filter((each) => each.id !== id),
    );
  }

  thin(): void {
    for (const [volume, snapshots] of this.#snapshots) {
      const history = { snapshots, last: this.folders.get(volume)?.last ?? null, nowMs: this.#wallMs() };
      const due = this.isFull ? expendable(history) : expired(history);
      this.#snapshots.set(
        volume,
        snapshots.filter((each) => !due.includes(each)),
      );
    }
  }

  create(volume: string, identity: VolumeIdentity, from: string | null = null): void {
    const writes = [...(this.#world.contents.get(from ?? '') ?? [])];
    this.#world.histories.set(`${volume} ${identity.generation}`, { writes, inherited: writes.length });
    this.folders.set(volume, { identity, writes, last: from, awaited: this.#world.settings.get(from ?? '') ?? null });
  }

  promote(volume: string, { id, generation, snapshot }: PromoteRequest): void {
    if ((this.folders.get(volume)?.identity.generation ?? 0) >= generation) return;
    this.get(volume, snapshot);
    this.needRoom();
    this.retire(volume, generation, 'restore');
    this.create(volume, { id, generation }, snapshot);
  }

  retire(volume: string, generation: number, keepAs: SnapshotReason): void {
    const folder = this.folders.get(volume);
    if (folder === undefined || folder.identity.generation > generation) return;
    this.needRoom();
    this.add(volume, this.freeze(volume, keepAs));
    this.folders.delete(volume);
  }

  #addOwn(volume: string, folder: Folder, reason: SnapshotReason): Snapshot {
    const lineage = nextLineage(folder.identity, folder.taken, this.branch);
    folder.taken = this.add(volume, { ...this.freeze(volume, reason), lineage });
    return folder.taken;
  }

  #folder(volume: string): Folder {
    const folder = this.folders.get(volume);
    if (folder === undefined) throw new KeeperError('missing', `${volume} has no folder on this host`);
    return folder;
  }

  /** The last snapshot, if it still stands for the folder. */
  #unchanged(volume: string, { identity, writes, last }: Folder): Snapshot | undefined {
    const found = this.find(volume, last);
    const isSame = found?.volume?.generation === identity.generation;
    return isSame && this.#world.contents.get(found.id)?.length === writes.length ? found : undefined;
  }
}

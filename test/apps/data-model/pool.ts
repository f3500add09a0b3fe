// The snapshots of a simulated host, with the keeper's own rules for thinning.

import type { KeeperFacts, StoredFacts } from '../../../src/apps/model/host-facts.ts';
import { appsStateOf } from '../../../src/apps/model/state.ts';
import {
  KeeperError,
  type KeptVolume,
  type PromoteRequest,
  type Scope,
  type Snapshot,
  type SnapshotReason,
} from '../../../src/apps/storage/model/keeper-api.ts';
import { replicasOf } from '../../../src/apps/storage/model/replicas.ts';
import { expired, withoutHold } from '../../../src/apps/storage/model/retention.ts';
import { lastRemovalOf } from '../../../src/apps/storage/order-plan.ts';
import { coveredSnapshots, coversFolder, removedSnapshots } from '../../../src/apps/storage/pool/scope.ts';
import type { JsonObject } from '../../../src/base/json.ts';
import type { VolumeCopy } from '../../../src/lithos/volumes/record.ts';
import type { Disk, Folder } from './disk.ts';

interface Machine {
  readonly schedule: JsonObject;
  readonly disk: Disk;
  holds(volume: string): boolean;
  copyOf(volume: string): VolumeCopy | null;
}

interface Surroundings {
  readonly nowMs: number;
  readonly defects: ReadonlySet<string>;
  newFolder(writes?: readonly number[]): Folder;
  unique(prefix: string): string;
  deleted(volume: string, writes: readonly number[]): void;
}

export interface Frozen extends Snapshot {
  readonly writes: readonly number[];
  holds: readonly string[];
  removedAtMs?: number;
}

export class Pool {
  readonly #snapshots = new Map<string, Frozen[]>();
  readonly #last = new Map<string, string>();
  readonly #machine: Machine;
  readonly #world: Surroundings;
  /** What the agent adds to the facts of each volume. */
  readonly reports = new Map<string, Partial<StoredFacts>>();
  orders: KeeperFacts['orders'];
  /** Otherwise it completes each inspection as soon as its host has the schedule. */
  isSlowReader = false;

  constructor(machine: Machine, world: Surroundings) {
    this.#machine = machine;
    this.#world = world;
  }

  of(volume: string): Frozen[] {
    if (!this.#snapshots.has(volume)) this.#snapshots.set(volume, []);
    return this.#snapshots.get(volume)!;
  }

  kept(volume: string): KeptVolume {
    const { record = null, folder } = this.#machine.disk.get(volume) ?? {};
    const last = this.of(volume).find(({ id }) => id === this.#last.get(volume));
    const changed = last?.writes.length !== folder?.writes.length || last?.volume?.generation !== record?.generation;
    const live = { identity: record, obstacle: null, bytes: null, last: last?.id ?? null, changed, checkedAtMs: 0 };
    return { live: folder ? live : null, limitBytes: null, snapshots: this.of(volume) };
  }

  take(volume: string, reason: SnapshotReason): Frozen {
    const { record, folder } = this.#machine.disk.get(volume) ?? {};
    const [id, atMs] = [this.#world.unique('snapshot'), this.#world.nowMs];
    const snapshot: Frozen = {
      ...{ id, atMs, reason, origin: '', content: {}, firstId: 0, kind: 'subvolume', holds: [] },
      volume: record ? { id: record.id, generation: record.generation } : null,
      marks: reason === 'copy' ? [] : [{ reason, atMs }],
      writes: [...(folder?.writes ?? [])],
    };
    this.of(volume).push(snapshot);
    this.#last.set(volume, id);
    return snapshot;
  }

  receive(volume: string, snapshot: Frozen): Frozen {
    const known = this.of(volume).find(({ id }) => id === snapshot.id);
    if (known === undefined) this.of(volume).push({ ...snapshot, holds: [], receivedAtMs: this.#world.nowMs });
    return known ?? this.of(volume).at(-1)!;
  }

  release(volume: string, isReleased: (owner: string) => boolean): void {
    for (const each of this.of(volume))
      for (const owner of each.holds.filter(isReleased))
        Object.assign(each, withoutHold(each, owner, this.#world.nowMs));
  }

  discard(volume: string, ids: readonly string[]): void {
    const gone = this.of(volume).filter(({ id }) => ids.includes(id));
    this.#snapshots.set(
      volume,
      this.of(volume).filter((each) => !gone.includes(each)),
    );
    for (const { writes } of gone) this.#world.deleted(volume, writes);
  }

  thin(): void {
    for (const [volume, snapshots] of this.#snapshots) {
      const due = expired({ snapshots, last: this.#last.get(volume) ?? null, nowMs: this.#world.nowMs });
      this.discard(
        volume,
        due.map(({ id }) => id),
      );
    }
  }

  promote(volume: string, { id, generation, snapshot, keepAs = 'restore' }: PromoteRequest): void {
    const { record } = this.#machine.disk.get(volume) ?? {};
    const found = this.of(volume).find((each) => each.id === snapshot);
    if (!found || this.#machine.holds(volume) || (record?.id === id && record.generation >= generation)) return;
    this.retire(volume, keepAs);
    const folder = this.#world.newFolder(found.writes);
    const usedAtMs = this.#world.nowMs;
    this.#machine.disk.set(volume, { record: { id, generation, usedAtMs, folder: folder.stamp }, folder });
    this.#last.set(volume, found.id);
  }

  retire(volume: string, keepAs: SnapshotReason): void {
    const folder = this.#machine.disk.get(volume)?.folder;
    if (!folder || this.#machine.holds(volume)) return;
    if (!this.#world.defects.has(`keeps no ${keepAs} snapshot`)) this.take(volume, keepAs);
    this.#machine.disk.delete(volume);
    this.#last.delete(volume);
    this.#world.deleted(volume, folder.writes);
  }

  names(): string[] {
    return [...new Set([...this.#snapshots.keys(), ...this.#machine.disk.keys()])];
  }

  rename(volume: string, to: string, scope: Scope): void {
    const { disk } = this.#machine;
    if (this.#hasFolder(volume, scope)) {
      if (this.#machine.copyOf(to) !== null) throw new KeeperError('conflict', `this host has a volume ${to} already`);
      disk.set(to, disk.get(volume)!);
      disk.delete(volume);
      this.#last.set(to, this.#last.get(volume) ?? '');
    }
    const moved = coveredSnapshots(scope, this.of(volume));
    this.#snapshots.set(
      to,
      [...this.of(to), ...moved].sort((a, b) => a.atMs - b.atMs),
    );
    this.#snapshots.set(
      volume,
      this.of(volume).filter((each) => !moved.includes(each)),
    );
  }

  remove(volume: string, scope: Scope): void {
    if (this.#hasFolder(volume, scope)) {
      this.retire(volume, 'removal');
      this.#machine.disk.delete(volume);
    }
    for (const each of coveredSnapshots(scope, this.of(volume)))
      Object.assign(each, { holds: [], removedAtMs: this.#world.nowMs });
  }

  unremove(volume: string, scope: Scope): void {
    const removed = removedSnapshots(scope, this.of(volume));
    const last = removed.findLast(({ reason }) => reason === 'removal');
    const present = this.#machine.copyOf(volume);
    if (last && present && present.id !== last.volume?.id) throw new KeeperError('conflict', 'there is a new volume');
    if (last?.volume && !present) {
      const folder = this.#world.newFolder(last.writes);
      const record = { ...last.volume, usedAtMs: this.#world.nowMs, folder: folder.stamp, restored: true } as const;
      this.#machine.disk.set(volume, { record, folder });
    }
    for (const each of removed) delete each.removedAtMs;
  }

  #hasFolder(volume: string, scope: Scope): boolean {
    const isCovered = coversFolder(scope, this.#machine.copyOf(volume));
    if (isCovered && this.#machine.holds(volume)) throw new KeeperError('busy', `a container is using ${volume}`);
    return isCovered;
  }

  facts(): KeeperFacts {
    const identities = this.isSlowReader ? {} : appsStateOf(this.#machine.schedule)?.apps.shop?.identities;
    const entries = [...this.#snapshots].map(([volume, all]) => [
      `shop/${volume}`,
      {
        snapshots: all.flatMap(({ id, removedAtMs }) => (removedAtMs ? [] : id)).join(' '),
        removed: lastRemovalOf(all),
        replicas: replicasOf(all),
        inspected: identities?.[volume]?.inspection?.token,
        ...this.reports.get(volume),
      },
    ]);
    return { volumes: Object.fromEntries(entries), orders: this.orders };
  }
}

// The snapshots of a simulated host, with the rules of the keeper's interface.
import type { KeeperFacts } from '../../../src/apps/host/facts.ts';
import type { PromoteRequest, SnapshotReason } from '../../../src/apps/volumes/keeper/api.ts';
import type { Disk, Folder } from './disk.ts';

interface Machine {
  readonly disk: Disk;
  holds(volume: string): boolean;
}

interface Surroundings {
  readonly nowMs: number;
  newFolder(writes?: readonly number[]): Folder;
  unique(prefix: string): string;
}

export interface Frozen {
  readonly id: string;
  readonly reason: SnapshotReason;
  readonly writes: readonly number[];
}

export class Pool {
  readonly #snapshots = new Map<string, Frozen[]>();
  readonly #machine: Machine;
  readonly #world: Surroundings;

  constructor(machine: Machine, world: Surroundings) {
    this.#machine = machine;
    this.#world = world;
  }

  of(volume: string): Frozen[] {
    if (!this.#snapshots.has(volume)) this.#snapshots.set(volume, []);
    return this.#snapshots.get(volume)!;
  }

  take(volume: string, reason: SnapshotReason): Frozen {
    const writes = [...(this.#machine.disk.get(volume)?.folder?.writes ?? [])];
    return this.receive(volume, { id: this.#world.unique('snapshot'), reason, writes });
  }

  receive(volume: string, snapshot: Frozen): Frozen {
    if (!this.of(volume).includes(snapshot)) this.of(volume).push(snapshot);
    return snapshot;
  }

  promote(volume: string, { id, generation, snapshot, keepAs = 'restore' }: PromoteRequest): void {
    const { record, folder: before } = this.#machine.disk.get(volume) ?? {};
    const found = this.of(volume).find((each) => each.id === snapshot);
    if (!found || this.#machine.holds(volume) || (record?.id === id && record.generation >= generation)) return;
    if (before) this.take(volume, keepAs);
    const folder = this.#world.newFolder(found.writes);
    const usedAtMs = this.#world.nowMs;
    this.#machine.disk.set(volume, { record: { id, generation, usedAtMs, folder: folder.stamp }, folder });
  }

  facts(): KeeperFacts {
    const entries = [...this.#snapshots].map(([volume, all]) => [
      `shop/${volume}`,
      { snapshots: all.map(({ id }) => id).join(' ') },
    ]);
    return { volumes: Object.fromEntries(entries) };
  }
}

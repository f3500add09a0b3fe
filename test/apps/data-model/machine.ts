// A host with a disk in memory. It uses the product's decisions about records, claims and names.
import type { AppFacts } from '../../../src/apps/model/host-facts.ts';
import { appsStateOf, specOf, volumesOf } from '../../../src/apps/model/state.ts';
import { dueClaims, duePromotions } from '../../../src/apps/storage/claims.ts';
import { leaseStopMs, type Vote } from '../../../src/apps/storage/replication/lease.ts';
import type { JsonObject } from '../../../src/base/json.ts';
import type { VolumeSharing } from '../../../src/lithos/instance/desired.ts';
import { decideClaim, identityProblem } from '../../../src/lithos/volumes/identity.ts';
import { copyOf, type ExpectedVolume, type VolumeCopy } from '../../../src/lithos/volumes/record.ts';
import { nameInSchedule, rolesOfNode } from '../../../src/verwalter/render/variables.ts';
import type { Disk, Entry, Folder } from './disk.ts';
import type { Pool } from './pool.ts';

export interface Mounted {
  readonly volume: string;
  readonly folder: Folder;
  readonly generation: number;
  readonly lease?: string | undefined;
}

export interface Container {
  readonly image: string;
  readonly mounts: readonly Mounted[];
  /** By volume, as `deploy` writes it into the container config. */
  readonly sharing: Readonly<Record<string, VolumeSharing>>;
  /** Rounds until it has ended. Null: it is not stopping. */
  endsIn: number | null;
}

type Configs = Record<string, { image: string; kind?: string; volumes?: Record<string, ExpectedVolume> }>;

export interface Surroundings {
  nowMs: number;
  bootMs: number;
  /** Faults of the host's software, to prove that the invariants notice them. */
  readonly defects: ReadonlySet<string>;
  newFolder(writes?: readonly number[]): Folder;
  stopRounds(): number;
  started(machine: Machine, mounted: Mounted): void;
}

export class Machine {
  link: 'up' | 'cut' | 'off' = 'up';
  labels: Readonly<Record<string, string>> = {};
  disk: Disk = new Map();
  /** The disk while it is not mounted. */
  hidden: Disk | null = null;
  /** Null: it has no keeper. */
  pool: Pool | null = null;
  /** Nothing runs, and its clock continues. */
  isSuspended = false;
  /** Their ends, by name. */
  readonly leases = new Map<string, number>();
  readonly votes = new Map<string, Vote>();
  schedule: JsonObject = {};
  wiped: Record<string, number> = {};
  readonly containers = new Map<string, Container>();

  readonly id: string;
  name: string;
  readonly #world: Surroundings;

  constructor(id: string, name: string, world: Surroundings) {
    this.id = id;
    this.name = name;
    this.#world = world;
  }

  copyOf(volume: string): VolumeCopy | null {
    const { record = null, folder = null } = this.disk.get(volume) ?? {};
    return copyOf(record, folder && { ...folder, isEmpty: folder.writes.length === 0 });
  }

  copies(): Record<string, VolumeCopy> {
    const found = [...this.disk.keys()].map((volume) => [volume, this.copyOf(volume)]);
    return Object.fromEntries(found.filter(([, copy]) => copy !== null));
  }

  /** Unlike lithos, it does not wait for a volume's previous holder. So the schedule alone must ensure one writer. */
  step(isConfirmed: boolean): void {
    const name = this.#world.defects.has('renders by name')
      ? this.name
      : nameInSchedule(this.schedule, { hostname: this.name, id: this.id });
    const wanted = (rolesOfNode(this.schedule, name).get('shop')?.processes ?? {}) as unknown as Configs;
    for (const [process, container] of this.containers) {
      if (wanted[process] === undefined) container.endsIn ??= this.#world.stopRounds();
      // The program uses all the time that its knot gives it.
      if (container.mounts.some(({ lease }) => !this.#hasLease(lease, leaseStopMs))) container.endsIn = 0;
      if (container.endsIn === null || container.endsIn-- > 0) continue;
      this.containers.delete(process);
      for (const { volume } of container.mounts) this.#noteUse(volume);
    }
    if (isConfirmed) this.#followState();
    for (const [process, config] of Object.entries(wanted))
      if (!this.containers.has(process)) this.#start(process, config);
  }

  facts(): Partial<AppFacts> {
    const serial = appsStateOf(this.schedule)?.serial ?? 0;
    const instances = [...this.containers].map(([process, { image, endsIn }]) => {
      if (/^(?:prepare|dump)-/.test(process)) return [`shop/${process}`, { result: { ok: true, text: '' } }];
      if (image.startsWith('bad')) return [`shop/${process}`, { fatal: true, detail: 'is broken' }];
      return [`shop/${process}`, endsIn === null ? { ready: true, port: 3000 } : {}];
    });
    const copies = Object.entries(this.copies()).map(([volume, copy]) => [
      `shop/${volume}`,
      { ...copy, busy: this.holds(volume) || undefined },
    ]);
    return {
      address: '10.0.0.1',
      router: 80,
      applied: { doors: serial, roles: serial, routes: serial },
      instances: Object.fromEntries(instances),
      volumes: Object.fromEntries(copies),
      leases: Object.fromEntries(
        [...this.leases.keys()].flatMap((name) => (this.#hasLease(name) ? [[name, true]] : [])),
      ),
      architecture: 'amd64',
      keeper: this.pool?.facts(),
      requests: {},
      refused_images: {},
      wiped: this.wiped,
      sandboxes: {},
    };
  }

  holds(volume: string): boolean {
    return [...this.containers.values()].some(({ mounts }) => mounts.some((each) => each.volume === volume));
  }

  reboot(): void {
    this.containers.clear();
    this.leases.clear();
    for (const [volume, { lease }] of this.votes) this.votes.set(volume, { lease, atMs: this.#world.bootMs });
  }

  #hasLease(name: string | undefined, graceMs = 0): boolean {
    if (name === undefined || (graceMs > 0 && this.#world.defects.has('ignores leases'))) return true;
    return this.#world.bootMs < (this.leases.get(name) ?? Number.NEGATIVE_INFINITY) + graceMs;
  }

  #entry(volume: string): Entry {
    if (!this.disk.has(volume)) this.disk.set(volume, { record: null, folder: null });
    return this.disk.get(volume)!;
  }

  #followState(): void {
    const state = appsStateOf(this.schedule);
    const app = state?.apps.shop;
    if (app?.wipe && Object.keys(app.instances).length === 0 && this.containers.size === 0) {
      this.disk.clear();
      this.wiped = { shop: app.revision };
    }
    for (const { volume, ...request } of duePromotions(state, this.id))
      this.pool?.promote(volume.replace('shop/', ''), request);
    for (const { volume, ...claim } of dueClaims(state, this.id, this.facts().volumes)) {
      const decision = decideClaim(claim, this.copyOf(volume), this.holds(volume) ? 'a container' : null);
      if (decision !== 'keep' && decision !== 'empty') continue;
      const entry = this.#entry(volume);
      if (decision === 'empty' && entry.folder?.writes.length)
        this.disk.set(`${volume}@${this.#world.nowMs}`, { record: null, folder: entry.folder });
      if (decision === 'empty') entry.folder = null;
      const { id, generation } = claim;
      entry.record = { id, generation, usedAtMs: this.#world.nowMs, folder: entry.folder?.stamp ?? null };
    }
  }

  #start(process: string, { image, volumes: expected }: Configs[string]): void {
    const app = appsStateOf(this.schedule)!.apps.shop!;
    const instance = app.instances[process]!;
    const volumes = volumesOf(app, instance);
    const processes = Object.entries(specOf(app, instance.release)!.processes);
    const sharingOf = (volume: string): VolumeSharing => ({
      config: instance.process,
      with: processes.filter(([, each]) => each.volumes.includes(volume)).map(([name]) => name),
      isGuest: instance.kind !== undefined,
      keepsOwner: false,
    });
    const sharing = Object.fromEntries(volumes.map((volume) => [volume, sharingOf(volume)]));
    const isRefused = (volume: string) =>
      expected?.[volume] && identityProblem(volume, this.copyOf(volume), expected[volume]);
    if (volumes.some(isRefused) && !this.#world.defects.has('checks no identity')) return;
    if (!volumes.every((volume) => this.#hasLease(expected?.[volume]?.lease))) return;
    const mounts = volumes.map((volume) => {
      const entry = this.#entry(volume);
      entry.folder ??= this.#world.newFolder();
      this.#noteUse(volume);
      return {
        volume,
        folder: entry.folder,
        generation: expected?.[volume]?.generation ?? 1,
        lease: expected?.[volume]?.lease,
      };
    });
    this.containers.set(process, { image, mounts, sharing, endsIn: null });
    for (const mounted of mounts) this.#world.started(this, mounted);
  }

  #noteUse(volume: string): void {
    const entry = this.#entry(volume);
    if (entry.record === null || entry.folder === null || this.copyOf(volume)?.state !== 'original') return;
    const usedAtMs = Math.max(this.#world.nowMs, entry.record.usedAtMs + 1);
    entry.record = { ...entry.record, usedAtMs, folder: entry.folder.stamp };
  }
}

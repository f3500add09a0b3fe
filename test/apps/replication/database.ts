// A database with synchronous commits, and the files of its receivers. A position counts the writes of the first volume.
import { Readable } from 'node:stream';
import type { ReceptionFailure } from '../../../src/apps/model/durability.ts';
import type { Primary } from '../../../src/apps/storage/durability/guard.ts';
import { continues, type DurableVolume, keyText, type LogKey } from '../../../src/apps/storage/durability/plan.ts';
import type { LogStore, Reception } from '../../../src/apps/storage/durability/receiver.ts';
import type { SnapshotLog } from '../../../src/apps/storage/model/log-api.ts';
import type { Disk } from './disk.ts';
import { logIdentity, volumes, type World } from './world.ts';

const senderTimeoutMs = 10_000;

export class Database {
  readonly #world: World;
  readonly #disk: Disk;
  isRunning = false;
  /** Like PostgreSQL, it begins to wait some time after it has the setting. */
  #waits = false;
  /** The commits without an answer. */
  #pending: { readonly position: number; readonly sinceMs: number }[] = [];
  #position = 0;
  /** By epoch: the last word of each receiver. */
  readonly #senders = new Map<number, { readonly position: number; readonly atMs: number }>();

  readonly primary: Primary = {
    look: async ({ identity }) => {
      if (!this.isRunning) return null;
      const received = this.#received(identity.log?.epoch);
      return { awaited: this.#awaited, position: this.writes.length, received, isReachable: true, isLax: false };
    },
    await: async (epoch) => {
      const folder = this.#disk.folders.get(volumes[0]);
      if (!this.isRunning || folder === undefined) throw new Error('connection refused');
      this.#disk.needRoom();
      folder.awaited = epoch;
      this.#world.time.after(this.#world.between(0, 6_000), () => this.#apply());
    },
    barrier: async (epoch) => {
      await this.#world.time.sleep(this.#world.between(10, 3_000));
      if (!this.isRunning || this.#awaited !== epoch) throw new Error('the server does not have the setting');
      this.#apply();
      return this.writes.length;
    },
    evict: async () => {},
    close() {},
  };

  constructor(world: World, disk: Disk) {
    [this.#world, this.#disk] = [world, disk];
  }

  get writes(): readonly number[] {
    return this.#disk.folders.get(volumes[0])?.writes ?? [];
  }

  get generation(): number | undefined {
    return this.#disk.folders.get(volumes[0])?.identity.generation;
  }

  get longestWaitMs(): number {
    return this.#world.time.nowMs() - (this.#pending[0]?.sinceMs ?? this.#world.time.nowMs());
  }

  get #awaited(): number | null {
    return this.#disk.folders.get(volumes[0])?.awaited ?? null;
  }

  /** Call it before the program writes. It includes the first check after a start. */
  setRunning(isRunning: boolean, isStrict: boolean): void {
    if (isRunning === this.isRunning) return;
    const folder = this.#disk.folders.get(volumes[0]);
    if (isRunning && isStrict && folder) folder.awaited ??= 0;
    [this.isRunning, this.#pending, this.#position] = [isRunning, [], this.writes.length];
    this.#senders.clear();
    this.#apply();
  }

  hear(epoch: number, position: number): void {
    this.#senders.set(epoch, { position, atMs: this.#world.time.nowMs() });
  }

  /** Returns the writes whose clients get their answer now. */
  commit(): readonly number[] {
    if (!this.isRunning) return [];
    while (this.#position < this.writes.length)
      this.#pending.push({ position: ++this.#position, sinceMs: this.#world.time.nowMs() });
    const safe = this.#waits && this.#awaited !== null ? (this.#received(this.#awaited) ?? 0) : this.#position;
    const done = this.#pending.filter(({ position }) => position <= safe);
    this.#pending = this.#pending.slice(done.length);
    return done.map(({ position }) => this.writes[position - 1] as number);
  }

  #apply(): void {
    this.#waits = this.#awaited !== null;
  }

  #received(epoch: number | undefined): number | null {
    const sender = this.#senders.get(epoch ?? -1);
    return sender && this.#world.time.nowMs() - sender.atMs < senderTimeoutMs ? sender.position : null;
  }
}

interface Files extends LogKey {
  readonly start: number;
  /** From `start` on. */
  readonly writes: number[];
  acknowledged: number;
  isSealed: boolean;
}

export class ReceivedLogs {
  readonly files = new Map<string, Files>();
  readonly #threads = new Set<() => void>();
  readonly #world: World;
  readonly #disk: Disk;
  readonly #index: number;
  readonly #find: (name: string) => { readonly index: number; readonly database: Database } | undefined;

  constructor(
    world: World,
    disk: Disk,
    index: number,
    find: (name: string) => { index: number; database: Database } | undefined,
  ) {
    [this.#world, this.#disk, this.#index, this.#find] = [world, disk, index, find];
  }

  readonly store: LogStore = {
    list: () => [...this.files.values()].map(({ writes: _, ...rest }) => ({ ...rest, log: logIdentity })),
    receive: (key, onChange) => this.#receive(key, onChange),
    seal: (key) => void Object.assign(this.files.get(keyText(key)) ?? {}, { isSealed: true }),
    read: async (key, from) => {
      const { start, writes } = this.files.get(keyText(key)) as Files;
      const rest = writes.slice(from - start);
      return { isWhole: true, open: () => (rest.length === 0 ? null : Readable.from([JSON.stringify(rest)])) };
    },
    remove: async (key) => void this.files.delete(keyText(key)),
  };

  work(): void {
    for (const thread of this.#threads) thread();
  }

  killThreads(): void {
    this.#threads.clear();
  }

  #receive(key: LogKey, onChange: () => void): Reception {
    let steering: readonly [DurableVolume, SnapshotLog | null] | undefined;
    let failure: ReceptionFailure | undefined;
    const thread = (): void => {
      const [{ net, time }, [volume, base] = []] = [this.#world, steering];
      const { index = -1, database } = this.#find(volume?.identity.host ?? '') ?? {};
      if (failure || !database?.isRunning || database.generation !== key.generation) return;
      if (net.pass(index, this.#index).length === 0) return;
      if (this.#disk.isFull) {
        failure = 'full';
        onChange();
        return;
      }
      const start = this.#world.pick([base?.end, undefined]) ?? database.writes.length;
      const files = this.files.get(keyText(key)) ?? { ...key, start, writes: [], acknowledged: 0, isSealed: false };
      this.files.set(keyText(key), files);
      // It may lag.
      files.writes.push(
        ...database.writes.slice(files.start + files.writes.length).slice(0, this.#world.pick([1, 50])),
      );
      if (!continues({ log: logIdentity, start: files.start }, base)) return;
      if (files.acknowledged === 0) onChange();
      const position = files.start + files.writes.length;
      files.acknowledged = position;
      const [delayMs] = net.pass(this.#index, index);
      if (delayMs !== undefined) time.after(delayMs, () => database.hear(key.epoch, position));
    };
    this.#threads.add(thread);
    return {
      steer(...given) {
        steering = given;
      },
      get failure() {
        return failure;
      },
      problem: undefined,
      // The scheduler of the simulation fails over without it.
      isUnheard: false,
      stop: async () => void this.#threads.delete(thread),
    };
  }
}

// Receives the logs that the schedule gives to this host, and adds one to its copy before a failover.
import type { Readable } from 'node:stream';
import type { LogFacts, LogReplay, ReceptionFailure } from '../../model/durability.ts';
import { type AppsState, appsOf } from '../../model/state.ts';
import { type Keeper, KeeperError, type KeeperList } from '../model/keeper-api.ts';
import type { SnapshotLog } from '../model/log-api.ts';
import { identityAt } from '../replication/plan.ts';
import {
  type Base,
  basesOf,
  continues,
  type DurableVolume,
  durableVolumes,
  furthestLog,
  keyText,
  type LogKey,
  neededLogs,
  type ReceivedLog,
} from './plan.ts';

/** It connects again by itself, and acknowledges only what is durable and continues `base`. */
export interface Reception {
  /** It may delete the log before the end of `base`. */
  steer(volume: DurableVolume, base: SnapshotLog | null): void;
  readonly failure: ReceptionFailure | undefined;
  /** The database has not answered for several seconds. */
  readonly isUnheard: boolean;
  /** Why it has not been connected for a while. */
  readonly problem: string | undefined;
  /** It acknowledges nothing after this has resolved. */
  stop(): Promise<void>;
}

/** The logs on the disk of this host. */
export interface LogStore {
  list(): readonly ReceivedLog[];
  receive(key: LogKey, onChange: () => void): Reception;
  /** Durable. */
  seal(key: LogKey): void;
  /** The sound records after `from`. */
  read(received: ReceivedLog, from: number): Promise<{ readonly isWhole: boolean; open(): Readable | null }>;
  remove(key: LogKey): Promise<void>;
}

export interface ReceiverOptions {
  readonly store: LogStore;
  readonly keeper: Pick<Keeper, 'list' | 'replay'>;
  readonly hostId: string;
  readonly state: () => AppsState | null;
  readonly isConfirmed: () => boolean;
  readonly wake: () => void;
}

type ReceiverFacts = Pick<LogFacts, 'received' | 'failed' | 'unheard' | 'promoted'>;

export class Receiver {
  readonly #options: ReceiverOptions;
  /** By `keyText`. */
  readonly #receptions = new Map<string, { readonly volume: string; readonly reception: Reception }>();
  readonly #failures = new Map<string, ReceptionFailure>();
  /** A keeper that restarts still has the copies. */
  #kept: KeeperList['volumes'] | undefined;
  #hasLogs = true;
  #newer: readonly string[] = [];
  facts: ReadonlyMap<string, ReceiverFacts> = new Map();

  constructor(options: ReceiverOptions) {
    this.#options = options;
  }

  get problems(): readonly string[] {
    const failing = [...this.#receptions.values()].flatMap(({ volume, reception: { problem } }) =>
      problem === undefined ? [] : `the log of the volume ${volume} does not arrive: ${problem}`,
    );
    return [...failing, ...this.#newer];
  }

  /** Calls must not overlap with each other or with `complete`. */
  async follow(list: KeeperList | null): Promise<void> {
    const { store, state, hostId } = this.#options;
    const schedule = state();
    const all = durableVolumes(schedule);
    this.#kept = list?.volumes ?? this.#kept;
    if (all.length + this.facts.size === 0 && !this.#hasLogs) return;
    const logs = store.list();
    this.#newer = logs.flatMap(({ newer }) => newer ?? []);
    const [facts, running] = [new Map<string, ReceiverFacts>(), new Set<string>()];
    for (const each of all) {
      const { id, generation, log, replay, basis } = each.identity;
      if (basis !== undefined && this.#kept?.[each.volume]?.live?.identity?.generation === generation)
        facts.set(each.volume, { promoted: basis.epoch });
      else if (replay?.epoch !== undefined) {
        const why = this.#failures.get(keyText({ id, generation: replay.generation, epoch: replay.epoch }));
        if (why !== undefined) facts.set(each.volume, { failed: { epoch: replay.epoch, why } });
      } else if (log?.host !== undefined && schedule?.hosts[log.host]?.id === hostId && this.#kept !== undefined) {
        const key = { id, generation, epoch: log.epoch };
        const found = logs.find((other) => keyText(other) === keyText(key));
        facts.set(each.volume, this.#receive(each, key, found));
        if (!this.#failures.has(keyText(key))) running.add(keyText(key));
      }
    }
    this.facts = facts;
    for (const key of this.#receptions.keys()) if (!running.has(key)) await this.#stop(key);
    this.#hasLogs = logs.length + running.size > 0;
    if (list !== null && logs.length > 0) await this.#tidy(logs, list);
  }

  #receive(volume: DurableVolume, key: LogKey, found: ReceivedLog | undefined): ReceiverFacts {
    const { store, wake } = this.#options;
    const text = keyText(key);
    const known = this.#receptions.get(text)?.reception;
    // Commits have relied on files that are gone. New ones under the same epoch would pass for complete too early.
    const isMissing = found === undefined ? volume.identity.log?.state === 'synchronous' : found.isUnreadable;
    const why =
      this.#failures.get(text) ?? (isMissing ? 'damaged' : found?.isSealed ? 'sealed' : undefined) ?? known?.failure;
    const bases = basesOf(this.#kept?.[volume.volume]?.snapshots ?? [], key);
    const base = bases.find((each) => found && continues(found, each)) ?? bases.at(-1) ?? null;
    if (why === undefined) {
      const reception = known ?? store.receive(key, wake);
      this.#receptions.set(text, { volume: volume.volume, reception });
      reception.steer(volume, base);
    } else this.#failures.set(text, why);
    // The position of the last acknowledgement may not outlast a power cut.
    const hasAcknowledged = (found?.acknowledged ?? 0) > 0 || volume.identity.log?.state === 'synchronous';
    const isReceived = found !== undefined && hasAcknowledged && continues(found, base) && why !== 'damaged';
    return {
      received: isReceived ? key.epoch : undefined,
      failed: why && { epoch: key.epoch, why },
      // One that has given up hears nothing either, and commits wait for it.
      unheard: why !== undefined || known?.isUnheard ? key.epoch : undefined,
    };
  }

  async #stop(key: string): Promise<void> {
    await this.#receptions.get(key)?.reception.stop();
    this.#receptions.delete(key);
  }

  async #tidy(logs: readonly ReceivedLog[], { volumes }: KeeperList): Promise<void> {
    const { store, state, isConfirmed } = this.#options;
    if (!isConfirmed() || state() === null) return;
    const needed = appsOf(state()).flatMap((app) =>
      Object.entries(app.identities).flatMap(([name, identity]) =>
        neededLogs(identity, logs, volumes[`${app.name}/${name}`]?.snapshots ?? []),
      ),
    );
    for (const each of logs) {
      if (each.newer !== undefined || needed.includes(each) || this.#receptions.has(keyText(each))) continue;
      await store.remove(each);
      this.#failures.delete(keyText(each));
    }
  }

  /** Returns the snapshot to promote in place of the copy `snapshot`. */
  async complete(volume: string, snapshot: string): Promise<string> {
    const { store, keeper, state } = this.#options;
    const identity = identityAt(state(), volume);
    if (identity?.snapshot !== snapshot) throw new Error('the schedule has changed');
    const { id, generation, replay } = identity;
    if (replay === undefined) return snapshot;
    const { live, snapshots = [] } = (await keeper.list()).volumes[volume] ?? {};
    if (live?.identity?.id === id && live.identity.generation >= generation) return snapshot;

    for (const [key, each] of this.#receptions) if (each.volume === volume) await this.#stop(key);
    const logs = store.list().filter((each) => each.id === id && each.generation === replay.generation);
    for (const each of logs) store.seal(each);
    const base = basesOf(snapshots, { id, generation: replay.generation }).at(-1);
    const received = replay.epoch ? logs.find(({ epoch }) => epoch === replay.epoch) : furthestLog(logs, base);
    const result = received && continues(received, base) ? await this.#replay(volume, base, received, replay) : null;
    if (result !== null || replay.epoch === undefined) return result ?? snapshot;
    this.#failures.set(keyText({ id, generation: replay.generation, epoch: replay.epoch }), 'damaged');
    throw new Error('the log that this host has received lacks commits');
  }

  /** Null: the log is of no use. */
  async #replay(volume: string, base: Base, received: ReceivedLog, { epoch }: LogReplay): Promise<string | null> {
    const { store, keeper } = this.#options;
    const rest = await store.read(received, base.end);
    if (epoch !== undefined && !rest.isWhole) return null;
    const stream = rest.open();
    if (stream === null) return base.snapshot;
    const label = `${base.snapshot} with the log ${received.epoch}`;
    try {
      return (await keeper.replay(volume, { snapshot: base.snapshot, label, continues: true }, stream)).snapshot;
    } catch (error) {
      if (error instanceof KeeperError && (error.code === 'missing' || error.code === 'conflict')) return null;
      throw error;
    } finally {
      stream.destroy();
    }
  }

  async stop(): Promise<void> {
    for (const key of this.#receptions.keys()) await this.#stop(key);
  }
}

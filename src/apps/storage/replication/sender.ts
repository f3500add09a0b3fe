// Carries out the orders of a holder: it keeps copies current, and sends the data of moves.
import type { Readable } from 'node:stream';
import { errorText } from '../../../base/error-text.ts';
import type { SentFacts } from '../../host/facts.ts';
import type { Keeper, KeeperList, Snapshot } from '../pool/api.ts';
import type { Outbox } from './outbox.ts';
import { holds, type Order } from './plan.ts';
import type { Part } from './wire.ts';

export interface SenderOptions {
  readonly keeper: Keeper;
  readonly outbox: Pick<Outbox, 'deliver'>;
  /** Undefined: the host is lost. */
  readonly target: (name: string) => { readonly addr: string; readonly hasPool: boolean } | undefined;
  /** The last use of a folder, as the tree reports it. Undefined while a container has it. */
  readonly lastUse: (volume: string) => number | undefined;
  readonly onChange: () => void;
}

/** What the holder knows about one copy. */
export interface CopyProgress {
  /** It has all writes up to this time. */
  upTo: number | null;
  problem: string | null;
  /** Of the present transfer. */
  bytes: number;
}

interface Progress extends CopyProgress {
  snapshot: string | null;
  /** `upTo` on the monotonic clock, or else when the copy was ordered. */
  freshAtMs: number;
}

interface Lane {
  order: Order;
  readonly abort: AbortController;
  work: Promise<void> | null;
  /** Times are of the monotonic clock. */
  dueAtMs: number;
  offeredAtMs: number;
  failingSinceMs: number | null;
  passes: number;
  sent: ReadonlyMap<string, SentFacts> | null;
}

/** With the 2 s between two looks and a transfer of a few seconds, a copy is at most 15 s behind. */
const intervalMs = 6_000;
const retryMs = { copy: 5_000, move: 500 } as const;
/** How often an idle volume is offered while the schedule misses its copy. */
const remindMs = 30_000;
const behindMs = 60_000;
/** A move fails if its transfer has not succeeded this long after an error. */
const giveUpMs = 15_000;
/** A program is stopped for a move after a pass this short, or after this many. */
const [shortPassMs, maxPasses] = [2_000, 5];

export class Sender {
  readonly #options: SenderOptions;
  readonly #lanes = new Map<string, Lane>();
  /** By volume and target. */
  #progress = new Map<string, Map<string, Progress>>();

  constructor(options: SenderOptions) {
    this.#options = options;
  }

  /** Starts the transfers that are due, and ends those that are no longer ordered. */
  follow(orders: readonly Order[], list: KeeperList): void {
    const nowMs = performance.now();
    for (const [key, { abort }] of this.#lanes) {
      if (orders.some((order) => order.key === key)) continue;
      abort.abort();
      this.#lanes.delete(key);
    }
    const before = this.#progress;
    this.#progress = new Map();
    for (const order of orders) {
      for (const { volume } of order.volumes) {
        const fresh = { upTo: null, problem: null, bytes: 0, snapshot: null, freshAtMs: nowMs };
        const progress = before.get(volume)?.get(order.target) ?? fresh;
        this.#progress.set(volume, (this.#progress.get(volume) ?? new Map()).set(order.target, progress));
      }
      const lane = this.#lanes.get(order.key) ?? newLane(order);
      this.#lanes.set(order.key, Object.assign(lane, { order }));
      const isDue = this.#isDue(lane, list, nowMs);
      if (isDue && lane.work === null && nowMs >= lane.dueAtMs) lane.work = this.#attempt(lane, list);
    }
  }

  progress(volume: string): ReadonlyMap<string, CopyProgress> {
    return this.#progress.get(volume) ?? new Map();
  }

  behind(volume: string): readonly string[] {
    const all = [...(this.#progress.get(volume) ?? [])];
    return all.flatMap(([target, { freshAtMs }]) => (performance.now() - freshAtMs > behindMs ? target : []));
  }

  sent(volume: string): SentFacts | undefined {
    return [...this.#lanes.values()].flatMap(({ sent }) => sent?.get(volume) ?? [])[0];
  }

  stop(): void {
    for (const { abort } of this.#lanes.values()) abort.abort();
  }

  #all({ volumes, target }: Order): readonly Progress[] {
    return volumes.flatMap(({ volume }) => this.#progress.get(volume)?.get(target) ?? []);
  }

  /** Also notes that the copy of an idle volume is still current. */
  #isDue({ order, sent, offeredAtMs }: Lane, list: KeeperList, nowMs: number): boolean {
    const { volumes, target, move } = order;
    if (move?.phase === 'stop') {
      const uses = volumes.map(({ volume }) => [this.#options.lastUse(volume), sent?.get(volume)] as const);
      return (
        uses.every(([used, last]) => used !== undefined && !last?.failure) &&
        uses.some(([used, last]) => used !== last?.used)
      );
    }
    if (move !== undefined && sent === null) return true;
    const current = volumes.filter(({ volume }) => {
      const [live, progress] = [list.volumes[volume]?.live, this.#progress.get(volume)?.get(target)];
      if (live?.obstacle) return true;
      if (!live || !progress || live.changed || live.last !== progress.snapshot) return false;
      Object.assign(progress, { upTo: Math.max(progress.upTo ?? 0, live.checkedAtMs), freshAtMs: nowMs });
      return true;
    });
    const isMissed =
      move === undefined && volumes.some(({ isMissing }) => isMissing) && nowMs - offeredAtMs >= remindMs;
    return current.length < volumes.length || isMissed;
  }

  async #attempt(lane: Lane, list: KeeperList): Promise<void> {
    const { order } = lane;
    const { move, volumes } = order;
    const startMs = performance.now();
    const uses = volumes.map(({ volume }) => this.#options.lastUse(volume));
    const answer = (facts: (index: number) => Partial<SentFacts>): void => {
      if (move) lane.sent = new Map(volumes.map(({ volume }, index) => [volume, { ...move, ...facts(index) }]));
    };
    try {
      const { parts, isResumed } = await this.#send(lane, list, startMs);
      [lane.offeredAtMs, lane.failingSinceMs] = [startMs, null];
      lane.passes += 1;
      const isShort = !isResumed && performance.now() - startMs < shortPassMs;
      if (move?.phase === 'stop') answer((index) => ({ snapshot: parts[index]?.meta.id, used: uses[index] }));
      else if (isShort || lane.passes >= maxPasses) answer(() => ({}));
      lane.dueAtMs = move?.phase === 'stop' || (move && lane.sent === null) ? 0 : startMs + intervalMs;
    } catch (error) {
      const [failure, nowMs] = [errorText(error), performance.now()];
      for (const each of lane.abort.signal.aborted ? [] : this.#all(order)) each.problem = failure;
      // A long copy has made progress, and the next attempt continues it.
      if (move?.phase === 'copy' && nowMs - startMs > giveUpMs) lane.failingSinceMs = null;
      lane.failingSinceMs ??= nowMs;
      if (nowMs - lane.failingSinceMs >= giveUpMs) answer(() => ({ failure }));
      lane.dueAtMs = nowMs + retryMs[move ? 'move' : 'copy'];
    }
    lane.work = null;
    this.#options.onChange();
  }

  async #send(lane: Lane, list: KeeperList, startMs: number) {
    const { keeper, outbox } = this.#options;
    const { order, abort } = lane;
    const target = this.#options.target(order.target);
    if (target === undefined) throw new Error(`${order.target} is lost`);
    const isFinal = order.move?.phase === 'stop';
    const names = order.volumes.map(({ volume }) => volume);
    const streamed = names.filter((volume) => target.hasPool && !list.volumes[volume]?.live?.obstacle);
    const { snapshots, atMs, isResumed } = await this.#snapshots(order, streamed, list);
    const archives = new Map<string, Readable>();
    const parts: Part[] = [];
    const all = this.#all(order);
    try {
      for (const volume of names) {
        const meta = snapshots[streamed.indexOf(volume)];
        if (meta !== undefined) parts.push({ volume, meta, parents: parentsOf(list, volume, meta, order.target) });
        else if (isFinal) {
          const exported = await keeper.export(volume);
          // The outbox reports the error of a stream when the receiver asks for it.
          archives.set(
            volume,
            exported.stream.on('error', () => {}),
          );
          parts.push({ volume, meta: { ...exported.meta, reason: 'move' }, parents: null });
        }
      }
      for (const each of all) each.bytes = 0;
      const onBytes = (count: number): void => {
        for (const each of all) each.bytes += count;
      };
      const delivery = { atMs, parts, archives, isUrgent: isFinal, signal: abort.signal, onBytes };
      if (parts.length > 0) await outbox.deliver(target.addr, delivery);
    } finally {
      for (const stream of archives.values()) stream.destroy();
    }
    for (const { volume, meta } of parts.filter(({ parents }) => parents !== null)) {
      await keeper.hold(volume, holds.parent(order.target), [meta.id]);
      await keeper.release(volume, holds.sending(order.target));
      const freshAtMs = isResumed ? performance.now() - (Date.now() - atMs) : startMs;
      Object.assign(this.#progress.get(volume)?.get(order.target) ?? {}, {
        snapshot: meta.id,
        upTo: atMs,
        freshAtMs,
        problem: null,
      });
    }
    return { parts, isResumed };
  }

  /** An interrupted transfer continues with its snapshots, also after a restart of the agent. */
  async #snapshots({ target, move, volumes }: Order, names: readonly string[], list: KeeperList) {
    const { keeper } = this.#options;
    const hold = holds.sending(target);
    const isOrdered = (volume: string, { volume: identity }: Snapshot): boolean =>
      volumes.some(
        (each) => each.volume === volume && each.id === identity?.id && each.generation === identity.generation,
      );
    const heldOf = (volume: string) =>
      list.volumes[volume]?.snapshots.filter((each) => each.holds.includes(hold)) ?? [];
    const begun = names.flatMap((volume) =>
      heldOf(volume)
        .filter((each) => isOrdered(volume, each))
        .slice(-1),
    );
    // The list may be older than the end of the last transfer.
    const isOld = names.every(
      (volume, index) => this.#progress.get(volume)?.get(target)?.snapshot === begun[index]?.id,
    );
    if (move?.phase !== 'stop' && begun.length === names.length && !isOld)
      return { snapshots: begun, atMs: Math.max(...begun.map(({ atMs }) => atMs)), isResumed: true };
    for (const volume of names) if (heldOf(volume).length > 0) await keeper.release(volume, hold);
    const atMs = Date.now();
    const snapshots = names.length === 0 ? [] : await keeper.snapshot(names, { reason: 'copy', hold });
    const other = names.find((volume, index) => !isOrdered(volume, snapshots[index] as Snapshot));
    if (other !== undefined) throw new Error(`the folder of ${other} is not the volume that the schedule names`);
    return { snapshots, atMs, isResumed: false };
  }
}

function newLane(order: Order): Lane {
  const abort = new AbortController();
  return { order, abort, work: null, dueAtMs: 0, offeredAtMs: 0, failingSinceMs: null, passes: 0, sent: null };
}

/** The one that the target is known to have comes first, so that a repeated transfer has the same bytes. */
function parentsOf(list: KeeperList, volume: string, { id }: Snapshot, target: string): readonly string[] {
  const others = (list.volumes[volume]?.snapshots ?? []).filter((each) => each.kind === 'subvolume' && each.id !== id);
  const known = others.filter((each) => each.holds.includes(holds.parent(target)));
  return [...new Set([...known, ...others.toReversed()])].map((each) => each.id);
}

// Carries out the orders of a holder: it keeps copies current, and sends the data of moves.
import type { Readable } from 'node:stream';
import { errorText } from '../../../../base/error-text.ts';
import { PeerError } from '../../../../http/peers/peer-http.ts';
import type { SentFacts } from '../../../model/host-facts.ts';
import type { CopyProgress } from '../../model/host-notes.ts';
import type { Keeper, KeeperList, Snapshot } from '../../model/keeper-api.ts';
import type { Verdict } from '../boot-check.ts';
import type { ReplicationClock } from '../clock.ts';
import type { Part } from '../contract.ts';
import type { Order } from '../orders.ts';
import type { Outbox } from '../outbox/shell.ts';
import { holds } from '../plan.ts';
import { aheadStatus, damagedStatus, fullStatus } from '../wire.ts';
import { isOrdered, parentsOf, planBatch, withDamage } from './batch.ts';
import { type Attempt, type Batch, behindOf, idleSender, type SenderEvent, sentOf } from './state.ts';
import type { stepSender } from './step.ts';
import { Writes } from './writes.ts';

export interface SenderOptions {
  readonly step: typeof stepSender;
  readonly clock: ReplicationClock;
  readonly keeper: Keeper;
  readonly outbox: Pick<Outbox, 'deliver'>;
  /** Undefined: the host is lost. */
  readonly target: (name: string) => { readonly addr: string; readonly hasPool: boolean } | undefined;
  /** The last use of a folder, as the tree reports it. Undefined while a container has it. */
  readonly lastUse: (volume: string) => number | undefined;
  /** Asks for a pass. */
  readonly onChange: () => void;
}

export class Sender {
  readonly #options: SenderOptions;
  #state = idleSender;
  #isStopped = false;
  /** By the id of the attempt. */
  readonly #running = new Map<number, AbortController>();
  /** By the key of the lane: cancels the pass that it has asked for. */
  readonly #wakes = new Map<string, () => void>();
  readonly #writes: Writes;

  constructor(options: SenderOptions) {
    this.#options = options;
    this.#writes = new Writes(options.keeper, (volumes) => this.#handle({ kind: 'written', volumes }));
  }

  /** Starts the transfers that are due, and ends those that are no longer ordered. */
  follow(orders: readonly Order[], list: KeeperList): void {
    // A pass may still have been waiting for the keeper.
    if (this.#isStopped) return;
    const volumes = orders.flatMap((order) => order.volumes);
    const uses = new Map(volumes.map(({ volume }) => [volume, this.#options.lastUse(volume)]));
    this.#handle({ kind: 'orders', orders, list, uses });
    this.#writes.follow(orders, list);
  }

  progress(volume: string): ReadonlyMap<string, CopyProgress> {
    return this.#state.progress.get(volume) ?? new Map();
  }

  behind(volume: string): readonly string[] {
    return behindOf(this.#state, volume, this.#options.clock.nowMs());
  }

  verdict({ key }: Order): Verdict | undefined {
    return this.#state.lanes.get(key)?.verdict;
  }

  sent(volume: string): SentFacts | undefined {
    return sentOf(this.#state, volume);
  }

  stop(): void {
    this.#isStopped = true;
    this.#writes.stop();
    for (const cancel of this.#wakes.values()) cancel();
    for (const abort of this.#running.values()) abort.abort();
  }

  #handle(event: SenderEvent): void {
    const { step, clock } = this.#options;
    const { state, effects } = step(this.#state, event, { nowMs: clock.nowMs(), wallMs: clock.wallMs() });
    this.#state = state;
    for (const effect of effects) {
      if (effect.kind === 'send') void this.#attempt(effect.attempt);
      else if (effect.kind === 'wake') this.#wake(effect.key, effect.afterMs);
      else this.#running.get(effect.id)?.abort();
    }
  }

  #wake(key: string, afterMs: number): void {
    const { clock, onChange } = this.#options;
    this.#cancelWake(key);
    const cancel = clock.after(afterMs, () => {
      this.#wakes.delete(key);
      onChange();
    });
    this.#wakes.set(key, cancel);
  }

  #cancelWake(key: string): void {
    this.#wakes.get(key)?.();
    this.#wakes.delete(key);
  }

  async #attempt(attempt: Attempt): Promise<void> {
    const abort = new AbortController();
    this.#cancelWake(attempt.order.key);
    this.#running.set(attempt.id, abort);
    try {
      await this.#send(attempt, abort.signal);
    } catch (error) {
      const isFinal = error instanceof PeerError && error.status === damagedStatus;
      const isFull = error instanceof PeerError && error.status === fullStatus;
      const isAhead = error instanceof PeerError && error.status === aheadStatus;
      this.#handle({
        kind: 'failed',
        attempt,
        failure: withDamage(attempt, errorText(error)),
        ...(isFull && { isFull }),
        ...(isFinal && { isFinal }),
        ...(isAhead && { isAhead }),
      });
    }
    this.#running.delete(attempt.id);
    this.#options.onChange();
  }

  async #send(attempt: Attempt, signal: AbortSignal): Promise<void> {
    const { keeper } = this.#options;
    const { order } = attempt;
    const target = this.#options.target(order.target);
    if (target === undefined) throw new Error(`${order.target} is lost`);
    const batch = await this.#batch(attempt, target.hasPool);
    const parts = await this.#deliver(attempt, batch, target.addr, signal);
    for (const [volume, { id }] of batch.snapshots) {
      await keeper.hold(volume, holds.parent(order.target), [id]);
      await keeper.release(volume, holds.sending(order.target));
      this.#handle({ kind: 'stored', attempt, batch, volume });
    }
    this.#handle({ kind: 'done', attempt, batch, parts });
  }

  async #batch(attempt: Attempt, hasPool: boolean): Promise<Batch> {
    const { keeper, clock } = this.#options;
    const plan = planBatch(this.#state, attempt, hasPool);
    if (plan.kind === 'resume') return plan.batch;
    const hold = holds.sending(attempt.order.target);
    for (const volume of plan.abandoned) await keeper.release(volume, hold);
    const atMs = clock.wallMs();
    const taken = plan.volumes.length === 0 ? [] : await keeper.snapshot(plan.volumes, { reason: 'copy', hold });
    const snapshots = new Map(plan.volumes.map((volume, index) => [volume, taken[index] as Snapshot]));
    for (const [volume, snapshot] of snapshots) {
      if (!isOrdered(attempt.order, volume, snapshot))
        throw new Error(`the folder of ${volume} is not the volume that the schedule names`);
    }
    return { snapshots, atMs, isResumed: false };
  }

  async #deliver(attempt: Attempt, batch: Batch, addr: string, signal: AbortSignal): Promise<readonly Part[]> {
    const { keeper, outbox } = this.#options;
    const isFinal = attempt.order.move?.phase === 'stop';
    const archives = new Map<string, Readable>();
    const parts: Part[] = [];
    try {
      for (const { volume } of attempt.order.volumes) {
        const meta = batch.snapshots.get(volume);
        if (meta !== undefined) parts.push({ volume, meta, parents: parentsOf(attempt, volume, meta) });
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
      this.#handle({ kind: 'offered', attempt, batch });
      const onBytes = (count: number): void => this.#handle({ kind: 'bytes', attempt, count });
      const delivery = {
        atMs: batch.atMs,
        parts,
        check: attempt.order.check,
        isUnused: attempt.order.isUnused,
        archives,
        isUrgent: isFinal,
        signal,
        onBytes,
      };
      if (parts.length > 0) await outbox.deliver(addr, delivery);
      return parts;
    } finally {
      for (const stream of archives.values()) stream.destroy();
    }
  }
}

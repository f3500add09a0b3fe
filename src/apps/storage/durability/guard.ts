// Keeps the setting of one database in line with the schedule, on the host of its volume.
import { errorText } from '../../../base/error-text.ts';
import type { LogFacts, LogState } from '../../model/durability.ts';
import type { ReplicationClock } from '../replication/clock.ts';
import {
  type GuardEffect,
  type GuardState,
  released,
  type Sight,
  type stepGuard,
  stillFenced,
  unguarded,
  unseen,
} from './guard-step.ts';
import type { DurableVolume } from './plan.ts';
import type { LogVotes } from './votes.ts';

/** The database on this host. All calls may reject. */
export interface Primary {
  /** Null: it does not run. */
  look(volume: DurableVolume): Promise<Sight | null>;
  /** Durable, and in effect a moment later. */
  await(epoch: number | null): Promise<void>;
  /** Returns a position after which all commits have waited for the epoch. It may take long. */
  barrier(epoch: number): Promise<number>;
  /** Ends the sessions of its clients. */
  evict(): Promise<void>;
  close(): void;
}

export interface GuardOptions {
  readonly step: typeof stepGuard;
  readonly clock: ReplicationClock;
  readonly hostId: string;
  readonly primary: Primary;
  readonly votes: Pick<LogVotes, 'released' | 'collect' | 'isFenced' | 'noteFence'>;
  readonly onChange: () => void;
}

const pausesMs = { changed: 50, failed: 500, absent: 1_000, starting: 200 } as const;
/** Commits of a new generation wait until the guard has seen the server. */
const hurryMs = 30_000;
/** A database refuses connections for a while at each start. */
const quietMs = 30_000;

export class Guard {
  readonly #options: GuardOptions;
  #volume: DurableVolume;
  #state: GuardState;
  #isInBarrier = false;
  #isStopped = false;
  /** Null: a pass is under way. */
  #cancel: (() => void) | null = null;
  #failure: { readonly text: string; readonly sinceMs: number } | undefined;
  #isLax = false;
  isDeposed = false;
  #hurriesUntilMs: number;

  constructor(options: GuardOptions, volume: DurableVolume) {
    [this.#options, this.#volume, this.#hurriesUntilMs] = [options, volume, options.clock.nowMs() + hurryMs];
    this.#state = options.votes.isFenced(volume.identity) ? stillFenced : unguarded;
    void this.#run();
  }

  get facts(): Pick<LogFacts, 'confirmed' | 'stalled' | 'lax'> {
    return {
      confirmed: this.#state.confirmed,
      stalled: this.#state.isStalled || undefined,
      lax: this.#isLax || undefined,
    };
  }

  get isFenced(): boolean {
    return this.#state.isFenced || this.isDeposed;
  }

  /** A deposed guard ends with its database. */
  get isStopped(): boolean {
    return this.#isStopped;
  }

  get problem(): string | undefined {
    if (this.#state.isFenced && !this.isDeposed)
      return `the database with the volume ${this.#volume.volume} refuses connections until a majority of the hosts answers, because it may have continued on another host`;
    const failure = this.#failure;
    if (!failure || this.#options.clock.nowMs() - failure.sinceMs < quietMs) return undefined;
    return `the agent cannot set the receiver of the database with the volume ${this.#volume.volume}: ${failure.text}`;
  }

  follow(volume: DurableVolume): void {
    const isNews = volume.identity.log?.epoch !== this.#volume.identity.log?.epoch;
    this.#volume = volume;
    if (isNews) this.#wake();
  }

  /** Another host has the volume. The clients here would read outdated data until the server has stopped. */
  depose(): void {
    if (this.isDeposed) return;
    this.isDeposed = true;
    this.#wake();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
    this.#options.primary.close();
  }

  #wake(): void {
    if (this.#cancel === null) return;
    this.#cancel();
    void this.#run();
  }

  async #run(): Promise<void> {
    const { clock, primary, onChange } = this.#options;
    const outside = (): string => JSON.stringify([this.facts, this.isFenced]);
    const before = outside();
    this.#cancel = null;
    let pauseMs: number = pausesMs.failed;
    try {
      pauseMs = await this.#pass();
      if (!this.#isStopped) this.#options.votes.noteFence(this.#volume.identity, this.#state.isFenced);
      this.#failure = undefined;
    } catch (error) {
      this.#state = unseen(this.#state);
      this.#failure = { text: errorText(error), sinceMs: this.#failure?.sinceMs ?? clock.nowMs() };
    }
    if (this.#isStopped) return primary.close();
    if (outside() !== before) onChange();
    if (clock.nowMs() < this.#hurriesUntilMs) pauseMs = Math.min(pauseMs, pausesMs.starting);
    this.#cancel = clock.after(pauseMs, () => void this.#run());
  }

  async #pass(): Promise<number> {
    const { step, clock, primary, votes } = this.#options;
    const volume = this.#volume;
    const sight = await primary.look(volume);
    if (sight === null || this.#isStopped) {
      this.#state = unseen(this.#state);
      this.#isStopped ||= this.isDeposed;
      return pausesMs.absent;
    }
    this.#hurriesUntilMs = 0;
    if (this.isFenced) await primary.evict();
    if (this.isDeposed) return pausesMs.failed;
    const [log, voted] = [volume.identity.log as LogState, votes.released(volume.identity.id)];
    const { state, effect } = step(this.#state, { log, sight, voted, nowMs: clock.nowMs() });
    [this.#state, this.#isLax] = [state, sight.isLax && log.state !== 'ending'];
    const pauseMs = await this.#perform(effect, volume);
    return sight.isEnding ? Math.min(pauseMs, pausesMs.failed) : pauseMs;
  }

  async #perform(effect: GuardEffect, { volume, identity: { id, lease } }: DurableVolume): Promise<number> {
    const { primary, votes, hostId } = this.#options;
    switch (effect.kind) {
      case 'release':
        if (!(await votes.collect({ hostId, volume, id, lease, epoch: effect.epoch }))) return pausesMs.failed;
        this.#state = released(this.#state, effect.epoch);
        return 0;
      case 'await':
        await primary.await(effect.epoch);
        return pausesMs.changed;
      case 'barrier':
        // A receiver may be lost meanwhile, so the passes continue.
        void this.#findBarrier(effect.epoch);
        return pausesMs.failed;
      case 'rest':
        return effect.ms;
      default:
        return effect satisfies never;
    }
  }

  async #findBarrier(epoch: number): Promise<void> {
    if (this.#isInBarrier) return;
    this.#isInBarrier = true;
    const position = await this.#options.primary.barrier(epoch).catch(() => null);
    if (position !== null) this.#state = { ...this.#state, barrier: { epoch, position } };
    this.#isInBarrier = false;
  }
}

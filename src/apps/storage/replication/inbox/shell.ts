// The receiver's end of transfers.
import { Readable } from 'node:stream';
import { within } from '../../../../base/clock.ts';
import { errorText } from '../../../../base/error-text.ts';
import { noteStreamed } from '../../../../base/stream-buffers.ts';
import { type ReplyOf, route } from '../../../../http/implement.ts';
import { askPeer } from '../../../../http/peers/ask-peer.ts';
import { PeerError } from '../../../../http/peers/peer-http.ts';
import { type JsonReply, json, problem, type Refusal, type Route } from '../../../../http/route.ts';
import { siteOfTarget } from '../../../model/standby.ts';
import type { AppsState } from '../../../model/state.ts';
import { filesText } from '../../model/damage-view.ts';
import { type DamagedFile, type Keeper, KeeperError } from '../../model/keeper-api.ts';
import type { ReplicationClock } from '../clock.ts';
import { type Check, type ChunkRequest, replicationContract as contract, type Offer, type Part } from '../contract.ts';
import { isAheadOf, leftCopies, missedCopies, ofSameApp } from '../left-copies.ts';
import { awaitedIdentity, checkOf, holds } from '../plan.ts';
import {
  aheadStatus,
  answerMs,
  type Channel,
  chunkBytes,
  chunkKinds,
  damagedStatus,
  fullStatus,
  overTls,
  paths,
  requestMs,
} from '../wire.ts';
import type { FetchOverLink } from './over-link.ts';
import {
  abandonedOf,
  emptyInbox,
  holderOf,
  type InboxEffect,
  type InboxEvent,
  parentOf,
  type stepInbox,
  unawaitedOf,
} from './step.ts';

export interface InboxOptions {
  readonly step: typeof stepInbox;
  readonly clock: ReplicationClock;
  readonly keeper: Keeper;
  readonly channel: Channel;
  /** Without it, all bytes travel in chunks. */
  readonly fetchOverLink?: FetchOverLink | undefined;
  readonly hostId: string;
  readonly state: () => AppsState | null;
  readonly addrOf: (hostId: string) => string | undefined;
  readonly onReceived: () => void;
}

type Failure = JsonReply<Refusal>;

interface Job {
  readonly abort: AbortController;
  /** Resolves with the refusal, or null. */
  readonly outcome: Promise<Failure | null>;
}

class RepeatedDamage extends Error {}

class CopyAhead extends Error {}

class LongStream extends Error {}

const stopping = 'the agent of this host is stopping';

/** A host that shuts down waits 60 s for the whole move. Without the move, the same copy would take over later. */
const hurriedMs = 20_000;

export class Inbox {
  readonly #options: InboxOptions;
  #state = emptyInbox;
  /** By id: those that the state names. */
  readonly #jobs = new Map<number, Job>();
  /** Each ends the wait of one offer with a failure. */
  readonly #waits = new Set<(failure: Failure) => void>();
  /** By volume: the token of the move for which its copy has been read. */
  readonly #checked = new Map<string, string>();
  /** By the address of a holder: the time of its last offer. */
  readonly #offeredAtMs = new Map<string, number>();
  #isStopped = false;

  readonly route: Route = overTls(route(contract, 'POST /v1/peer/copy-offer', ({ body }) => this.#answer(body)));

  constructor(options: InboxOptions) {
    this.#options = options;
  }

  stop(): void {
    this.#isStopped = true;
    for (const { abort } of this.#jobs.values()) abort.abort();
    // An aborted job may still wait for the keeper or the holder, and the timer of its offer would delay the exit.
    for (const end of this.#waits) end(problem(409, stopping));
  }

  #handle(event: InboxEvent): readonly InboxEffect[] {
    const { state, effects } = this.#options.step(this.#state, event);
    this.#state = state;
    return effects;
  }

  async #answer(offer: Offer): Promise<ReplyOf<typeof contract, 'POST /v1/peer/copy-offer'>> {
    if (this.#isStopped) return problem(409, stopping);
    const { state, hostId, addrOf } = this.#options;
    const holder = holderOf(state(), hostId, offer.volumes);
    const addr = holder === undefined ? undefined : addrOf(holder);
    if (addr === undefined) return problem(409, `the schedule of this host has no copy of ${offer.volumes.join(', ')}`);
    this.#offeredAtMs.set(addr, this.#options.clock.nowMs());
    let job: Job | undefined;
    for (const effect of this.#handle({ kind: 'offer', offer })) {
      if (effect.kind === 'fetch') this.#start(addr, offer, effect.id, effect.replaces);
      else if (effect.kind === 'answer') job = this.#jobs.get(effect.id);
    }
    const failure = job && (await this.#outcomeOf(job));
    if (failure) return failure;
    return json({ state: failure === null ? 'done' : 'running' });
  }

  /** Undefined: the job still runs. */
  async #outcomeOf({ outcome }: Job): Promise<Failure | null | undefined> {
    let end = (_failure: Failure | null): void => {};
    const ended = new Promise<Failure | null>((resolve) => {
      end = resolve;
    });
    void outcome.then(end);
    this.#waits.add(end);
    const failure = await within(this.#options.clock, answerMs, ended);
    this.#waits.delete(end);
    return failure;
  }

  #start(addr: string, offer: Offer, id: number, replaces: readonly number[]): void {
    const abort = new AbortController();
    const earlier = replaces.flatMap((each) => this.#jobs.get(each) ?? []);
    for (const each of earlier) each.abort.abort();
    const outcome = Promise.all(earlier.map((each) => each.outcome))
      .then(() => this.#fetch(addr, offer, abort.signal))
      .then(() => null, refusalOf);
    this.#jobs.set(id, { abort, outcome });
    const named = new Set([...this.#state.jobs.values()].map((job) => job.id));
    for (const each of replaces) if (!named.has(each)) this.#jobs.delete(each);
  }

  async #fetch(addr: string, { ticket, volumes }: Offer, signal: AbortSignal): Promise<void> {
    const { keeper, channel, state, hostId, onReceived } = this.#options;
    const request = { addr, body: { ticket }, timeoutMs: requestMs, maxBytes: 2 ** 22 };
    const contents = await askPeer(channel, contract, 'POST /v1/peer/copy-contents', request);
    const { atMs, parts } = contents;
    if (parts.map(({ volume }) => volume).join() !== volumes.join())
      throw new Error('the holder has offered other volumes');
    const kept = (await keeper.list()).volumes;
    const check = (): void => {
      signal.throwIfAborted();
      const other = unawaitedOf(state(), hostId, parts);
      if (other !== undefined) throw new Error(`the schedule of this host has another generation of ${other.volume}`);
    };
    if (contents.isUnused && isAheadOf(parts, kept)) throw new CopyAhead('the copy has writes that the holder lacks');
    check();
    const left = [...leftCopies(parts, kept), ...missedCopies(state(), hostId, ofSameApp(kept, volumes[0] ?? ''))];
    for (const { volume, snapshot, fork } of left) await keeper.markDiverged(volume, snapshot, fork);
    const receive = async (part: Part, parent?: string): Promise<void> => {
      await this.#receive(addr, ticket, part, parent, signal);
      // The keeper would thin it while the other parts arrive.
      await keeper.hold(part.volume, holds.arriving, [part.meta.id]);
    };
    const dueCheck = (): Check | undefined => {
      const awaited = awaitedIdentity(state(), hostId, volumes[0] ?? '');
      const isNext = awaited?.moving && state()?.hosts[awaited.moving.to]?.id === hostId;
      return contents.check ?? (isNext ? checkOf(awaited) : undefined);
    };
    for (const part of parts) {
      await receive(part, parentOf(this.#state, part, kept)).catch(async (error: unknown) => {
        if (isFull(error)) await this.#makeRoom(parts).catch(() => {});
        throw error;
      });
    }
    const due = dueCheck();
    if (due !== undefined) await this.#check(parts, due, receive, signal);
    check();
    for (const effect of this.#handle({ kind: 'complete', contents: { atMs, parts }, kept, schedule: state() })) {
      if (effect.kind === 'hold') await keeper.hold(effect.volume, effect.owner, [effect.snapshot]);
      else if (effect.kind === 'release') await keeper.release(effect.volume, effect.owner);
    }
    onReceived();
  }

  /** For the holder's next attempt. */
  async #makeRoom(parts: readonly Part[]): Promise<void> {
    const { keeper } = this.#options;
    const kept = (await keeper.list()).volumes;
    for (const part of parts) {
      const id = abandonedOf(part, kept);
      if (id === undefined) continue;
      await keeper.release(part.volume, holds.arriving);
      await keeper.discard(part.volume, id);
    }
  }

  /** Reads the snapshots, and fetches the damaged ones again in full. */
  async #check(
    parts: readonly Part[],
    { token, isHurried }: Check,
    receive: (part: Part) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock } = this.#options;
    const endMs = isHurried ? clock.nowMs() + hurriedMs : Number.POSITIVE_INFINITY;
    for (const part of parts) {
      if (part.parents === null || this.#checked.get(part.volume) === token) continue;
      if ((await this.#damageOf(part, endMs, signal)).length > 0) {
        await receive(part);
        const files = await this.#damageOf(part, endMs, signal);
        if (files.length > 0)
          throw new RepeatedDamage(`the disk of the target has damaged ${filesText(files)} of ${part.volume} again`);
      }
      this.#checked.set(part.volume, token);
    }
  }

  /** The keeper reads on after `endMs` or an abort, which must not delay the next transfer. */
  async #damageOf({ volume, meta }: Part, endMs: number, signal: AbortSignal): Promise<readonly DamagedFile[]> {
    const { keeper, clock } = this.#options;
    const reading = keeper.verify(volume, meta.id);
    for (;;) {
      const files = await within(clock, answerMs, reading);
      signal.throwIfAborted();
      if (files !== undefined || clock.nowMs() >= endMs) return files ?? [];
    }
  }

  async #receive(
    addr: string,
    ticket: string,
    { volume, meta, parents }: Part,
    parent: string | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    const { keeper, fetchOverLink } = this.#options;
    const base = parent === undefined ? {} : { parent };
    const offset = parents === null ? 0 : await keeper.received(volume, { snapshot: meta.id, ...base });
    const [asked, request] = [
      { ticket, volume, parent, offset },
      { meta, offset, ...base },
    ];
    const mayLink = fetchOverLink !== undefined && siteOfTarget(addr) === null;
    const chunks = this.#chunks(addr, asked, mayLink, signal);
    const stream = Readable.from(chunks, { objectMode: false, highWaterMark: chunkBytes });
    try {
      await (parents === null
        ? keeper.import(volume, { meta }, stream)
        : keeper.receive(volume, request, stream)
      ).catch((error: unknown) => {
        if (!mayLink || !(stream.errored instanceof LongStream)) throw stream.errored ?? error;
        return this.#whileOffered(addr, signal, (offered) => fetchOverLink(addr, asked, request, offered));
      });
      this.#handle({ kind: 'stream-stored', volume });
    } catch (cause) {
      const isOfKeeper = cause instanceof KeeperError && (cause.code === 'missing' || cause.code === 'failed');
      // The holder answers 404 if its keeper lacks the snapshot or the parent.
      if (isOfKeeper || (cause instanceof PeerError && cause.status === 404))
        this.#handle({ kind: 'stream-failed', volume });
      throw cause;
    } finally {
      stream.destroy();
    }
  }

  /** A link may be silent for minutes, so only the repeated offers show that its holder still works. */
  async #whileOffered(addr: string, signal: AbortSignal, work: (signal: AbortSignal) => Promise<void>): Promise<void> {
    const { clock } = this.#options;
    const silent = new AbortController();
    const done = work(AbortSignal.any([signal, silent.signal])).then(() => true);
    while (!(await within(clock, answerMs, done))) {
      if (clock.nowMs() - (this.#offeredAtMs.get(addr) ?? 0) <= requestMs + answerMs) continue;
      silent.abort();
      throw new Error('the holder has stopped repeating its offer');
    }
  }

  async *#chunks(addr: string, first: ChunkRequest, mayLink: boolean, signal: AbortSignal): AsyncGenerator<Buffer> {
    for (let { offset } = first, isLast = false; !isLast;) {
      signal.throwIfAborted();
      const chunk = await this.#options.channel.postForBytes(
        addr,
        paths.chunk,
        { ...first, offset, ...(mayLink && offset === first.offset && { mayLink }) },
        requestMs,
        chunkBytes + 1,
      );
      if (chunk[0] === chunkKinds.long) throw new LongStream();
      [offset, isLast] = [offset + chunk.length - 1, chunk[0] === chunkKinds.last];
      noteStreamed(chunk.length);
      if (chunk.length > 1) yield chunk.subarray(1);
    }
  }
}

function isFull(error: unknown): boolean {
  return error instanceof KeeperError && error.code === 'full';
}

function refusalOf(error: unknown): Failure {
  if (error instanceof CopyAhead) return problem(aheadStatus, error.message);
  if (error instanceof RepeatedDamage) return problem(damagedStatus, error.message);
  return problem(isFull(error) ? fullStatus : 409, errorText(error));
}

// The receiver's end of transfers.
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../../../base/error-text.ts';
import { isObject } from '../../../base/json.ts';
import { PeerError } from '../../../http/peers/peer-http.ts';
import { type HttpReply, json, problem, type Route } from '../../../http/route.ts';
import type { AppsState } from '../../model/state.ts';
import { type Keeper, KeeperError, type Snapshot } from '../pool/api.ts';
import { awaitedIdentity, holds, replicasOf } from './plan.ts';
import {
  answerMs,
  type Channel,
  type ChunkRequest,
  type Contents,
  chunkBytes,
  encryptedRoute,
  type Offer,
  type OfferAnswer,
  type Part,
  paths,
  requestMs,
} from './wire.ts';

export interface InboxOptions {
  readonly keeper: Keeper;
  readonly channel: Channel;
  readonly hostId: string;
  readonly state: () => AppsState | null;
  readonly addrOf: (hostId: string) => string | undefined;
  readonly onReceived: () => void;
}

interface Job extends Offer {
  readonly abort: AbortController;
  /** Resolves with the failure, or null. */
  readonly outcome: Promise<string | null>;
}

/** A keeper that restarts also fails once, and a full stream may be very large. */
const failuresPerParent = 2;

export class Inbox {
  readonly #options: InboxOptions;
  /** The last one of each volume. */
  readonly #jobs = new Map<string, Job>();
  /** By volume: how often the keepers have failed in a row with an incremental stream. */
  readonly #failures = new Map<string, number>();

  readonly route: Route = encryptedRoute(paths.offer, 'a copy of volumes that their holder offers', ({ body }) => {
    const { ticket, volumes } = isObject(body) ? body : {};
    const isList = Array.isArray(volumes) && volumes.length > 0 && volumes.every((each) => typeof each === 'string');
    if (typeof ticket !== 'string' || !isList) return problem(400, 'the body is {ticket, volumes}');
    return this.#answer({ ticket, volumes });
  });

  constructor(options: InboxOptions) {
    this.#options = options;
  }

  stop(): void {
    for (const { abort } of this.#jobs.values()) abort.abort();
  }

  async #answer(offer: Offer): Promise<HttpReply> {
    const { state, hostId, addrOf } = this.#options;
    const holders = new Set(offer.volumes.map((volume) => awaitedIdentity(state(), hostId, volume)?.host_id));
    const [holder] = holders;
    const addr = holders.size === 1 && holder !== undefined ? addrOf(holder) : undefined;
    if (addr === undefined) return problem(409, `the schedule of this host has no copy of ${offer.volumes.join(', ')}`);
    const earlier = offer.volumes.flatMap((volume) => this.#jobs.get(volume) ?? []);
    const job = earlier.find(({ ticket }) => ticket === offer.ticket) ?? this.#start(addr, offer, earlier);
    const failure = await Promise.race([job.outcome, sleep(answerMs, undefined, { ref: false })]);
    if (typeof failure === 'string') return problem(409, failure);
    return json({ state: failure === null ? 'done' : 'running' } satisfies OfferAnswer);
  }

  #start(addr: string, offer: Offer, earlier: readonly Job[]): Job {
    const abort = new AbortController();
    for (const each of earlier) each.abort.abort();
    const outcome = Promise.all(earlier.map((each) => each.outcome))
      .then(() => this.#fetch(addr, offer, abort.signal))
      .then(() => null, errorText);
    const job = { ...offer, abort, outcome };
    for (const volume of offer.volumes) this.#jobs.set(volume, job);
    return job;
  }

  async #fetch(addr: string, { ticket, volumes }: Offer, signal: AbortSignal): Promise<void> {
    const { keeper, channel, state, hostId, onReceived } = this.#options;
    const { atMs, parts } = (await channel.postJson(addr, paths.contents, { ticket }, requestMs, 2 ** 22)) as Contents;
    if (parts.map(({ volume }) => volume).join() !== volumes.join() || !Number.isSafeInteger(atMs))
      throw new Error('the holder has offered other volumes');
    const kept = (await keeper.list()).volumes;
    const owner = holds.copy(atMs);
    const check = (): void => {
      signal.throwIfAborted();
      for (const { volume, meta } of parts) {
        const { id, generation } = awaitedIdentity(state(), hostId, volume) ?? {};
        if (id === undefined || meta.volume?.id !== id || meta.volume.generation !== generation)
          throw new Error(`the schedule of this host has another generation of ${volume}`);
      }
    };
    check();
    for (const part of parts) {
      await this.#receive(part, kept[part.volume]?.snapshots ?? [], (request) =>
        this.#chunks(addr, { ticket, volume: part.volume, ...request }, signal),
      );
      // The keeper would thin it while the other parts arrive.
      await keeper.hold(part.volume, holds.arriving, [part.meta.id]);
    }
    check();
    // The former copy stays held until the new one is complete.
    for (const { volume, meta } of parts) await keeper.hold(volume, owner, [meta.id]);
    for (const { volume } of parts) {
      const former = replicasOf(kept[volume]?.snapshots ?? []).map(({ at }) => holds.copy(at));
      for (const each of [...former, holds.arriving]) if (each !== owner) await keeper.release(volume, each);
    }
    onReceived();
  }

  async #receive(
    { volume, meta, parents }: Part,
    present: readonly Snapshot[],
    chunks: (request: Pick<ChunkRequest, 'parent' | 'offset'>) => AsyncGenerator<Buffer>,
  ): Promise<void> {
    const { keeper } = this.#options;
    const failures = this.#failures.get(volume) ?? 0;
    const usable = failures < failuresPerParent ? (parents ?? []) : [];
    const parent = usable.find((id) => present.some((each) => each.id === id && each.kind === 'subvolume'));
    const base = parent === undefined ? {} : { parent };
    const offset = parents === null ? 0 : await keeper.received(volume, { snapshot: meta.id, ...base });
    const stream = Readable.from(chunks({ parent, offset }), { objectMode: false, highWaterMark: chunkBytes });
    try {
      await (parents === null
        ? keeper.import(volume, { meta }, stream)
        : keeper.receive(volume, { meta, offset, ...base }, stream));
      this.#failures.delete(volume);
    } catch (error) {
      const cause = stream.errored ?? error;
      const isOfKeeper = cause instanceof KeeperError && (cause.code === 'missing' || cause.code === 'failed');
      if (isOfKeeper || (cause instanceof PeerError && cause.status === 404)) this.#failures.set(volume, failures + 1);
      throw cause;
    } finally {
      stream.destroy();
    }
  }

  async *#chunks(addr: string, first: ChunkRequest, signal: AbortSignal): AsyncGenerator<Buffer> {
    for (let { offset } = first, isLast = false; !isLast; ) {
      signal.throwIfAborted();
      const chunk = await this.#options.channel.postForBytes(
        addr,
        paths.chunk,
        { ...first, offset },
        requestMs,
        chunkBytes + 1,
      );
      [offset, isLast] = [offset + chunk.length - 1, chunk[0] === 1];
      if (chunk.length > 1) yield chunk.subarray(1);
    }
  }
}

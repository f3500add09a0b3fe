import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { inflateSync } from 'node:zlib';
import { type Env, sample } from '../../base/env.ts';
import type { ImageState, Progress, TransferView } from '../api.ts';
import { giveBack } from '../buffers.ts';
import { type Caller, Misbehaviour } from '../channel.ts';
import { bitsWhere, hasBit } from '../image/bits.ts';
import {
  type Counts,
  type ImageRef,
  maxNetworkBytes,
  type Needs,
  type Obstacle,
  type PieceRequest,
  type PlacerProtocol,
  type SourceProtocol,
  type StoredImage,
  type Verdict,
} from '../protocols.ts';
import { isCount } from '../trust/statement.ts';
import type { Peers } from './peers.ts';
import { assemble, type Exchange, Prospects } from './reuse.ts';
import { isStalled, type Swarm, type SwarmEffect, type SwarmEvent, stalledMs, startSwarm, stepSwarm } from './swarm.ts';
import { Waiters } from './waiters.ts';

export interface FetchContext {
  readonly placer: Caller<PlacerProtocol>;
  readonly peers: Peers;
  readonly counts: Counts;
  /** The connected uploaders of the image, by name. */
  uploaders(image: ImageRef): ReadonlyMap<string, Caller<SourceProtocol>>;
  expectsUploader(image: ImageRef): boolean;
  /** The addresses of the trusted peers that may have the image. */
  sources(image: ImageRef): readonly string[];
  /** The node has the index, or more pieces. */
  onPieces(): void;
  /** The placer has placed or refused the image. */
  onEnd(): Promise<void>;
  onFailure(): Promise<void>;
}

const retryMs = { disk: 4_000, failure: 1_000 };
const blameMs = { wrong: 600_000, slow: 20_000 };
const uploaderMs = 1_000;
const pieceLimits = { timeoutMs: 600_000 };

function env(): Env {
  return { nowMs: performance.now(), wallMs: Date.now(), random: Math.random };
}

/** One pass over the missing pieces. An obstacle or a failure of the placer ends it. */
interface Round {
  readonly swarm: Swarm;
  readonly only: ReadonlyMap<number, readonly number[] | null>;
  /** The pieces of which the placer may have parts. */
  readonly similar: Set<number>;
  readonly end: (result: Obstacle | Error | null) => void;
  isOver: boolean;
}

/** Moves one image from its sources to the placer, until it is cancelled. swarm.ts makes the decisions. */
export class Fetch {
  readonly image: ImageRef;
  readonly #stored: StoredImage;
  readonly #context: FetchContext;
  readonly #bytesFrom = new Map<string, number>();
  readonly #pauses = new Waiters();
  readonly #prospects = new Prospects();
  #status: Pick<Progress, 'state' | 'reason' | 'since'> = { state: 'wanted', reason: null, since: Date.now() };
  #round: Round | null = null;
  #elsewhere: Uint8Array | null = null;
  #hasIndex = false;
  #isCancelled = false;
  #missingBytes: number;
  #reusedBytes = 0;
  #rate = { sinceMs: performance.now(), bytes: 0, value: 0 };

  constructor(stored: StoredImage, context: FetchContext) {
    this.image = { path: stored.path, id: stored.id };
    this.#stored = stored;
    this.#context = context;
    this.#missingBytes = stored.bytes;
    void this.#run();
  }

  cancel(): void {
    this.#isCancelled = true;
    this.#round?.end(null);
  }

  /** Null: not even the index. */
  holdings(): ((piece: number) => boolean) | null {
    const swarm = this.#round?.swarm;
    return this.#hasIndex
      ? (piece) => swarm !== undefined && piece < swarm.pieces && !hasBit(swarm.missing, piece)
      : null;
  }

  /** True: all pieces. */
  pieces(): Buffer | true {
    return this.#round?.swarm.left === 0 ? true : bitsWhere(this.pieceCount, this.holdings() ?? (() => false));
  }

  get pieceCount(): number {
    return this.#round?.swarm.pieces ?? 0;
  }

  setElsewhere(pieces: Uint8Array): void {
    this.#elsewhere = pieces;
    if (this.#round !== null) this.#step(this.#round, { kind: 'elsewhere', pieces });
  }

  onUploader(): void {
    this.#pauses.check();
    this.tick();
  }

  /** Call this about once a second. */
  tick(): void {
    const nowMs = performance.now();
    const { sinceMs, bytes } = this.#rate;
    if (nowMs - sinceMs > 1_500)
      this.#rate = { sinceMs: nowMs, bytes: 0, value: Math.round((1000 * bytes) / (nowMs - sinceMs)) };
    const round = this.#round;
    if (round === null || round.isOver) return;
    if (isStalled(round.swarm, nowMs))
      this.#set('waits: source', `no reachable host has ${round.swarm.left} of its pieces`);
    else this.#set('fetching');
    this.#step(round, { kind: 'tick', peers: this.#context.sources(this.image), uploaders: this.#uploaders() });
  }

  progress(): Progress {
    const percent = Math.floor(100 * (1 - this.#missingBytes / Math.max(1, this.#stored.bytes)));
    return { ...this.#status, percent, rate: this.#rate.value };
  }

  view(): TransferView {
    const swarm = this.#round?.swarm;
    const names = new Set([...this.#bytesFrom.keys(), ...(swarm?.sources.keys() ?? [])]);
    const sources = [...names].map((name) => ({
      name: this.#context.peers.hostOf(name),
      bytes: this.#bytesFrom.get(name) ?? 0,
      requests: swarm?.sources.get(name)?.requests ?? 0,
    }));
    return { path: this.image.path, ...this.progress(), pieces: this.pieceCount, missing: swarm?.left ?? 0, sources };
  }

  #set(state: ImageState, reason: string | null = null): void {
    const isNew = state !== this.#status.state;
    if (isNew && state === 'waits: disk') this.#context.counts.disk_waits += 1;
    this.#status = { state, reason, since: isNew ? Date.now() : this.#status.since };
  }

  #uploaders(): readonly string[] {
    return [...this.#context.uploaders(this.image).keys()].filter((name) => this.#context.peers.isTrusted(name));
  }

  async #run(): Promise<void> {
    for (let failures = 0; !this.#isCancelled;) {
      try {
        const obstacle = await this.#attempt();
        if (obstacle?.kind === 'disk') this.#set('waits: disk', obstacle.reason);
        else await this.#context.onEnd();
        await sleep(obstacle?.kind === 'disk' ? retryMs.disk : retryMs.failure);
      } catch (error) {
        this.#set('wanted', `storing the image has failed: ${(error as Error).message}`);
        await this.#context.onFailure();
        await sleep(Math.min(60, ++failures) * retryMs.failure);
      }
    }
  }

  async #attempt(): Promise<Obstacle | null> {
    const { placer } = this.#context;
    const begun = await placer.call('begin', this.image);
    this.#hasIndex = begun.kind !== 'no-index';
    if (this.#isCancelled) return null;
    if (begun.kind === 'no-index') {
      const obstacle = await this.#fetchIndex(begun.bases ?? []);
      // Waiting peers get the index before the placer is busy with it.
      await setImmediate();
      return obstacle ?? (this.#isCancelled ? null : this.#attempt());
    }
    if (begun.kind !== 'needs') return begun;
    const result = await this.#fetchPieces(begun);
    if (result instanceof Error) throw result;
    if (result !== null || this.#isCancelled) return result;
    this.#set('placing');
    const finished = await placer.call('finish', this.image);
    return finished.kind === 'done' ? null : finished;
  }

  /** Asks random peers, so that the index spreads like a rumour and the first node does not send it to all. */
  async #fetchIndex(known: readonly string[]): Promise<Obstacle | null> {
    let bases = known;
    const { peers, placer } = this.#context;
    const limits = { ...pieceLimits, maxBytes: this.#stored.indexBytes + maxNetworkBytes };
    if (this.#context.expectsUploader(this.image)) await this.#awaitUploader([], uploaderMs);
    for (const startMs = performance.now(); !this.#isCancelled;) {
      const uploaders = this.#uploaders();
      for (const name of [...uploaders, ...sample(env(), this.#context.sources(this.image), 3)]) {
        const index = await this.#ask(name, async (source) => {
          const { data, base } = await source.call('index', { ...this.image, bases }, limits);
          return { data: Buffer.from(data), ...(base !== undefined && bases.includes(base) && { base }) };
        });
        if (index === null) continue;
        const verdict = await placer.call('storeIndex', { ...this.image, ...index });
        if ('reason' in verdict) return verdict;
        this.#hasIndex = verdict.kind === 'done';
        this.#context.onPieces();
        if (this.#hasIndex) return null;
        // The fault may be in the base, so only a whole index can convict the source.
        if (index.base !== undefined) bases = [];
        else peers.blame(name, `sent a wrong index for ${this.image.path}`, blameMs.wrong);
      }
      const waitedMs = performance.now() - startMs;
      if (waitedMs > stalledMs) this.#set('waits: source', 'no reachable host has its index');
      await this.#awaitUploader(uploaders, Math.min(15_000, 25 + waitedMs / 8));
    }
    return null;
  }

  #awaitUploader(known: readonly string[], maxMs: number): Promise<void> {
    return this.#pauses.until(() => this.#uploaders().some((name) => !known.includes(name)), maxMs);
  }

  /** Null: the source has failed. */
  async #ask<T>(name: string, ask: (source: Caller<SourceProtocol>) => Promise<T>): Promise<T | null> {
    const { peers, uploaders } = this.#context;
    const isPeer = peers.all.some(({ addr }) => addr === name);
    try {
      const source: Caller<SourceProtocol> | undefined = isPeer
        ? peers.at(name, 'data')
        : uploaders(this.image).get(name);
      return source === undefined ? null : await ask(source);
    } catch (error) {
      if (isPeer && error instanceof Misbehaviour) peers.blame(name, error.message, blameMs.slow);
      return null;
    }
  }

  #fetchPieces({ pieces, missing, missingBytes, reusedBytes, similar }: Needs): Promise<Obstacle | Error | null> {
    this.#context.counts.bytes_reused += Math.max(0, reusedBytes - this.#reusedBytes);
    this.#reusedBytes = reusedBytes;
    this.#missingBytes = missingBytes;
    const only = new Map(missing);
    return new Promise((resolve) => {
      const end: Round['end'] = (result) => {
        round.isOver = true;
        resolve(result);
      };
      const round: Round = {
        swarm: startSwarm(pieces, new Set(only.keys()), env()),
        only,
        similar: new Set(similar),
        end,
        isOver: false,
      };
      this.#round = round;
      if (this.#elsewhere !== null) this.setElsewhere(this.#elsewhere);
      this.#context.onPieces();
      this.tick();
    });
  }

  #step(round: Round, event: SwarmEvent): void {
    if (round.isOver) return;
    for (const effect of stepSwarm(round.swarm, event, env())) {
      this.#perform(round, effect).then((result) => this.#step(round, result), round.end);
    }
    if (event.kind === 'received') this.#context.onPieces();
    if (round.swarm.left === 0) round.end(null);
  }

  async #perform(round: Round, effect: SwarmEffect): Promise<SwarmEvent> {
    const { source: name } = effect;
    if (effect.kind === 'ask') {
      const pieces = await this.#ask(name, async (source) => {
        const offer = await source.call('offer', { ...this.image, data: effect.wanted });
        return offer.pieces.filter((piece) => isCount(piece, round.swarm.pieces - 1));
      });
      return pieces === null
        ? { kind: 'failed', source: name, piece: null }
        : { kind: 'offered', source: name, pieces };
    }
    const verdict = await this.#fetchPiece(round, name, effect.piece);
    if (verdict !== null && 'reason' in verdict) round.end(verdict);
    return { kind: verdict?.kind === 'done' ? 'received' : 'failed', source: name, piece: effect.piece };
  }

  async #askForPiece(name: string, request: PieceRequest): ReturnType<Exchange['ask']> {
    return this.#ask(name, async (source) => {
      const { data, deflated } = await source.call('piece', request, pieceLimits);
      this.#context.counts.bytes_received += data.length;
      return deflated === true ? inflateSync(data, { maxOutputLength: maxNetworkBytes }) : data;
    });
  }

  async #fetchPiece(round: Round, name: string, piece: number): Promise<Verdict | null> {
    const { placer, peers, counts } = this.#context;
    const request = { ...this.image, piece, only: round.only.get(piece) ?? null };
    const write = async (data: Buffer, reusedBytes: number): Promise<Verdict> => {
      const verdict = await placer.call('write', { ...request, data });
      if (verdict.kind === 'done' && hasBit(round.swarm.missing, piece)) {
        this.#missingBytes = Math.max(0, this.#missingBytes - data.length);
        this.#rate.bytes += data.length - reusedBytes;
        this.#bytesFrom.set(name, (this.#bytesFrom.get(name) ?? 0) + data.length - reusedBytes);
        counts.bytes_reused += reusedBytes;
      }
      giveBack(data);
      return verdict;
    };
    if (round.similar.has(piece) && this.#prospects.isWorthTrying()) {
      const assembled = await assemble({
        ask: (found) => this.#askForPiece(name, { ...request, found }),
        find: (data) => placer.call('find', { ...this.image, data }),
      });
      if (assembled === null || round.isOver) return null;
      this.#prospects.note(assembled);
      const verdict = assembled.data && (await write(assembled.data, assembled.reusedBytes));
      if (verdict !== null && verdict.kind !== 'wrong') return verdict;
      // The fault may be in a file of this node, so only a whole piece can convict the source.
      round.similar.delete(piece);
    }
    const reply = await this.#askForPiece(name, request);
    if (reply === null || round.isOver) return null;
    const verdict = await write(reply, 0);
    if (verdict.kind === 'wrong') {
      counts.chunks_refused += 1;
      peers.blame(name, `sent wrong bytes for ${this.image.path}`, blameMs.wrong);
    }
    return verdict;
  }
}

// The holder's end of transfers.
import { randomUUID } from 'node:crypto';
import type { Readable } from 'node:stream';
import { errorText } from '../../../base/error-text.ts';
import { isObject } from '../../../base/json.ts';
import { type HttpReply, json, problem, type Route } from '../../../http/route.ts';
import { type Keeper, KeeperError } from '../pool/api.ts';
import { ChunkReader, type Pace } from './chunks.ts';
import {
  type Channel,
  type ChunkRequest,
  type Contents,
  chunkBytes,
  encryptedRoute,
  type Offer,
  type OfferAnswer,
  paths,
  requestMs,
} from './wire.ts';

export interface Delivery extends Contents {
  /** The streams of the parts without `parents`, by volume. */
  readonly archives: ReadonlyMap<string, Readable>;
  /** A stopped program waits for it, so the rate limit does not apply. */
  readonly isUrgent: boolean;
  readonly signal: AbortSignal;
  readonly onBytes: (count: number) => void;
}

interface Open {
  readonly delivery: Delivery;
  reading?: { readonly key: string; readonly reader: ChunkReader };
}

export class Outbox {
  readonly #keeper: Pick<Keeper, 'send'>;
  readonly #channel: Channel;
  readonly #pace: Pace;
  readonly #open = new Map<string, Open>();

  readonly routes: readonly Route[] = [
    this.#route(paths.contents, 'the snapshots of a copy that this host has offered', async ({ delivery }) =>
      json({ atMs: delivery.atMs, parts: delivery.parts } satisfies Contents),
    ),
    this.#route(paths.chunk, 'a part of a copy that this host has offered', (open, body) => this.#chunk(open, body)),
  ];

  constructor(keeper: Pick<Keeper, 'send'>, channel: Channel, pace: Pace) {
    this.#keeper = keeper;
    this.#channel = channel;
    this.#pace = pace;
  }

  /** Resolves when the other host has stored all parts. */
  async deliver(addr: string, delivery: Delivery): Promise<void> {
    const offer: Offer = { ticket: randomUUID(), volumes: delivery.parts.map(({ volume }) => volume) };
    const open: Open = { delivery };
    this.#open.set(offer.ticket, open);
    try {
      for (;;) {
        delivery.signal.throwIfAborted();
        const { state } = (await this.#channel.postOnce(addr, paths.offer, offer, requestMs, 4096)) as OfferAnswer;
        if (state === 'done') return;
      }
    } finally {
      this.#open.delete(offer.ticket);
      open.reading?.reader.close();
    }
  }

  #route(path: string, summary: string, handle: (open: Open, body: ChunkRequest) => Promise<HttpReply>): Route {
    return encryptedRoute(path, summary, ({ body }) => {
      const open = isObject(body) ? this.#open.get(String(body.ticket)) : undefined;
      if (open === undefined || open.delivery.signal.aborted) return problem(410, 'the offer has ended');
      return handle(open, body as ChunkRequest).catch((error) =>
        problem(error instanceof KeeperError && error.code === 'missing' ? 404 : 409, errorText(error)),
      );
    });
  }

  async #chunk(open: Open, request: ChunkRequest): Promise<HttpReply> {
    const { ticket, volume, parent, offset } = request;
    const key = `${volume} ${parent}`;
    if (open.reading?.key !== key || open.reading.reader.offset !== offset) {
      const reader = new ChunkReader(await this.#stream(open, request), offset);
      open.reading?.reader.close();
      open.reading = { key, reader };
      if (!this.#open.has(ticket)) reader.close();
    }
    const { reader } = open.reading;
    const text = await reader.next(open.delivery.isUrgent ? chunkBytes : await this.#pace.admit());
    open.delivery.onBytes(text.length - 1);
    return { status: 200, text, contentType: 'application/octet-stream' };
  }

  async #stream({ delivery }: Open, { volume, parent, offset }: ChunkRequest): Promise<Readable> {
    const part = delivery.parts.find((each) => each.volume === volume);
    if (part === undefined) throw new Error(`the offer does not include ${volume}`);
    const archive = delivery.archives.get(volume);
    if (archive === undefined)
      return this.#keeper.send(volume, { snapshot: part.meta.id, offset, ...(parent && { parent }) });
    if (offset > 0 || archive.readableDidRead) throw new Error('a tar stream cannot continue after an interruption');
    return archive;
  }
}

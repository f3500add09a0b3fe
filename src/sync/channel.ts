import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import pLimit from 'p-limit';
import { errorText } from '../base/error-text.ts';
import { freeNow } from '../base/free-now.ts';
import { type Json, objectOf, parseJson } from '../base/json.ts';
import { type Parsed, parse, type Schema } from '../base/schema.ts';
import { takeBuffer } from './buffers.ts';

/**
 * Requests and replies in both directions over one stream. A frame has four 32-bit numbers (kind, request number, length
 * of the JSON, length of the body), the JSON and the body. The field `data` of a message travels as the body.
 */

/** Maps the names of methods to their request and reply. */
export type Protocol = Readonly<Record<string, readonly [request: object, reply: object]>>;

/** Maps the names of methods to the schemas of their request and reply. */
export type Messages = Readonly<Record<string, readonly [request: Schema<object>, reply: Schema<object>]>>;

export type ProtocolOf<M extends Messages> = { [K in keyof M]: [Parsed<M[K][0]>, Parsed<M[K][1]>] };

/** `sent` resolves when the reply has left this process. Errors become the caller's RemoteError. */
export type Handlers<P extends Protocol> = {
  readonly [M in keyof P]: (request: P[M][0], sent: Promise<void>) => P[M][1] | Promise<P[M][1]>;
};

export interface CallLimits {
  readonly maxBytes?: number;
  /** The channel closes if the reply takes longer. */
  readonly timeoutMs?: number;
}

export interface Caller<P extends Protocol> {
  call<M extends keyof P & string>(method: M, request: P[M][0], limits?: CallLimits): Promise<P[M][1]>;
}

export interface ChannelOptions {
  /**
   * The methods of both directions. An invalid request gets an error, and an invalid reply rejects its call. A channel
   * between threads needs none.
   */
  readonly messages?: Messages;
  /** Limit for a request, and the default limit for a reply. */
  readonly maxBytes: number;
  /** The channel closes if a request waits this long while almost nothing arrives. */
  readonly stallMs?: number;
  /** The channel closes after this time without requests in either direction. */
  readonly idleMs?: number;
  /** Resolves when this many bytes of a body may be sent. */
  readonly pace?: ((bytes: number) => Promise<void>) | undefined;
}

/** The other side has answered with an error. The channel remains usable. */
export class RemoteError extends Error {}
/** The other side is connected, but too slow or does not follow the protocol. */
export class Misbehaviour extends Error {}

const [requestKind, replyKind, errorKind] = [1, 2, 3];
const headBytes = 16;
const maxOpenRequests = 256;
const minBytesPerStall = 4_096;
const pacedBytes = 16 * 1024;
const largeBytes = 16 * 1024;
const empty = Buffer.alloc(0);

interface Waiting {
  readonly method: string;
  readonly resolve: (reply: object) => void;
  readonly reject: (error: Error) => void;
  readonly maxBytes: number;
  readonly sinceMs: number;
  readonly timeoutMs: number;
}

export class Channel<Theirs extends Protocol, Ours extends Protocol = Record<never, never>> implements Caller<Theirs> {
  /** Resolves with the reason. */
  readonly closed: Promise<Error>;
  readonly #stream: Duplex;
  readonly #handlers: Handlers<Ours>;
  readonly #options: ChannelOptions;
  readonly #waiting = new Map<number, Waiting>();
  readonly #head = Buffer.alloc(headBytes);
  /** Runs only while a time limit applies, because the channel between agent and mover is always open. */
  #timer: NodeJS.Timeout | undefined;
  #onClosed: (reason: Error) => void = () => {};
  #reason: Error | null = null;
  #filling: Buffer = this.#head;
  #filled = 0;
  #sequence = 0;
  #answering = 0;
  #usedMs = performance.now();
  #flow = { sinceMs: performance.now(), bytes: 0 };
  readonly #inTurn = pLimit(1);

  constructor(stream: Duplex, handlers: Handlers<Ours>, options: ChannelOptions) {
    this.#stream = stream;
    this.#handlers = handlers;
    this.#options = options;
    this.closed = new Promise((resolve) => {
      this.#onClosed = resolve;
    });
    if (options.idleMs !== undefined) this.#watchTimes();
    stream.on('data', (bytes: Buffer) => {
      try {
        this.#read(bytes);
        // A socket allocates a buffer for each read.
        if (bytes.length >= largeBytes && bytes.length === bytes.buffer.byteLength && stream instanceof Socket)
          freeNow([bytes.buffer]);
      } catch (error) {
        this.close(new Misbehaviour(`invalid message: ${(error as Error).message}`));
      }
    });
    stream.on('error', (error) => this.close(error));
    for (const event of ['end', 'close']) stream.on(event, () => this.close());
  }

  get isOpen(): boolean {
    return this.#reason === null;
  }

  call<M extends keyof Theirs & string>(
    method: M,
    request: Theirs[M][0],
    limits: CallLimits = {},
  ): Promise<Theirs[M][1]> {
    if (this.#reason !== null) return Promise.reject(this.#reason);
    const { maxBytes = this.#options.maxBytes, timeoutMs = Number.POSITIVE_INFINITY } = limits;
    this.#watchTimes();
    this.#sequence = (this.#sequence + 1) >>> 0;
    return new Promise((resolve, reject) => {
      this.#waiting.set(this.#sequence, { method, resolve, reject, maxBytes, timeoutMs, sinceMs: performance.now() });
      void this.#send(requestKind, this.#sequence, { ...request, method });
    });
  }

  close(reason: Error = new Error('the connection was closed')): void {
    if (this.#reason !== null) return;
    this.#reason = reason;
    clearInterval(this.#timer);
    this.#stream.destroy();
    for (const { reject } of this.#waiting.values()) reject(reason);
    this.#waiting.clear();
    this.#onClosed(reason);
  }

  #watchTimes(): void {
    this.#timer ??= setInterval(() => this.#checkTimes(), 1_000).unref();
  }

  #checkTimes(): void {
    const nowMs = performance.now();
    const { stallMs = Number.POSITIVE_INFINITY, idleMs = Number.POSITIVE_INFINITY } = this.#options;
    if (this.#flow.bytes >= minBytesPerStall) this.#flow = { sinceMs: nowMs, bytes: 0 };
    for (const { sinceMs, timeoutMs } of this.#waiting.values()) {
      if (nowMs - sinceMs > timeoutMs || nowMs - Math.max(sinceMs, this.#flow.sinceMs) > stallMs) {
        this.close(new Misbehaviour(`no complete answer within ${Math.floor((nowMs - sinceMs) / 1000)} s`));
      }
    }
    if (this.#waiting.size + this.#answering > 0) this.#usedMs = nowMs;
    else if (nowMs - this.#usedMs > idleMs) this.close();
    if (this.#waiting.size > 0 || this.#options.idleMs !== undefined) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  #read(bytes: Buffer): void {
    this.#flow.bytes += bytes.length;
    for (let at = 0; at < bytes.length && this.isOpen;) {
      const copied = bytes.copy(this.#filling, this.#filled, at);
      at += copied;
      this.#filled += copied;
      if (this.#filled < this.#filling.length) return;
      this.#filled = 0;
      const kind = this.#head.readUInt32BE(0);
      const sequence = this.#head.readUInt32BE(4);
      const jsonBytes = this.#head.readUInt32BE(8);
      const bodyBytes = this.#head.readUInt32BE(12);
      if (this.#filling === this.#head) {
        const max = kind === requestKind ? this.#options.maxBytes : (this.#waiting.get(sequence)?.maxBytes ?? 0);
        if (jsonBytes === 0 || jsonBytes + bodyBytes > max) throw new Error('it is unexpected or too long');
        this.#filling = takeBuffer(jsonBytes + bodyBytes);
      } else {
        const frame = this.#filling;
        this.#filling = this.#head;
        this.#receive(kind, sequence, parseJson(frame.toString('utf8', 0, jsonBytes)), frame.subarray(jsonBytes));
      }
    }
  }

  #receive(kind: number, sequence: number, json: Json, body: Buffer): void {
    this.#usedMs = performance.now();
    const message: Record<string, unknown> = { ...objectOf(json) };
    if ('data' in message) message.data = body;
    if (kind === requestKind) {
      if (this.#answering >= maxOpenRequests) throw new Error('too many requests');
      this.#answer(sequence, message);
      return;
    }
    const waiting = this.#waiting.get(sequence);
    if (kind === replyKind && waiting !== undefined) this.#resolve(waiting, message);
    else waiting?.reject(new RemoteError(String(message.error).slice(0, 2_000)));
    this.#waiting.delete(sequence);
  }

  #resolve(waiting: Waiting, reply: object): void {
    try {
      waiting.resolve(this.#parsed(waiting.method, 1, reply));
    } catch (error) {
      waiting.reject(new Misbehaviour(`invalid message: ${errorText(error)}`));
    }
  }

  #parsed(method: string, part: 0 | 1, message: object): object {
    const { messages } = this.#options;
    if (messages === undefined) return message;
    const schema = messages[method]?.[part];
    if (schema === undefined) throw new Error(`stellwerk: no schema for the method ${method}`);
    return parse(schema, message);
  }

  #answer(sequence: number, { method, ...request }: Record<string, unknown>): void {
    this.#answering += 1;
    const sent: Promise<void> = Promise.resolve()
      .then(() => {
        if (typeof method !== 'string' || !Object.hasOwn(this.#handlers, method)) throw new Error('unknown request');
        return this.#handlers[method as keyof Ours](this.#parsed(method, 0, request), sent);
      })
      .then((reply) => this.#send(replyKind, sequence, reply))
      .catch((error: Error) => this.#send(errorKind, sequence, { error: error.message }))
      .then(() => {
        this.#answering -= 1;
      });
  }

  #send(kind: number, sequence: number, message: object): Promise<void> {
    const body = 'data' in message && Buffer.isBuffer(message.data) ? message.data : empty;
    const json = JSON.stringify(body === empty ? message : { ...message, data: true });
    const head = Buffer.allocUnsafe(headBytes + Buffer.byteLength(json));
    head.writeUInt32BE(kind, 0);
    head.writeUInt32BE(sequence, 4);
    head.writeUInt32BE(head.write(json, headBytes), 8);
    head.writeUInt32BE(body.length, 12);
    const { pace } = this.#options;
    if (pace === undefined) {
      if (body.length < largeBytes) return this.#write(body.length === 0 ? head : Buffer.concat([head, body]));
      void this.#write(head);
      return this.#write(body);
    }
    return this.#inTurn(async () => {
      await this.#write(head);
      for (let at = 0; at < body.length && this.isOpen; at += pacedBytes) {
        const part = body.subarray(at, at + pacedBytes);
        await pace(part.length);
        await this.#write(part);
      }
    });
  }

  #write(bytes: Buffer): Promise<void> {
    return new Promise((resolve) => (this.isOpen ? this.#stream.write(bytes, () => resolve()) : resolve()));
  }
}

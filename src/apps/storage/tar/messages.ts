// The messages of the WebSocket that carries a tar stream, and its flow control. Agents only pass them on.
//
// Export: the host sends `data` and `end`, then `done`. Import: the host sends `ready`, the client sends `data` and `end`,
// and the host answers `done`. The receiver confirms with `taken`. After `done` or `failed`, the client closes the socket.
// Import with `from`: the hosts exchange the data, and the client gets only `copied` and then `done`.
import { PassThrough, type Readable } from 'node:stream';
import * as v from 'valibot';
import { tryParseJson } from '../../../base/json.ts';
import { type Parsed, tryParse } from '../../../base/schema.ts';

/** The socket is at /v1/volume-tar/APP/VOLUME, with a `TarQuery`. */
export const tarPath = '/v1/volume-tar/';

export const tarQuerySchema = v.object({
  direction: v.picklist(['export', 'import']),
  host: v.string(),
  /** Default: a new one, or the folder of a stopped volume that can have none. */
  snapshot: v.exactOptional(v.string()),
  /** A file or folder in the volume. */
  path: v.exactOptional(v.string()),
  /** For an export: the id of files that an instance of the app has left, in place of the volume. */
  discarded: v.exactOptional(v.string()),
  /** For an import: the app whose volume of the same name supplies the files from a new snapshot, and its host. */
  from: v.exactOptional(v.string()),
  fromHost: v.exactOptional(v.string()),
});

/** The first message to another agent. */
export const tarRequestSchema = v.object({
  ...tarQuerySchema.entries,
  /** APP/VOLUME */
  volume: v.string(),
  /** Reading the folder itself would keep its process from starting. */
  needsSnapshot: v.exactOptional(v.literal(true)),
  /** Makes an import repeatable. */
  label: v.exactOptional(v.string()),
});

/** What was exported, or the snapshot that the import has made. */
const result = v.object({ snapshot: v.nullable(v.string()), atMs: v.number() });

/** The frequent ones come first. */
export const tarMessageSchema = v.union([
  /** base64 */
  v.object({ data: v.string() }),
  v.object({ taken: v.number() }),
  v.object({ ready: v.literal(true) }),
  v.object({ end: v.literal(true) }),
  /** Bytes so far. */
  v.object({ copied: v.number() }),
  v.object({ done: result }),
  v.object({ failed: v.string() }),
]);

export type TarQuery = Parsed<typeof tarQuerySchema>;
export type TarRequest = Parsed<typeof tarRequestSchema>;
export type TarResult = Parsed<typeof result>;
export type TarMessage = Parsed<typeof tarMessageSchema>;

const notUnderstood = 'a message is not understood';

export function parseTarMessage(text: string): TarMessage {
  const message = tryParse(tarMessageSchema, tryParseJson(text));
  if (message === undefined) throw new Error(notUnderstood);
  return message;
}

/** In base64, it stays below the backlog at which an agent drops a socket. */
const windowBytes = 512 * 1024;
/** An agent accepts messages of 16 KiB from the agent that has connected to it. */
export const blockBytes = { import: 12_000, export: 64 * 1024 } as const;

/** One end of the socket. It sends a stream or receives one. */
export class TarFlow {
  readonly #post: (message: TarMessage) => void;
  readonly #input = new PassThrough();
  #unconfirmed = 0;
  #taken = 0;
  #wake = (): void => {};
  #isStopped = false;

  constructor(post: (message: TarMessage) => void) {
    this.#post = post;
  }

  /** It is destroyed unless the other end completes it. */
  get input(): Readable {
    return this.#input;
  }

  async send(source: AsyncIterable<Buffer>, maxBytes: number): Promise<void> {
    for await (const chunk of source) {
      for (let start = 0; start < chunk.length; start += maxBytes) {
        while (this.#unconfirmed >= windowBytes && !this.#isStopped)
          await new Promise<void>((resolve) => {
            this.#wake = resolve;
          });
        if (this.#isStopped) throw new Error('the transfer was interrupted');
        const block = chunk.subarray(start, start + maxBytes);
        this.#unconfirmed += block.length;
        this.#post({ data: block.toString('base64') });
      }
    }
    this.#post({ end: true });
  }

  /** Throws if the other end breaks the protocol. */
  receive(message: TarMessage): void {
    if (this.#isStopped) return;
    if ('taken' in message && typeof message.taken === 'number') {
      this.#unconfirmed -= message.taken;
      this.#wake();
    } else if ('end' in message) this.#input.end();
    else if ('data' in message && typeof message.data === 'string' && !this.#input.writableEnded) {
      if (this.#input.writableLength > 2 * windowBytes) throw new Error('too much data was sent without waiting');
      const block = Buffer.from(message.data, 'base64');
      this.#input.write(block, () => this.#confirm(block.length));
    } else throw new Error(notUnderstood);
  }

  #confirm(bytes: number): void {
    this.#taken += bytes;
    if (this.#taken < windowBytes / 4 || this.#isStopped) return;
    this.#post({ taken: this.#taken });
    this.#taken = 0;
  }

  stop(): void {
    this.#isStopped = true;
    this.#input.destroy();
    this.#wake();
  }
}

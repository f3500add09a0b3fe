// The messages of the WebSocket that carries a tar stream, and its flow control. Agents only pass them on.
//
// Export: the host sends `data` and `end`, then `done`. Import: the host sends `ready`, the client sends `data` and `end`,
// and the host answers `done`. The receiver confirms with `taken`. After `done` or `failed`, the client closes the socket.
// Import with `from`: the hosts exchange the data, and the client gets only `copied` and then `done`.
import { PassThrough, type Readable } from 'node:stream';

/** The socket is at /v1/volume-tar/APP/VOLUME, with a `TarQuery`. */
export const tarPath = '/v1/volume-tar/';

export interface TarQuery {
  readonly direction: 'export' | 'import';
  readonly host: string;
  /** Default: a new one, or the folder of a stopped volume that can have none. */
  readonly snapshot?: string;
  /** A file or folder in the volume. */
  readonly path?: string;
  /** For an export: the id of files that an instance of the app has left, in place of the volume. */
  readonly discarded?: string;
  /** For an import: the app whose volume of the same name supplies the files from a new snapshot, and its host. */
  readonly from?: string;
  readonly fromHost?: string;
}

/** What was exported, or the snapshot that the import has made. */
export interface TarResult {
  readonly snapshot: string | null;
  readonly atMs: number;
}

export type TarMessage =
  | { readonly ready: true }
  /** base64 */
  | { readonly data: string }
  | { readonly taken: number }
  | { readonly end: true }
  /** Bytes so far. */
  | { readonly copied: number }
  | { readonly done: TarResult }
  | { readonly failed: string };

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
    } else throw new Error('a message is not understood');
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

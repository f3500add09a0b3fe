import { finished, type Readable } from 'node:stream';
import { within } from '../../../base/clock.ts';
import { hostClock, type ReplicationClock } from './clock.ts';
import { answerMs, chunkBytes } from './wire.ts';

/** Cuts a stream into chunks. It reads one chunk ahead, so that the source works while the last one travels. */
export class ChunkReader {
  readonly #stream: Readable;
  readonly #clock: ReplicationClock;
  #pieces: Buffer[] = [];
  #bytes = 0;
  #end: { readonly error: Error | null } | null = null;
  #wake = (): void => {};
  /** Of the next chunk. */
  offset: number;

  constructor(stream: Readable, offset: number, clock = hostClock) {
    this.#clock = clock;
    this.#stream = stream;
    this.offset = offset;
    stream.on('data', (piece: Buffer) => {
      this.#pieces.push(piece);
      this.#bytes += piece.length;
      if (this.#bytes < chunkBytes) return;
      stream.pause();
      this.#wake();
    });
    finished(stream, (error) => {
      this.#end = { error: error ?? null };
      this.#wake();
    });
  }

  /** The answer to a `ChunkRequest`. It has no data if the source is slow. */
  async next(max: number): Promise<Buffer> {
    if (this.#bytes < max && this.#end === null) {
      const woken = new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      await within(this.#clock, answerMs, woken);
    }
    if (this.#end?.error) throw this.#end.error;
    const all = Buffer.concat([Buffer.alloc(1), ...this.#pieces]);
    const [chunk, rest] = [all.subarray(0, max + 1), all.subarray(max + 1)];
    [this.#pieces, this.#bytes] = [[rest], rest.length];
    this.offset += chunk.length - 1;
    chunk[0] = Number(this.#end !== null && rest.length === 0);
    if (this.#bytes < chunkBytes) this.#stream.resume();
    return chunk;
  }

  close(): void {
    this.#stream.destroy();
  }
}

import { finished, type Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { answerMs, chunkBytes } from './wire.ts';

/** Cuts a stream into chunks. It reads one chunk ahead, so that the source works while the last one travels. */
export class ChunkReader {
  readonly #stream: Readable;
  #pieces: Buffer[] = [];
  #bytes = 0;
  #end: { readonly error: Error | null } | null = null;
  #wake = (): void => {};
  /** Of the next chunk. */
  offset: number;

  constructor(stream: Readable, offset: number) {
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
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, answerMs);
        this.#wake = () => {
          clearTimeout(timer);
          resolve();
        };
      });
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

/** Shares one rate among all transfers of a host. */
export class Pace {
  readonly #rate: () => number | null;
  #freeAtMs = 0;

  /** `rate` is in bytes per second. Null: no limit. */
  constructor(rate: () => number | null) {
    this.#rate = rate;
  }

  /** Waits for the turn of a chunk, and returns its size. 0: its turn has not come within the time for an answer. */
  async admit(): Promise<number> {
    const rate = this.#rate();
    if (rate === null) return chunkBytes;
    const nowMs = performance.now();
    const waitMs = Math.max(0, this.#freeAtMs - nowMs);
    const bytes = waitMs > answerMs ? 0 : Math.min(chunkBytes, Math.ceil(rate / 10));
    this.#freeAtMs = nowMs + waitMs + (1_000 * bytes) / rate;
    await sleep(Math.min(waitMs, answerMs));
    return bytes;
  }
}

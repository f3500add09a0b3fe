import { constants, createBrotliCompress, createBrotliDecompress } from 'node:zlib';

// The compression of a segment: one Brotli stream, so that what a round has in common with those before it costs little.

/**
 * Of 79 KB that are new in a round of 100 nodes: 5.0 KB in 0.6 ms of processor time. gzip at its default leaves 7.1 KB in
 * 0.9 ms, quality 5 here 4.5 KB in 1.1 ms.
 */
const quality = 4;
/** A window of 4 MiB: the rounds of the last minutes. */
const windowBits = 22;

export interface SegmentCompressor {
  /** The bytes that a reader needs to read all up to here. Rejects once the stream has failed. */
  add(bytes: Uint8Array): Promise<Buffer>;
  close(): void;
}

export function segmentCompressor(): SegmentCompressor {
  const stream = createBrotliCompress({
    params: { [constants.BROTLI_PARAM_QUALITY]: quality, [constants.BROTLI_PARAM_LGWIN]: windowBits },
  });
  let chunks: Buffer[] = [];
  stream.on('data', (chunk: Buffer) => chunks.push(chunk));
  return {
    add: (bytes) =>
      new Promise((resolve, reject) => {
        stream.once('error', reject);
        stream.write(bytes);
        stream.flush(constants.BROTLI_OPERATION_FLUSH, () => {
          // What is pushed before the flush has ended is told in this turn or the next.
          setImmediate(() => {
            stream.off('error', reject);
            const whole = Buffer.concat(chunks);
            chunks = [];
            resolve(whole);
          });
        });
      }),
    close: () => stream.destroy(),
  };
}

export interface SegmentDecompressor {
  /** The `rawBytes` bytes that were added as this chunk; rejects where the chunk holds fewer or more. */
  next(chunk: Uint8Array, rawBytes: number): Promise<Buffer>;
  close(): void;
}

export function segmentDecompressor(): SegmentDecompressor {
  const stream = createBrotliDecompress();
  let chunks: Buffer[] = [];
  let size = 0;
  let most = 0;
  let failed: ((error: Error) => void) | null = null;
  stream.on('data', (chunk: Buffer) => {
    size += chunk.length;
    if (size > most) {
      stream.destroy();
      failed?.(new Error('a round is longer than its head says'));
      return;
    }
    chunks.push(chunk);
  });
  stream.on('error', (error) => failed?.(error));
  return {
    next: (chunk, rawBytes) =>
      new Promise((resolve, reject) => {
        chunks = [];
        size = 0;
        most = rawBytes;
        failed = reject;
        stream.write(chunk, () => {
          setImmediate(() => {
            if (size < rawBytes) return reject(new Error('a round is shorter than its head says'));
            resolve(chunks.length === 1 && chunks[0] !== undefined ? chunks[0] : Buffer.concat(chunks));
          });
        });
      }),
    close: () => stream.destroy(),
  };
}

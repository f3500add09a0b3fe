import { constants, createBrotliCompress, createBrotliDecompress } from 'node:zlib';

// A segment is one Brotli stream, so data that repeats from earlier rounds takes little space.

/**
 * Compresses the 79 KB of new data in a 100-node round to 5.0 KB in 0.6 ms of CPU time. Default gzip gives 7.1 KB in
 * 0.9 ms, and quality 5 gives 4.5 KB in 1.1 ms.
 */
const quality = 4;

/**
 * The window must reach back to the previous rounds, and the encoder needs twice its size. The first round of a segment
 * is complete, so the window is at least four times as large as that, within 256 KiB and 4 MiB.
 */
function windowBitsFor(firstRoundBytes: number): number {
  return Math.min(22, Math.max(18, Math.ceil(Math.log2(4 * firstRoundBytes))));
}

export interface SegmentCompressor {
  /** Compresses and flushes, so that a reader can decode everything so far. Rejects once the stream has failed. */
  add(bytes: Uint8Array): Promise<Buffer>;
  close(): void;
}

export function segmentCompressor(): SegmentCompressor {
  let started: SegmentCompressor | undefined;
  return {
    add(bytes) {
      started ??= compressor(windowBitsFor(bytes.length));
      return started.add(bytes);
    },
    close: () => started?.close(),
  };
}

function compressor(windowBits: number): SegmentCompressor {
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
          // Data pushed before the flush ends is emitted in this or the next turn of the event loop.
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
  /** Decompresses a chunk. Rejects unless it contains exactly `rawBytes` bytes. */
  next(chunk: Uint8Array, rawBytes: number): Promise<Buffer>;
  close(): void;
}

export function segmentDecompressor(): SegmentDecompressor {
  const stream = createBrotliDecompress();
  let chunks: Buffer[] = [];
  let size = 0;
  let max = 0;
  let failed: ((error: Error) => void) | null = null;
  stream.on('data', (chunk: Buffer) => {
    size += chunk.length;
    if (size > max) {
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
        max = rawBytes;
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

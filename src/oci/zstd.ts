// Reads all frames of zstd data (RFC 8878). Early versions of Node.js 24 stop after the first frame and report no truncation,
// and later ones stop silently at a damaged frame. So this finds the ends of the frames, and gives each its own decoder.
import { pipeline } from 'node:stream';
import { createZstdDecompress } from 'node:zlib';
import { isSkippable, isZstd } from './zstd-magic.ts';

export async function* zstdContent(bytes: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const source = bytes[Symbol.asyncIterator]();
  let waiting: Buffer = Buffer.alloc(0);

  async function hasMore(): Promise<boolean> {
    while (waiting.length === 0) {
      const next = await source.next();
      if (next.done === true) return false;
      waiting = next.value;
    }
    return true;
  }

  async function* pieces(length: number): AsyncGenerator<Buffer> {
    for (let left = length; left > 0;) {
      if (!(await hasMore())) throw new Error('the zstd data is truncated');
      const piece = waiting.subarray(0, left);
      waiting = waiting.subarray(piece.length);
      left -= piece.length;
      yield piece;
    }
  }

  async function take(length: number): Promise<Buffer> {
    const all: Buffer[] = [];
    for await (const piece of pieces(length)) all.push(piece);
    return Buffer.concat(all);
  }

  async function* frame(magic: Buffer): AsyncGenerator<Buffer> {
    const descriptor = await take(1);
    yield Buffer.concat([magic, descriptor, await take(headerBytes(descriptor.readUInt8()))]);
    for (let isLast = false; !isLast;) {
      const header = await take(3);
      const fields = header.readUIntLE(0, 3);
      const repeatsOneByte = ((fields >> 1) & 3) === 1;
      isLast = (fields & 1) === 1;
      yield Buffer.concat([header, await take(repeatsOneByte ? 1 : fields >> 3)]);
    }
    const hasChecksum = (descriptor.readUInt8() & 4) !== 0;
    if (hasChecksum) yield await take(4);
  }

  try {
    while (await hasMore()) {
      const magic = await take(4);
      if (isSkippable(magic.readUInt32LE())) for await (const _ of pieces((await take(4)).readUInt32LE()));
      // An error in either stream destroys the decoder, so the reader sees it.
      else if (isZstd(magic)) yield* pipeline(frame(magic), createZstdDecompress({ chunkSize: 128 * 1024 }), () => {});
      else throw new Error('the zstd data is damaged, or other data follows it');
    }
  } finally {
    await source.return?.();
  }
}

/** What follows the descriptor: the size of the window, the id of a dictionary, and the size of the content. */
function headerBytes(descriptor: number): number {
  const isSingleSegment = (descriptor & 0x20) !== 0;
  const [idFlag, sizeFlag] = [descriptor & 3, descriptor >> 6];
  const sizeBytes = sizeFlag === 0 ? Number(isSingleSegment) : 2 ** sizeFlag;
  return Number(!isSingleSegment) + (idFlag === 3 ? 4 : idFlag) + sizeBytes;
}

// Finds the ends of the frames in a zstd stream (RFC 8878, section 3.1.1). Each frame can be decompressed alone.

const magic = 0xfd2fb528;
const repeatedByte = 1;

/** Reads the headers of one frame. It yields how many bytes it skips, and how many it needs after those. */
function* headers(): Generator<readonly [skipped: number, needed: number], void, Buffer> {
  const start = yield [0, 5];
  // Any other stream, such as one of gzip, counts as one frame.
  if (start.readUInt32LE() !== magic) yield [Number.POSITIVE_INFINITY, 0];
  const flags = start.readUInt8(4);
  const [isSingleSegment, hasChecksum] = [(flags & 32) !== 0, (flags & 4) !== 0];
  const dictionaryBytes = [0, 1, 2, 4][flags & 3] as number;
  const sizeBytes = [Number(isSingleSegment), 2, 4, 8][flags >> 6] as number;
  let skipped = Number(!isSingleSegment) + dictionaryBytes + sizeBytes;
  for (let isLast = false; !isLast;) {
    const block = (yield [skipped, 3]).readUIntLE(0, 3);
    isLast = (block & 1) === 1;
    skipped = ((block >> 1) & 3) === repeatedByte ? 1 : block >> 3;
  }
  yield [skipped + (hasChecksum ? 4 : 0), 0];
}

export class Frames {
  readonly #source: AsyncIterator<Buffer>;
  #rest: Buffer = Buffer.alloc(0);

  constructor(chunks: AsyncIterable<Buffer>) {
    this.#source = chunks[Symbol.asyncIterator]();
  }

  /** Waits for the next byte, or for the end of the stream. */
  async hasMore(): Promise<boolean> {
    while (this.#rest.length === 0) {
      const next = await this.#source.next();
      if (next.done) return false;
      this.#rest = next.value;
    }
    return true;
  }

  /** The bytes of the next frame. They end early if the stream does. */
  async *next(): AsyncGenerator<Buffer> {
    const reader = headers();
    let wanted = reader.next();
    /** Since the last header. */
    let passed = 0;
    let header: Buffer[] = [];
    while (!wanted.done && (await this.hasMore())) {
      const chunk = this.#rest;
      let at = 0;
      while (!wanted.done) {
        const [skipped, needed] = wanted.value;
        const count = Math.min(chunk.length - at, skipped + needed - passed);
        if (passed + count > skipped) header.push(chunk.subarray(at + Math.max(0, skipped - passed), at + count));
        at += count;
        passed += count;
        if (passed < skipped + needed) break;
        wanted = reader.next(Buffer.concat(header));
        [passed, header] = [0, []];
      }
      this.#rest = chunk.subarray(at);
      yield chunk.subarray(0, at);
    }
  }
}

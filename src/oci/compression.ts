import { pipeline, Readable } from 'node:stream';
import { createGunzip, createZstdDecompress } from 'node:zlib';

const gzipMagic = Buffer.from([0x1f, 0x8b]);
const zstdMagic = Buffer.from([0x28, 0xb5, 0x2f, 0xfd]);

/** Detects gzip (RFC 1952), zstd (RFC 8878) or plain data by the first bytes, because media types are often wrong. */
export async function decompressed(bytes: AsyncIterable<Buffer>): Promise<Readable> {
  const [head, whole] = await peeked(bytes, zstdMagic.length);
  const plain = Readable.from(whole, { objectMode: false });
  const isZstd = head.subarray(0, zstdMagic.length).equals(zstdMagic);
  if (!isZstd && !head.subarray(0, gzipMagic.length).equals(gzipMagic)) return plain;
  // An error in either stream destroys the decoder, so the reader sees it.
  return pipeline(plain, isZstd ? createZstdDecompress() : createGunzip(), () => {});
}

/** Returns at least the first `length` bytes if there are that many, and the stream from its start. */
export async function peeked(
  bytes: AsyncIterable<Buffer>,
  length: number,
): Promise<readonly [Buffer, AsyncIterable<Buffer>]> {
  const rest = bytes[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  for (let next = await rest.next(); next.done !== true; next = await rest.next()) {
    head = Buffer.concat([head, next.value]);
    if (head.length >= length) break;
  }
  return [head, startingWith(head, rest)];
}

async function* startingWith(head: Buffer, rest: AsyncIterator<Buffer>): AsyncGenerator<Buffer> {
  if (head.length > 0) yield head;
  for (let next = await rest.next(); next.done !== true; next = await rest.next()) yield next.value;
}

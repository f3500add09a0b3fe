import { pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { zstdContent } from './zstd.ts';
import { isZstd } from './zstd-magic.ts';

const gzipMagic = Buffer.from([0x1f, 0x8b]);

/** Detects gzip (RFC 1952), zstd (RFC 8878) or plain data by the first bytes, because media types are often wrong. */
export async function decompressed(bytes: AsyncIterable<Buffer>): Promise<Readable> {
  const [head, whole] = await peeked(bytes, 4);
  if (isZstd(head)) return Readable.from(zstdContent(whole), { objectMode: false });
  const plain = Readable.from(whole, { objectMode: false });
  if (!head.subarray(0, gzipMagic.length).equals(gzipMagic)) return plain;
  // An error in either stream destroys the decoder, so the reader sees it.
  return pipeline(plain, createGunzip({ chunkSize: 128 * 1024 }), () => {});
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

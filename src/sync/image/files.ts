import { closeSync, constants, openSync, readSync } from 'node:fs';
import { digestOf, openBeneath } from '../../native/sync.ts';
import { chunkBytes } from './index-text.ts';
import { type Chunk, sizeOf } from './layout.ts';

/** `path` is a path of an index. */
export function pathIn(root: string, path: string): Buffer {
  return Buffer.concat([Buffer.from(root), Buffer.from(path, 'latin1')]);
}

export function openFolder(path: string): number {
  return openSync(path, constants.O_RDONLY | constants.O_DIRECTORY);
}

/** Other users may own parts of an image, so no symbolic link in it is followed. */
export function openIn(root: number, path: string, flags: number = constants.O_RDONLY): number {
  return openBeneath(root, Buffer.from(`.${path}`, 'latin1'), flags);
}

export function closing<T>(fd: number, use: (fd: number) => T): T {
  try {
    return use(fd);
  } finally {
    closeSync(fd);
  }
}

/** Returns the part of the buffer that the file could fill. */
function readInto(fd: number, buffer: Buffer, offset: number): Buffer {
  let length = 0;
  for (let got = -1; got !== 0 && length < buffer.length; length += got) {
    got = readSync(fd, buffer, length, buffer.length - length, offset + length);
  }
  return buffer.subarray(0, length);
}

const scratch = Buffer.allocUnsafeSlow(chunkBytes);

/** The digest of the chunk at this offset of a file that should have `size` bytes. */
export function digestAt(fd: number, offset: number, size: number): string {
  return digestOf(readInto(fd, scratch.subarray(0, Math.min(chunkBytes, size - offset)), offset));
}

export function readChunks(root: number, chunks: readonly Chunk[]): Buffer {
  const bytes = Buffer.allocUnsafe(sizeOf(chunks));
  let at = 0;
  for (const { size, places } of chunks) {
    const [{ file, offset }] = places;
    const read = closing(openIn(root, file.path), (fd) => readInto(fd, bytes.subarray(at, at + size), offset));
    if (read.length < size) throw new Error(`${JSON.stringify(file.path)} is shorter than in the index`);
    at += size;
  }
  return bytes;
}

/** Splits the bytes into these chunks. Null: they do not match the digests. */
export function verifiedParts(chunks: readonly Chunk[], bytes: Buffer): ReadonlyMap<Chunk, Buffer> | null {
  if (bytes.length !== sizeOf(chunks)) return null;
  const parts = new Map<Chunk, Buffer>();
  let at = 0;
  for (const chunk of chunks) {
    const part = bytes.subarray(at, at + chunk.size);
    if (digestOf(part) !== chunk.digest) return null;
    parts.set(chunk, part);
    at += chunk.size;
  }
  return parts;
}

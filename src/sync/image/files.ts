import { constants, openSync, readSync } from 'node:fs';
import { closing } from '../../base/closing.ts';
import { isPresent } from '../../base/is-present.ts';
import { chunkBytes, digestOf, digestParts, openBeneath, readSpans } from '../../native/sync.ts';
import { takeBuffer } from '../buffers.ts';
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

/** `base` is the folder with the files that the root lacks. */
export function readChunks(root: number, chunks: readonly Chunk[], base: string | null = null): Buffer {
  let end = 0;
  const spans = chunks.map(({ size, places }) => {
    end += size;
    return { path: places[0].file.path, offset: places[0].offset, size, at: end - size };
  });
  const bytes = takeBuffer(end);
  const isOwn = spans.map(({ path }) => base === null || isPresent(pathIn(`/proc/self/fd/${root}`, path)));
  const [own, others] = [spans.filter((_, at) => isOwn[at]), spans.filter((_, at) => !isOwn[at])];
  readSpans(root, own, bytes);
  if (base !== null) closing(openFolder(base), (folder) => readSpans(folder, others, bytes));
  return bytes;
}

/** Whether the bytes are exactly these chunks. */
export function areChunks(bytes: Buffer, chunks: readonly Chunk[]): boolean {
  const sizes = chunks.map(({ size }) => size);
  return bytes.length === sizeOf(chunks) && digestParts(bytes, sizes) === chunks.map(({ digest }) => digest).join('');
}

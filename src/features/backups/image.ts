// An image as one stream: its index, followed by its chunks in the order of a transfer. The upload of these gives the
// same image again, with its owners and hard links.
import { closeSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { closing } from '../../base/closing.ts';
import { baseOf, rootOfImage } from '../../config/layers.ts';
import { areChunks, openFolder, readChunks } from '../../sync/image/files.ts';
import { isIndexOf, readIndex } from '../../sync/image/index-text.ts';
import { layoutOf } from '../../sync/image/layout.ts';
import { namesOf } from '../../sync/image/path.ts';
import { Indexes } from '../../sync/placer/indexes.ts';
import type { Scan } from '../../sync/push/scan.ts';

/** The stream begins with the length of the index. */
const headBytes = 4;

/** `directory` is that of the share. Throws if a file differs from the index. */
export function* imageStream(directory: string, path: string, id: string): Generator<Buffer> {
  const index = new Indexes(join(directory, '.sync', 'indexes')).text(id);
  if (index === null) throw new Error(`the index of ${path} in ${directory}/.sync is missing or damaged`);
  const head = Buffer.alloc(headBytes);
  head.writeUInt32BE(index.length);
  yield Buffer.concat([head, index]);
  const folder = rootOfImage(join(directory, ...namesOf(path)));
  const root = openFolder(folder);
  try {
    for (const chunks of layoutOf(readIndex(index)).pieces) {
      const bytes = readChunks(root, chunks, baseOf(folder));
      if (!areChunks(bytes, chunks)) throw new Error(`the files of ${path} in ${directory} were changed`);
      yield bytes;
    }
  } finally {
    closeSync(root);
  }
}

/** Prepares the upload of a file with such a stream. */
export function scanOfStream(file: string, id: string): Scan {
  const read = (at: number, size: number): Buffer => {
    const bytes = Buffer.allocUnsafe(size);
    return closing(openSync(file, 'r'), (fd) => bytes.subarray(0, readSync(fd, bytes, 0, size, at)));
  };
  const index = read(headBytes, read(0, headBytes).readUInt32BE());
  if (!isIndexOf(index, id)) throw new Error(`${file} is not the image ${id}`);
  const { pieces, files, bytes } = layoutOf(readIndex(index));
  const offsets = new Map<string, number>();
  let end = headBytes + index.length;
  for (const { digest, size } of pieces.flat()) {
    offsets.set(digest, end);
    end += size;
  }
  return {
    ...{ id, root: file, bytes, files: files.length, indexBytes: index.length },
    ...{ special: 0, setId: 0, withAttributes: 0, private: 0 },
    index: () => index,
    read: (chunks) => Buffer.concat(chunks.map(({ digest, size }) => read(offsets.get(digest) ?? end, size))),
  };
}

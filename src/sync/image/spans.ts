import type { Span } from '../../native/sync.ts';
import { chunkBytes } from '../../native/sync.ts';

export interface ChunkSpan<File> extends Span {
  readonly file: File;
}

/** One native call for a batch takes about 10 ms. */
const batch = { items: 256, bytes: 16 * 1024 * 1024 };

/** All chunks of these files, including holes. */
export function spansOf<File extends Omit<Span, 'offset'>>(files: readonly File[]): readonly ChunkSpan<File>[] {
  const spans: ChunkSpan<File>[] = [];
  for (const file of files) {
    for (let offset = 0; offset < file.size; offset += chunkBytes)
      spans.push({ path: file.path, offset, size: Math.min(chunkBytes, file.size - offset), file });
  }
  return spans;
}

/** `threads` share the system calls of a batch. */
export function* batchesOf<T>(
  items: readonly T[],
  bytesOf: (item: T) => number = () => 0,
  threads = 1,
): Generator<readonly T[]> {
  for (let start = 0, end = 0; start < items.length; start = end) {
    const limit = Math.min(items.length, start + threads * batch.items);
    for (let bytes = 0; end < limit && bytes < batch.bytes; end++) bytes += bytesOf(items[end]!);
    yield items.slice(start, end);
  }
}

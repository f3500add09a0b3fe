import { createHash } from 'node:crypto';
import {
  createReadStream,
  createWriteStream,
  existsSync,
  mkdirSync,
  openSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { partName } from '../../base/part-name.ts';

/** Stores the blobs of all images by digest (sha256 in hex). Every stored blob is complete and was verified. */
export interface BlobCache {
  has(digest: string): boolean;
  read(digest: string): Promise<Buffer>;
  open(digest: string): Readable;
  sizeOf(digest: string): number;
  /**
   * Stores a blob if it matches the digest and size limit. Otherwise discards it and throws an error that names `what`.
   * Two processes may store the same blob concurrently.
   */
  keep(digest: string, what: string, maxBytes: number, bytes: AsyncIterable<Uint8Array>): Promise<void>;
}

export function blobCache(folder: string): BlobCache {
  const place = (digest: string): string => join(folder, digest);
  return {
    has: (digest) => existsSync(place(digest)),
    read: (digest) => readFile(place(digest)),
    open: (digest) => createReadStream(place(digest)),
    sizeOf: (digest) => statSync(place(digest)).size,
    async keep(digest, what, maxBytes, bytes) {
      mkdirSync(folder, { recursive: true });
      const part = partName(place(digest));
      // Open synchronously, because a delayed open could recreate the file after its removal.
      const fd = openSync(part, 'w');
      const hash = createHash('sha256');
      let size = 0;
      async function* checked(): AsyncGenerator<Uint8Array> {
        for await (const chunk of bytes) {
          size += chunk.length;
          if (size > maxBytes) throw new Error(`more than the ${maxBytes} bytes that were announced`);
          hash.update(chunk);
          yield chunk;
        }
      }
      try {
        await pipeline(checked(), createWriteStream(part, { fd }));
        const found = hash.digest('hex');
        if (found !== digest) throw new Error(`its content has the digest sha256:${found}; expected sha256:${digest}`);
        renameSync(part, place(digest));
      } catch (error) {
        rmSync(part, { force: true });
        throw new Error(`${what}: ${(error as Error).message}`, { cause: error });
      }
    },
  };
}

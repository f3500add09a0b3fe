import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { decompressed } from './compression.ts';
import { applyLayer, type LayerContext } from './layer.ts';
import type { Layer } from './layout.ts';
import { ImageRefused } from './refusal.ts';
import type { Source } from './source.ts';

/** Unpacks a layer over the existing files. `part` runs from 0 to 1. */
export function unpackLayer(
  source: Pick<Source, 'open' | 'sizeOf'>,
  layer: Layer,
  context: LayerContext,
  part: (done: number) => void,
): Promise<void> {
  return readLayer(source, layer, (tar) => applyLayer(tar, context), part);
}

/** Passes the tar stream of a layer to `apply`, and hashes it before and after decompression. */
export async function readLayer(
  source: Pick<Source, 'open' | 'sizeOf'>,
  { name, digest, diffId }: Layer,
  apply: (tar: Readable) => Promise<void>,
  part: (done: number) => void = () => {},
): Promise<void> {
  const [packed, plain] = [createHash('sha256'), createHash('sha256')];
  const size = source.sizeOf(name);
  let read = 0;
  const blob = hashed(source.open(name), packed, (bytes) => {
    read += bytes;
    part(size === 0 ? 1 : read / size);
  });
  try {
    const tar = padded(hashed(await decompressed(blob), plain, () => {}));
    await apply(Readable.from(tar, { objectMode: false }));
  } catch (error) {
    // File system errors have a path. All other errors concern the input.
    if (error instanceof ImageRefused || (error as NodeJS.ErrnoException).path !== undefined) throw error;
    throw new ImageRefused(`${name}: damaged: ${(error as Error).message}`);
  }
  if (digest !== null && packed.digest('hex') !== digest)
    throw new ImageRefused(`${name}: its content has another digest`);
  if (plain.digest('hex') !== diffId)
    throw new ImageRefused(`${name}: its files have another digest than sha256:${diffId}`);
}

const tarBlock = 512;

/** Some writers omit the padding of the last block (tar(5)). The digests still detect missing data. */
async function* padded(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let bytes = 0;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    yield chunk;
  }
  yield Buffer.alloc((tarBlock - (bytes % tarBlock)) % tarBlock);
}

async function* hashed(
  chunks: AsyncIterable<Buffer>,
  hash: ReturnType<typeof createHash>,
  told: (bytes: number) => void,
): AsyncGenerator<Buffer> {
  for await (const chunk of chunks) {
    hash.update(chunk);
    told(chunk.length);
    yield chunk;
  }
}

// Reads a dump in the browser, with the checks and changes of `stellwerk db load`.
import { adaptedWith, type Latin1 } from '../../../src/features/databases/dumps/adapt.ts';
import { type DumpFormat, formatOf, headBytes } from '../../../src/features/databases/dumps/format.ts';
import type { Engine } from '../../../src/features/databases/engine.ts';
import { isZstd } from '../../../src/oci/zstd-magic.ts';

type Bytes = Uint8Array<ArrayBuffer>;

const utf16 = new TextDecoder('utf-16le');

/** The decoder with the name latin1 is that of Windows-1252. */
const latin1: Latin1<Bytes> = {
  decode: (bytes) => utf16.decode(new Uint16Array(bytes)),
  encode(text) {
    const bytes = new Uint8Array(text.length);
    for (let index = 0; index < text.length; index++) bytes[index] = text.charCodeAt(index);
    return bytes;
  },
};

/** Safari cannot iterate over a stream. */
async function* chunksOf(stream: ReadableStream<Bytes>): AsyncGenerator<Bytes> {
  const reader = stream.getReader();
  try {
    for (let next = await reader.read(); !next.done; next = await reader.read()) yield next.value;
  } finally {
    reader.cancel().catch(() => {});
  }
}

async function* contentOf(file: Blob, onRead?: (bytes: number) => void): AsyncGenerator<Bytes> {
  const magic = new Uint8Array(await file.slice(0, 4).arrayBuffer());
  if (isZstd(magic)) throw new Error('the browser cannot unpack zstd; unpack it first, or use the command');
  const counter = new TransformStream<Bytes, Bytes>({
    transform(bytes, output) {
      onRead?.(bytes.length);
      output.enqueue(bytes);
    },
  });
  const read = file.stream().pipeThrough(counter);
  if (!latin1.decode(magic).startsWith('\x1f\x8b')) return yield* chunksOf(read);
  try {
    yield* chunksOf(read.pipeThrough(new DecompressionStream('gzip')));
  } catch {
    throw new Error('its compression is truncated or damaged, or it has several parts, which only the command reads');
  }
}

/** Throws if the engine cannot read it. */
export async function formatOfFile(engine: Engine, file: Blob): Promise<DumpFormat> {
  let head = '';
  for await (const bytes of contentOf(file)) {
    head += latin1.decode(bytes);
    if (head.length >= headBytes) break;
  }
  return formatOf(engine, head);
}

/** The input of the verb `stage`. It throws if the dump is bad, possibly after its last byte. */
export function stageInput(
  { family }: Engine,
  format: DumpFormat,
  file: Blob,
  onRead: (bytes: number) => void,
): AsyncIterable<Bytes> {
  const content = contentOf(file, onRead);
  const dump = format === 'plain' && family !== 'redis' ? adaptedWith(family, content, latin1) : content;
  const stream = new ReadableStream<Bytes>({
    async pull(output) {
      const next = await dump.next();
      if (next.done) output.close();
      else output.enqueue(next.value);
    },
  });
  return chunksOf(stream.pipeThrough(new CompressionStream('gzip')));
}

// Writes the stream of a source.
import { createReadStream, statSync } from 'node:fs';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { fromBytes } from '../../../base/byte-text.ts';
import type { SourceHeader } from './header.ts';
import type { SourceEntry } from './read.ts';

/** In Base64, a part fits into one request. */
const partBytes = 512 * 1024;

async function* streamOf(header: SourceHeader, added: readonly SourceEntry[], onRead: (bytes: number) => void) {
  yield Buffer.from(`${JSON.stringify(header)}\n`);
  for (const { entry, content } of added) {
    if (entry.kind !== 'file' || content === undefined) continue;
    let size = 0;
    for await (const chunk of typeof content === 'string'
      ? createReadStream(Buffer.from(content, 'latin1'))
      : [content]) {
      size += chunk.length;
      if (size > entry.size) break;
      onRead(chunk.length);
      yield chunk;
    }
    // The build may have waited, and its record of the commit is from before.
    const isEdited =
      typeof content === 'string' && Math.floor(statSync(Buffer.from(content, 'latin1')).mtimeMs) !== entry.mtimeMs;
    if (size !== entry.size || isEdited)
      throw new Error(
        `${fromBytes(String(content))} has changed since the command has started. Deploy again, or leave it out of the build.`,
      );
  }
}

/** Returns the number of bytes that it has sent. */
export async function packSource(
  header: SourceHeader,
  added: readonly SourceEntry[],
  send: (part: string | null) => Promise<void>,
  onRead: (bytes: number) => void,
): Promise<number> {
  let sent = 0;
  await pipeline(Readable.from(streamOf(header, added, onRead)), createGzip({ level: 3 }), async (chunks) => {
    let pending = Buffer.alloc(0);
    const flush = async (bytes: number): Promise<void> => {
      const part = pending.subarray(0, bytes).toString('base64');
      pending = pending.subarray(bytes);
      sent += part.length;
      await send(part);
    };
    for await (const chunk of chunks) {
      pending = Buffer.concat([pending, chunk as Buffer]);
      while (pending.length > partBytes) await flush(partBytes);
    }
    await flush(pending.length);
  });
  await send(null);
  return sent;
}

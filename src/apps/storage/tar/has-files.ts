// A tar that finds nothing to pack still writes a valid archive, and a pipeline hides its exit code.

const blockBytes = 512;
const emptyBlock = Buffer.alloc(blockBytes);
/** Long names and PAX attributes. They describe another entry. */
const describing = 'LKxg';
const folder = '5';

/** Passes a tar stream on, and throws `refusal` instead of ending if the stream has had nothing but folders. */
export async function* requireFiles(chunks: AsyncIterable<Buffer>, refusal: Error): AsyncGenerator<Buffer> {
  let hasFiles = false;
  let unread: Buffer = Buffer.alloc(0);
  let nextHeader = 0;
  for await (const chunk of chunks) {
    yield chunk;
    if (hasFiles) continue;
    unread = Buffer.concat([unread, chunk]);
    while (!hasFiles && nextHeader + blockBytes <= unread.length) {
      const header = unread.subarray(nextHeader, nextHeader + blockBytes);
      const type = header.toString('latin1', 156, 157);
      const size = describing.includes(type) ? Number.parseInt(header.toString('latin1', 124, 136), 8) : 0;
      // The keeper reports a damaged header.
      hasFiles = !(size >= 0 && (type === folder || describing.includes(type) || header.equals(emptyBlock)));
      nextHeader += blockBytes * (1 + Math.ceil(size / blockBytes));
    }
    const read = Math.min(nextHeader, unread.length);
    unread = unread.subarray(read);
    nextHeader -= read;
  }
  if (!hasFiles) throw refusal;
}

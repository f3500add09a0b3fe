// The form in which parts of a log travel. Each piece has its position in 8 bytes and its length in 4, both big-endian,
// and then the bytes as the segments have them. Two such streams, one after the other, are again one.

export interface Piece {
  readonly position: number;
  readonly bytes: Buffer;
}

const headerBytes = 12;

export function encodePiece({ position, bytes }: Piece): Buffer {
  const header = Buffer.alloc(headerBytes);
  header.writeBigUInt64BE(BigInt(position));
  header.writeUInt32BE(bytes.length, 8);
  return Buffer.concat([header, bytes]);
}

/** A piece may come in several parts. Throws if the stream ends within one. */
export async function* decodePieces(chunks: AsyncIterable<Buffer>): AsyncGenerator<Piece> {
  let [rest, position, left]: [Buffer, number, number] = [Buffer.alloc(0), 0, 0];
  for await (const chunk of chunks) {
    rest = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    while (rest.length >= (left > 0 ? 1 : headerBytes)) {
      if (left === 0) {
        [position, left] = [Number(rest.readBigUInt64BE(0)), rest.readUInt32BE(8)];
        rest = rest.subarray(headerBytes);
        continue;
      }
      const bytes = rest.subarray(0, left);
      yield { position, bytes };
      [position, left, rest] = [position + bytes.length, left - bytes.length, rest.subarray(bytes.length)];
    }
  }
  if (left > 0 || rest.length > 0) throw new Error('the stream of the log is cut off');
}

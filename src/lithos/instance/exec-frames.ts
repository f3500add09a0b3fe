// The messages of native/knot/session.hpp: a letter, the length of the payload in four bytes, the payload.

export interface Frame {
  readonly kind: string;
  readonly payload: Buffer;
}

const headBytes = 5;

export function encodeFrame(kind: string, payload: Buffer | string): Buffer {
  const body = Buffer.from(payload as string);
  const head = Buffer.alloc(headBytes);
  head.write(kind, 'latin1');
  head.writeUInt32LE(body.length, 1);
  return Buffer.concat([head, body]);
}

/** The first message of a session. `options` are further words of the request. */
export function startFrame(argv: readonly string[], options: readonly string[] = []): Buffer {
  return encodeFrame('s', [...argv.flatMap((word) => ['argv', word]), ...options].join('\0'));
}

/** Reads the payload of the message `x`. */
export function exitOf(payload: Buffer): { readonly code: number | null; readonly signal: number | null } {
  const [how, number] = payload.toString().split(' ');
  return how === 'exit' ? { code: Number(number), signal: null } : { code: null, signal: Number(number) };
}

/** Returns a function that takes the next chunk of the stream and returns the completed frames. */
export function frameReader(): (piece: Buffer) => readonly Frame[] {
  let rest: Buffer = Buffer.alloc(0);
  return (piece) => {
    rest = Buffer.concat([rest, piece]);
    const frames: Frame[] = [];
    while (rest.length >= headBytes) {
      const end = headBytes + rest.readUInt32LE(1);
      if (rest.length < end) break;
      frames.push({ kind: rest.toString('latin1', 0, 1), payload: rest.subarray(headBytes, end) });
      rest = rest.subarray(end);
    }
    return frames;
  };
}

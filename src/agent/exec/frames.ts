import type { FromClient, ToClient } from './messages.ts';

/** Messages of native/knot/session.hpp: a letter, the length of the payload in four bytes, the payload. */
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

export function frameOf(message: FromClient): Buffer {
  if ('stdin' in message) return encodeFrame('i', Buffer.from(message.stdin, 'base64'));
  if ('taken' in message) return encodeFrame('a', `${message.taken}`);
  if ('signal' in message) return encodeFrame('k', `${message.signal}`);
  if ('size' in message) return encodeFrame('w', `${message.size.columns}\0${message.size.rows}`);
  const { argv, terminal } = message.start;
  const words = argv.flatMap((word) => ['argv', word]);
  if (terminal !== undefined) words.push('terminal', `${terminal.columns}`, `${terminal.rows}`, terminal.type);
  return encodeFrame('s', words.join('\0'));
}

/** Null: a kind that this version does not know. */
export function messageOf({ kind, payload }: Frame): ToClient | null {
  switch (kind) {
    case 'o':
      return { stdout: payload.toString('base64') };
    case 'e':
      return { stderr: payload.toString('base64') };
    case 'a':
      return { taken: Number(payload.toString()) };
    case 'f':
      return { failed: payload.toString() };
    case 'x': {
      const [how, number] = payload.toString().split(' ');
      return { exit: how === 'exit' ? { code: Number(number), signal: null } : { code: null, signal: Number(number) } };
    }
    default:
      return null;
  }
}

// Messages of the WebSocket /v1/exec/NAME, each a JSON object with one key. Bytes are in base64. Each side sends at most
// `windowBytes` of unacknowledged data. With `?bulk`, the host answers `window`. `stdout` then travels in blocks, and so
// may `stdin`.
import * as v from 'valibot';
import { type Parsed, text, whole } from '../../base/schema.ts';

const terminalSize = v.object({ columns: whole(0, 65_535), rows: whole(0, 65_535) });

const programRequest = v.object({
  argv: v.pipe(
    // A NUL would end the argument; execve(2) could not pass it on.
    v.array(v.pipe(v.string(), v.excludes('\0'))),
    v.check(([program = '']) => program !== ''),
  ),
  /** If absent, the program gets pipes. */
  terminal: v.exactOptional(v.object({ ...terminalSize.entries, type: text(/^[\w.+-]{1,64}$/) })),
});

export const fromClient = v.union([
  /** Input for the program. An empty string means end of input. */
  v.object({ stdin: v.string() }),
  /** Acknowledges this many bytes of output. */
  v.object({ taken: whole() }),
  /** Sent to the program's process group. */
  v.object({ signal: whole(1, 64) }),
  v.object({ size: terminalSize }),
  /** The first message. */
  v.object({ start: programRequest }),
]);

export const toClient = v.union([
  /** Acknowledges this many bytes of input. */
  v.object({ taken: whole() }),
  v.object({ stdout: v.string() }),
  v.object({ stderr: v.string() }),
  /** Each side may now send this much unacknowledged data. */
  v.object({ window: whole(1) }),
  v.object({ exit: v.object({ code: v.nullable(v.number()), signal: v.nullable(v.number()) }) }),
  /** The program was not started. */
  v.object({ failed: v.string() }),
]);

/** The container and the user of a session. It is the first message of a stream between agents. */
export const execRequest = v.object({
  /** SANDBOX/PROCESS.N */
  name: v.string(),
  principal: v.string(),
  address: v.string(),
  /** The client and its agent take blocks and a large window. */
  isBulk: v.exactOptional(v.boolean()),
});

export type TerminalSize = Parsed<typeof terminalSize>;
export type ProgramRequest = Parsed<typeof programRequest>;
export type FromClient = Parsed<typeof fromClient>;
export type ToClient = Parsed<typeof toClient>;
export type ExecRequest = Parsed<typeof execRequest>;

/** The limit of a JSON message. */
export const maxMessageBytes = 15 * 1024;
/** Two fill the window of the knot, and one fits into a message of 64 KiB. */
export const maxBlockBytes = 63 * 1024;

/** The JSON of a message, or a block: a binary message with a null byte before its data. */
export type Packet = string | Buffer;

export function blockOf(...data: readonly Buffer[]): Buffer {
  return Buffer.concat([Buffer.alloc(1), ...data]);
}

export function dataOf(block: Buffer): Buffer {
  return block.subarray(1);
}

/** Between agents, JSON is binary too. */
export function packetOf(message: string | Uint8Array): Packet {
  if (typeof message === 'string') return message;
  const bytes = Buffer.from(message.buffer, message.byteOffset, message.length);
  return bytes[0] === 0 ? bytes : bytes.toString();
}

export function bytesOf(packet: Packet): Buffer {
  return typeof packet === 'string' ? Buffer.from(packet) : packet;
}

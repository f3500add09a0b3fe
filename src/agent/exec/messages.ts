/**
 * Messages of the WebSocket /v1/exec/NAME, each a JSON object with one key. Bytes are in base64. Each side sends at
 * most `windowBytes` of unacknowledged data.
 *
 * With `?bulk`, the host answers `window`. `stdout` then travels in blocks, and so may
 * `stdin`.
 */
export type FromClient =
  /** The first message. */
  | { readonly start: ProgramRequest }
  /** Input for the program. An empty string means end of input. */
  | { readonly stdin: string }
  | { readonly size: TerminalSize }
  /** Sent to the program's process group. */
  | { readonly signal: number }
  /** Acknowledges this many bytes of output. */
  | { readonly taken: number };

export type ToClient =
  /** Each side may now send this much unacknowledged data. */
  | { readonly window: number }
  | { readonly stdout: string }
  | { readonly stderr: string }
  /** Acknowledges this many bytes of input. */
  | { readonly taken: number }
  | { readonly exit: { readonly code: number | null; readonly signal: number | null } }
  /** The program was not started. */
  | { readonly failed: string };

export interface ProgramRequest {
  readonly argv: readonly string[];
  /** If absent, the program gets pipes. */
  readonly terminal?: TerminalSize & { readonly type: string };
}

export interface TerminalSize {
  readonly columns: number;
  readonly rows: number;
}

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

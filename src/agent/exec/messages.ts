/**
 * Messages of the WebSocket /v1/exec/NAME, each a JSON object with one key. Bytes are in base64. Each side sends at
 * most `windowBytes` of unacknowledged data.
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

/** kWindow of native/knot/session.hpp. */
export const windowBytes = 128 * 1024;
/** Messages between agents are limited to 16 KiB. */
export const maxMessageBytes = 15 * 1024;

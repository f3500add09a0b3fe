/**
 * Messages of the WebSocket /v1/exec/NAME, each a JSON object with one key. Bytes are in base64. Each side sends at most
 * `windowBytes` that the other has not taken.
 */
export type FromClient =
  /** The first message. */
  | { readonly start: ProgramRequest }
  /** Input of the program; empty: its end. */
  | { readonly stdin: string }
  | { readonly size: TerminalSize }
  /** To the process group of the program. */
  | { readonly signal: number }
  /** Bytes of output. */
  | { readonly taken: number };

export type ToClient =
  | { readonly stdout: string }
  | { readonly stderr: string }
  /** Bytes of input. */
  | { readonly taken: number }
  | { readonly exit: { readonly code: number | null; readonly signal: number | null } }
  /** The program was not started. */
  | { readonly failed: string };

export interface ProgramRequest {
  readonly argv: readonly string[];
  /** Absent: pipes. */
  readonly terminal?: TerminalSize & { readonly type: string };
}

export interface TerminalSize {
  readonly columns: number;
  readonly rows: number;
}

/** kWindow of native/knot/session.hpp. */
export const windowBytes = 128 * 1024;
/** Messages between agents have room for 16 KiB. */
export const mostMessageBytes = 15 * 1024;

/** TypeScript interface of the `wal` addon (native/wal): a thread that receives the log of a PostgreSQL. */
import { loadAddon } from './load.ts';

export interface PumpOptions {
  /** A replication connection that is ready for a query. The pump duplicates both descriptors. */
  readonly socket: number;
  /** Gets each position before the server does, as 8 bytes in network order. */
  readonly acknowledgedFile: number;
  /** It starts the stream at `position`. */
  readonly command: string;
  readonly segmentBytes: number;
  readonly position: number;
  /** A silent server is asked for an answer after this time. */
  readonly askMs: number;
  /** A message after a pause of this length causes `heard`. */
  readonly pauseMs: number;
  /** The connection is lost after this time without a message. */
  readonly silenceMs: number;
}

export type PumpEvent =
  /** The first message of the stream has arrived, or the first after a pause. */
  | { readonly kind: 'heard' }
  /** It has sent its first acknowledgement. */
  | { readonly kind: 'acknowledging' }
  /** It waits for the file of the segment with the position `durable()`. */
  | { readonly kind: 'segment' }
  | PumpEnd;

export type PumpEnd =
  /** The server has ended the stream, or has sent another position than the next one. */
  | { readonly kind: 'ended' | 'gap' }
  /** The connection or a write has failed. `code` names the errno. */
  | { readonly kind: 'lost' | 'unwritten'; readonly code: string }
  /** The fields of the server's ErrorResponse. Each has a letter, a text and a NUL. */
  | { readonly kind: 'refused'; readonly fields: string };

/** Call `stop` in any case, and nothing after it. Events may still arrive then. */
export interface Pump {
  /** The position up to which the log is durable. */
  durable(): number;
  /** The time since the last message, or else since the start. */
  silentMs(): number;
  /** The pump duplicates the descriptor. The file has its full size. */
  giveSegment(fd: number): void;
  /** Until this call, it writes the log but acknowledges nothing. */
  acknowledge(): void;
  /** Returns when the thread has ended and the connection is closed. */
  stop(): void;
}

interface WalAddon {
  startPump(options: PumpOptions, listener: (event: PumpEvent) => void): Pump;
}

export function startPump(options: PumpOptions, listener: (event: PumpEvent) => void): Pump {
  return (loadAddon('wal') as WalAddon).startPump(options, listener);
}

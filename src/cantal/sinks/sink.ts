import type { SenderStatus } from './carbon/sender.ts';
import type { PushStatus } from './push/pusher.ts';

/** Data that is waiting or was dropped: lines for carbon, whole scans for the other protocols. */
export interface Backlog {
  readonly queued: number;
  readonly dropped: number;
}

/** A receiver with any protocol. It never delays the scan. */
export interface Sink {
  /** Nothing is enabled, so nothing is sent. */
  readonly idle: boolean;
  /** Called at each interval. */
  push(): void | Promise<void>;
  /** The data for /v1/sinks. */
  status(): PushStatus | (SenderStatus & { readonly host: string; readonly port: number });
  backlog(): Backlog;
  /** Waits at most this long until the remaining data is sent. */
  stop(graceMs: number): Promise<void>;
}

export function total(all: readonly Backlog[]): Backlog {
  return {
    queued: all.reduce((sum, { queued }) => sum + queued, 0),
    dropped: all.reduce((sum, { dropped }) => sum + dropped, 0),
  };
}

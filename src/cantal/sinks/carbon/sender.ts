import { lookup } from 'node:dns/promises';
import { lineQueue } from '../queue.ts';
import {
  type CarbonConnection,
  type ConnectionStatus,
  carbonConnection,
  type MoreLines,
  maxQueued,
} from './connection.ts';

/** How often names are resolved again, because receivers may move. */
const lookUpEveryMs = 60_000;

export interface SenderStatus {
  readonly receivers: readonly ConnectionStatus[];
  /** Lines that wait until the name is resolved, and how many were dropped. */
  readonly early: { readonly queued: number; readonly dropped: number };
  /** Why the name cannot be resolved; null: it is resolved. */
  readonly lookupError: string | null;
}

/** Sends the same lines to all addresses of a host. */
export interface Sender {
  /** Without lines, only indicates that `source` may have more. */
  send(lines: readonly Uint8Array[]): void;
  status(): SenderStatus;
  stop(graceMs: number): Promise<void>;
}

/**
 * `source` creates, for each address, a function that returns its lines, in addition to those sent to all addresses.
 */
export function startSender(host: string, port: number, source?: () => MoreLines): Sender {
  const connections = new Map<string, CarbonConnection>();
  const early = lineQueue(maxQueued);
  let lookupError: string | null = null;
  let stopped = false;

  const resolve = async (): Promise<void> => {
    try {
      const found = await lookup(host, { all: true });
      if (stopped) return;
      lookupError = null;
      const lines = early.take(Number.POSITIVE_INFINITY) ?? [];
      early.confirm();
      const addresses = new Set(found.map(({ address }) => address));
      for (const [address, connection] of connections) {
        if (addresses.has(address)) continue;
        connections.delete(address);
        void connection.stop(0);
      }
      for (const address of addresses) {
        if (connections.has(address)) continue;
        const connection = carbonConnection({
          host: address,
          port,
          ...(source === undefined ? {} : { more: source() }),
        });
        connection.send(lines);
        connections.set(address, connection);
      }
    } catch (error) {
      lookupError = (error as Error).message;
    }
  };
  const first = resolve();
  const timer = setInterval(() => void resolve(), lookUpEveryMs);
  timer.unref();

  return {
    send(lines) {
      if (connections.size === 0) early.push(lines);
      for (const connection of connections.values()) connection.send(lines);
    },
    status: () => ({
      receivers: [...connections.values()].map((connection) => connection.status()),
      early: { queued: early.size, dropped: early.dropped },
      lookupError,
    }),
    async stop(graceMs) {
      await first;
      stopped = true;
      clearInterval(timer);
      await Promise.all([...connections.values()].map((connection) => connection.stop(graceMs)));
    },
  };
}

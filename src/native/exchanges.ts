// Short TCP connections in native code (native/scanner/network/tcp_exchanges.hpp).
import { getSystemErrorName } from 'node:util';
import { loadAddon } from './load.ts';

export interface ExchangeRequest {
  /** IPv4. */
  readonly address: string;
  readonly port: number;
  /** An HTTP request that asks the server to close the connection. Empty: an accepted connection is enough. */
  readonly text: string;
  readonly timeoutMs: number;
}

export interface ExchangeResult {
  /** Such as `ECONNREFUSED`. It is `ETIMEDOUT` after `timeoutMs`. */
  readonly error: string | null;
  /** The status line and the headers, or the first bytes of something that is not HTTP. */
  readonly head: string;
  /** Until the head was complete. */
  readonly ms: number;
  /** The server has not closed the connection soon after the head. */
  readonly lingers: boolean;
}

type Fields = [id: number, errno: number, head: string, ms: number, lingers: boolean];
/** Calls must not overlap. Both lists have five values for each exchange. */
type Run = (
  requests: readonly (number | string)[],
  longestMs: number,
) => Promise<{ readonly values: readonly unknown[]; readonly isBusy: boolean }>;

/** A slow server delays the results of others, and new requests, by this time at most. */
const stepMs = 100;

/** Requests of one turn of the event loop share a call of the addon, which costs far less than a socket of Node.js. */
export function tcpExchanges(): (request: ExchangeRequest) => Promise<ExchangeResult> {
  const run = (loadAddon('scanner') as { createExchanges(): Run }).createExchanges();
  const waiting = new Map<number, (result: ExchangeResult) => void>();
  const added: (number | string)[] = [];
  let lastId = 0;
  let isRunning = false;

  async function work(): Promise<void> {
    do {
      const { values, isBusy } = await run(added.splice(0), stepMs);
      for (let at = 0; at < values.length; at += 5) {
        const [id, errno, head, ms, lingers] = values.slice(at, at + 5) as Fields;
        waiting.get(id)?.({ error: errno === 0 ? null : getSystemErrorName(-errno), head, ms, lingers });
        waiting.delete(id);
      }
      isRunning = isBusy || added.length > 0;
    } while (isRunning);
  }

  return ({ address, port, text, timeoutMs }) =>
    new Promise((resolve) => {
      lastId = (lastId + 1) % 2 ** 30;
      waiting.set(lastId, resolve);
      added.push(lastId, address, port, text, timeoutMs);
      if (!isRunning) setImmediate(work);
      isRunning = true;
    });
}

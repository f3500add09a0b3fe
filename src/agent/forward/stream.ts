// Connects the clients of `stellwerk apps forward` to the door of a process.

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { AppsState } from '../../apps/model/state.ts';
import { errorText } from '../../base/error-text.ts';
import { isOwnAddress } from '../../base/own-address.ts';
import { parse } from '../../base/schema.ts';
import type { Audit } from '../../http/access/audit.ts';
import { subjectOf } from '../../http/answers/streams.ts';
import type { Stream, StreamClient, StreamSocket } from '../../http/route.ts';
import { doorAddress } from '../../lithos/doors/api.ts';
import { type Bridge, bridge, forwardPath } from './bridge.ts';
import { wayTo } from './door.ts';
import { clientMessage } from './messages.ts';

export interface ForwardOptions {
  readonly state: () => AppsState | null;
  /** Only a host for apps has doors. */
  readonly hasDoors: () => boolean;
  readonly audit: Audit;
}

/** A process with a volume has no instance for a moment during a deployment or a move. */
const waitMs = 30_000;
const attemptMs = 3_000;
const pauseMs = 250;
/** Each connection may hold about 1 MiB of the agent's memory. */
const maxConnections = 256;
const keepAliveMs = 30_000;

export function forwardStream(options: ForwardOptions): Stream {
  let count = 0;
  return {
    path: `${forwardPath}*`,
    access: 'admin',
    rolePrefix: '',
    summary: 'WebSocket: a TCP connection to the port of APP/PROCESS; ?check only tests whether it is allowed',
    open(query, _send, socket) {
      count += 1;
      const client = serve(options, query, socket, count > maxConnections);
      return {
        receive: client.receive,
        leave() {
          count -= 1;
          client.leave();
        },
      };
    },
  };
}

function serve(options: ForwardOptions, query: URLSearchParams, socket: StreamSocket, isFull: boolean): StreamClient {
  const { principal, remoteAddress: address, path } = socket;
  const name = subjectOf(`${forwardPath}*`, path, query);
  const isCheck = query.has('check');
  const startMs = performance.now();
  const left = new AbortController();
  let joined: Bridge | null = null;
  const post = (message: object): void => socket.post(JSON.stringify(message));
  const note = (status: number, error: string | null): void => {
    const [tookMs, command] = [Math.round(performance.now() - startMs), isCheck ? 'listen' : 'connect'];
    options.audit({ principal, address, method: 'GET', path, status, error, action: null, tookMs, command });
  };
  const leave = (): void => {
    left.abort();
    joined?.leave();
  };
  const fail = (error: unknown): void => {
    if (!left.signal.aborted) post({ failed: errorText(error) });
    leave();
  };
  async function start(): Promise<void> {
    // With ssh, `stellwerk receive` connects from the host itself.
    if (!isOwnAddress(address))
      throw new Error('a port is not forwarded over an unencrypted connection; use --to ssh://USER@HOST');
    if (isFull) throw new Error(`this host already forwards ${maxConnections} connections`);
    if (!options.hasDoors()) throw new Error('this host is not set up for apps; name another one with --to');
    const way = wayTo(options.state(), name);
    if ('refusal' in way) throw new Error(way.refusal);
    const connection = isCheck ? null : await connectTo(options, name, left.signal);
    note(101, null);
    post({ ready: true });
    if (connection === null) return;
    joined = bridge(connection, post);
    joined.finished.catch(fail);
    if (left.signal.aborted) joined.leave();
  }
  start().catch((error: unknown) => {
    note(409, errorText(error));
    fail(error);
  });
  return {
    receive(text) {
      try {
        if (joined === null) throw new Error('data was sent before the connection was ready');
        joined.receive(parse(clientMessage, JSON.parse(text)));
      } catch (error) {
        fail(error);
      }
    },
    leave,
  };
}

/** Looks up the door for each attempt, because the door of a removed process may go to another app. */
async function connectTo({ state }: ForwardOptions, name: string, signal: AbortSignal): Promise<Socket> {
  for (const endMs = performance.now() + waitMs; ; await sleep(pauseMs, null, { signal })) {
    const way = wayTo(state(), name);
    if ('refusal' in way) throw new Error(way.refusal);
    const result = way.hasInstance ? await attempt(way.door) : 'has no ready instance';
    if (typeof result !== 'string') return result;
    if (performance.now() >= endMs) throw new Error(`${name} ${result}; see: stellwerk status`);
  }
}

async function attempt(port: number): Promise<Socket | string> {
  const keepAlive = { keepAlive: true, keepAliveInitialDelay: keepAliveMs };
  const socket = connect({ host: doorAddress, port, allowHalfOpen: true, ...keepAlive });
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(attemptMs) });
    return socket;
  } catch (error) {
    socket.destroy();
    const { code } = error as NodeJS.ErrnoException;
    return `does not accept connections (${code === 'ABORT_ERR' ? 'no answer' : code})`;
  }
}

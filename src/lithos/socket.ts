import { chmodSync, rmSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server, STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import { containerAddon, isFailure } from '../native/container.ts';
import type { ExecRefusal } from './exec.ts';

export interface SocketHandlers {
  status(): unknown;
  config(): unknown;
  reload(): unknown;
  shutdown(): unknown;
  /** Null: there is no such instance. */
  restart(name: string, by: string): unknown;
  /** Takes over the connection, or returns why it does not. */
  exec(name: string, by: string, socket: Socket): ExecRefusal | null;
}

/**
 * Listens on `path`. The caller must hold tree.lock, so that no other tree uses it. SO_PEERCRED (unix(7)) decides
 * access. If there are no control users, the file mode also keeps other users from connecting.
 */
export function serveSocket(path: string, controlUsers: readonly number[], handlers: SocketHandlers): Promise<Server> {
  const allowed = new Set([0, process.geteuid?.() ?? 0, ...controlUsers]);
  const server = createServer((asked, reply) => {
    const answer = (code: number, value: unknown): void => {
      reply.writeHead(code, { 'content-type': 'application/json' });
      reply.end(`${JSON.stringify(value)}\n`);
    };
    asked.resume();
    const uid = peerOf(asked.socket);
    if (uid === null || !allowed.has(uid)) return answer(403, { error: `uid ${uid ?? 'unknown'} may not use this` });
    const [path = '', query = ''] = (asked.url ?? '').split('?', 2);
    const restarted = /^\/v1\/restart\/(.+)$/.exec(path)?.[1];
    if (restarted !== undefined && asked.method === 'POST') {
      const found = handlers.restart(restarted, senderOf(query));
      return found === null ? answer(404, { error: `there is no ${restarted} to restart` }) : answer(200, found);
    }
    const methods = routes(handlers)[asked.url ?? ''];
    if (methods === undefined) return answer(404, { error: `there is no ${asked.url}` });
    const handler = methods[asked.method ?? ''];
    if (handler === undefined) return answer(405, { error: `${asked.method} is not one of ${Object.keys(methods)}` });
    answer(200, handler());
  });
  server.on('upgrade', (asked: IncomingMessage, socket: Socket, head: Buffer) => {
    socket.on('error', () => socket.destroy());
    const refuse = (status: number, error: string): void => {
      const first = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n`;
      const body = JSON.stringify({ error });
      socket.end(`${first}content-type: application/json\r\nconnection: close\r\n\r\n${body}\n`);
    };
    const uid = peerOf(socket);
    if (uid === null || !allowed.has(uid)) return refuse(403, `uid ${uid ?? 'unknown'} may not use this`);
    const [path = '', query = ''] = (asked.url ?? '').split('?', 2);
    const name = /^\/v1\/exec\/(.+)$/.exec(path)?.[1];
    if (name === undefined) return refuse(404, `there is no connection of this kind at ${path}`);
    // The client must wait for the response, because data sent earlier would be lost.
    if (head.length > 0) return refuse(400, 'data before the answer');
    const refusal = handlers.exec(name, senderOf(query), socket);
    if (refusal !== null) refuse(refusal.status, refusal.error);
  });
  server.on('clientError', (_, socket) => {
    socket.end('HTTP/1.1 400 Bad Request\r\ncontent-type: application/json\r\n\r\n{"error":"not HTTP"}\n');
  });
  rmSync(path, { force: true });
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    // Other users must not be able to connect between bind and chmod.
    const before = process.umask(0o177);
    server.listen(path, () => {
      if (controlUsers.length > 0) chmodSync(path, 0o666);
      resolve(server);
    });
    process.umask(before);
  });
}

function routes(handlers: SocketHandlers): Readonly<Record<string, Readonly<Record<string, () => unknown>>>> {
  return {
    '/v1/status': { GET: handlers.status },
    '/v1/config': { GET: handlers.config },
    '/v1/reload': { POST: handlers.reload },
    '/v1/shutdown': { POST: handlers.shutdown },
  };
}

/** Returns the sender named by the agent, sanitised to a single line for the log. */
export function senderOf(query: string): string {
  return (new URLSearchParams(query).get('by') ?? 'unknown').replace(/[^\w.@ -]/g, '?').slice(0, 100);
}

/** Node exposes the descriptor of a socket only on its handle. */
function peerOf(socket: Socket): number | null {
  const { _handle: handle } = socket as unknown as { readonly _handle?: { readonly fd?: number } };
  if (typeof handle?.fd !== 'number' || handle.fd < 0) return null;
  const peer = containerAddon().peerCredentials(handle.fd);
  return isFailure(peer) ? null : peer.uid;
}

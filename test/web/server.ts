// Serves the built page with simulated data, for tests only.

import { readFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { extname, join } from 'node:path';
import { json as bodyOf } from 'node:stream/consumers';
import { type WebSocket, WebSocketServer } from 'ws';
import { simulatedOverview, simulatedPlots, simulatedStatus } from './simulated.ts';

const contentTypes: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
};

export interface TestServer {
  readonly port: number;
  /** The received actions in order. */
  readonly actions: readonly unknown[];
  /** Closes all connections, and refuses new ones until `up`, like a restarting agent. */
  down(): void;
  up(): void;
  close(): void;
}

/** Listens on a free port of 127.0.0.1. */
export function serve(folder: string, token: string): Promise<TestServer> {
  const actions: unknown[] = [];
  let factor = 1;
  let isDown = false;
  const live = new Set<WebSocket>();
  const overview = () => JSON.stringify(simulatedOverview(Date.now(), factor));
  const webSockets = new WebSocketServer({ noServer: true });

  const self = { id: 'a', hostname: 'a', name: 'a', addr: '127.0.0.1:8379' };
  const server = createServer(async (request, response) => {
    if (isDown) return void request.socket.destroy();
    const { pathname, searchParams } = new URL(request.url ?? '/', 'http://localhost');
    if (pathname === '/status') return json(response, 200, simulatedStatus(Date.now()));
    if (pathname === '/v1') return json(response, 200, { routes: [{ method: 'GET', path: '/v1/overview' }] });
    if (pathname === '/v1/apps') return json(response, 200, { apps: [] });
    if (pathname === '/v1/events') return json(response, 200, { events: [], notes: [] });
    if (pathname === '/v1/peers') return json(response, 200, { self, peers: [] });
    if (pathname === '/v1/anomalies') return json(response, 200, { timestamp: Date.now(), anomalies: [] });
    if (pathname === '/v1/plots') {
      return json(response, 200, simulatedPlots(Date.now(), Number(searchParams.get('since') ?? 0)));
    }
    const isLoggedIn = request.headers.cookie === 'session=1';
    if (pathname === '/v1/session') {
      return json(response, 200, isLoggedIn ? { name: 'ann', role: 'admin', scheduler_roles: null } : { name: null });
    }
    if (pathname === '/v1/login') {
      const isRight = ((await bodyOf(request)) as { readonly token?: string }).token === token;
      if (isRight) response.setHeader('set-cookie', 'session=1; HttpOnly; SameSite=Strict');
      return json(response, isRight ? 200 : 401, isRight ? {} : { error: 'wrong token' });
    }
    if (pathname !== '/v1/wait_action') return file(response, folder, pathname);
    const action = (await bodyOf(request)) as { readonly button?: { readonly action?: string } };
    if (!isLoggedIn) return json(response, 401, { error: 'nobody is logged in' });
    actions.push(action);
    factor = action.button?.action === 'double' ? 2 : 1;
    json(response, 200, { factor });
  });
  server.on('upgrade', (request, stream, head) => {
    if (isDown) return void stream.destroy();
    webSockets.handleUpgrade(request, stream, head, (socket) => {
      if (request.url?.startsWith('/v1/live')) {
        live.add(socket);
        socket.on('close', () => live.delete(socket));
        socket.send(overview());
      } else {
        const answer = () => JSON.stringify({ timestamp: Date.now(), after: null, appends: [], values: {} });
        socket.on('message', () => socket.send(answer()));
      }
    });
  });
  const timer = setInterval(() => {
    for (const socket of live) socket.send(overview());
  }, 2000);

  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen(0, '127.0.0.1', () => {
      const drop = () => {
        for (const socket of webSockets.clients) socket.terminate();
        server.closeAllConnections();
      };
      resolve({
        port: (server.address() as AddressInfo).port,
        actions,
        down() {
          isDown = true;
          drop();
        },
        up() {
          isDown = false;
        },
        close() {
          clearInterval(timer);
          server.close();
          drop();
        },
      });
    });
  });
}

function json(response: ServerResponse, status: number, value: unknown): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(value));
}

function file(response: ServerResponse, folder: string, url: string): void {
  const path = join(folder, ['/', '/cluster'].includes(url) ? 'index.html' : url);
  try {
    const body = readFileSync(path);
    response.writeHead(200, {
      'content-type': contentTypes[extname(path)] ?? 'application/octet-stream',
      'content-security-policy': "default-src 'self'; style-src 'self'",
    });
    response.end(body);
  } catch {
    response.writeHead(404).end();
  }
}

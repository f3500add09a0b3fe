import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { describe, expect, it } from 'vitest';
import { listenLocally } from '../../src/cli/remote/local-port.ts';
import { browserCommand } from '../../src/cli/remote/ui/browser.ts';
import { judge, userOfConnection } from '../../src/cli/remote/ui/guard.ts';

describe('the local port of the web UI', () => {
  const secrets = { authority: '127.0.0.1:4000', keys: ['key'], session: 'session' };
  const own = { host: secrets.authority, cookie: 'a=b; stellwerk-ui-4000=session' };
  const origin = 'http://127.0.0.1:4000';

  it.each([
    ['pass', 'a page with the cookie', 'GET', '/', {}],
    ['pass', 'a change from its own page', 'POST', '/v1/action', { origin, 'sec-fetch-site': 'same-origin' }],
    ['pass', 'a WebSocket of its own page', 'GET', '/v1/logs', { origin, upgrade: 'websocket' }],
    ['enter', 'the printed address', 'GET', '/?key=key', { cookie: '' }],
    ['refuse', 'a wrong key', 'GET', '/?key=kez', { cookie: '' }],
    ['refuse', 'a wrong cookie', 'GET', '/', { cookie: 'stellwerk-ui-4000=other' }],
    ['refuse', 'another host name', 'GET', '/?key=key', { host: 'rebound.test:4000' }],
    ['refuse', 'a script tag of another local port', 'GET', '/v1/apps', { 'sec-fetch-site': 'same-site' }],
    ['refuse', 'a change from another page', 'POST', '/v1/action', { origin: 'http://127.0.0.1:4001' }],
    ['refuse', 'a change without an origin', 'POST', '/v1/action', {}],
    ['refuse', 'a WebSocket of another page', 'GET', '/v1/logs', { origin: 'null', upgrade: 'websocket' }],
  ])('answers "%s" to %s', (kind, _what, method, url, headers) => {
    expect(judge({ method, url, headers: { ...own, ...headers } }, secrets).kind).toBe(kind);
  });

  it('finds the user of a connection', async () => {
    const server = createServer();
    const port = await listenLocally(server, 0);
    const socket = connect(port, '127.0.0.1');
    await once(socket, 'connect');
    const table = readFileSync('/proc/net/tcp', 'latin1');
    expect(userOfConnection(table, socket.localPort ?? 0, port)).toBe(process.geteuid?.());
    expect(userOfConnection(table, 1, port)).toBeNull();
    await expect(listenLocally(createServer(), port)).rejects.toThrow(`the local port ${port} is in use`);
    socket.destroy();
    server.close();
  });

  it('is opened with the program of the system, and on Linux only with a display', () => {
    expect(browserCommand('URL', 'darwin', {})).toEqual(['open', 'URL']);
    expect(browserCommand('URL', 'linux', { DISPLAY: ':0' })).toEqual(['xdg-open', 'URL']);
    expect(browserCommand('URL', 'linux', {})).toBeNull();
  });
});

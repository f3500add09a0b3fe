import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import { type ClientHttp2Session, connect, createServer as createHttp2Server } from 'node:http2';
import type { Server, Socket } from 'node:net';
import { join } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { createGunzip } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { RouterOptions } from '../../../src/apps/model/router-options.ts';
import type { Site } from '../../../src/apps/model/sites.ts';
import { requestLogOf } from '../../../src/apps/router/layout.ts';
import { selfSigned } from '../../apps/self-signed.ts';
import { freePorts } from '../../support/free-port.ts';
import { skipped } from '../../support/skipped.ts';
import { until } from '../../support/until.ts';
import { addresses, alone, type RouterHost, routerHost, routerObstacle, trustedProxy } from './router-host.ts';

const [door = 0, stickyDoor = 0, http2Door = 0, farHttp2Door = 0, shutDoor = 0, crashDoor = 0] = await freePorts(6);
const limits = { bodyBytes: 2_000_000, timeMs: 30_000 };
const brief = { limits: { ...limits, timeMs: 300 } };
const gzip = { 'accept-encoding': 'gzip' };
const grpc = { ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers' };
const hostile = `"; } $host \${uri} \\" \\n {{x}} '#\\`;
/** Both are hashes of "secret". */
const users = {
  anna: '$6$7x64/Rurf9vTHtm1$oMFEa8D8iuCN45KwHXSFRgoHSO8Bgz.eyg0vfenVtvtSxjyLefgcUHJ.WGylei9MjGwmwgwQvj9mk//zOA0/h/',
  ben: '$2b$05$abcdefghijklmnopqrstuuOQiyCxlgf/oeuTqixKmWdcYUh4Hjl0a',
};
const pages = { 404: '/files/404.html', 502: '/files/502.html', 503: '/files/503.html', 504: '/files/504.html' };

/** An app with a program at / and static files at /files. */
function app(name: string, router: RouterOptions, more: object = {}): Record<string, Site> {
  const files = { app: name, limits, router };
  return {
    [`${name}.test`]: { tls: 'off', locations: { '/': { ...files, process: 'web', door, ...more }, '/files': files } },
  };
}

const locked = { basicAuth: users, fallback: '/files/index.html', errorPages: pages };
const sites = {
  ...app('plain', {}),
  ...app('secure', { headers: { '/': { 'Strict-Transport-Security': 'max-age=60' } } }),
  '*.secure.test': app('plain', {})['plain.test'] as Site,
  'bare.secure.test': app('plain', {})['plain.test'] as Site,
  ...app('brief', { errorPages: pages }, brief),
  ...app('crash', {}, { door: crashDoor }),
  ...app('raw', { compress: false, retry: false, streamUploads: true }),
  ...app('sticky', { sticky: true }, { door: stickyDoor }),
  ...app('grpc', {}, { door: farHttp2Door, ...brief }),
  ...app('http2', { http2: ['web'] }, { door: http2Door }),
  ...app('locked', locked),
  '*.locked.test': app('locked', locked)['locked.test'] as Site,
  'api.locked.test': { tls: 'off', locations: { '/v1': { app: 'plain', process: 'web', door, limits } } } as const,
  ...app('office', { allow: ['127.0.0.5', '192.0.2.0/24', '2001:db8::/32'] }),
  ...app('slow', { rateLimit: { requests: 2, per: 'min' } }),
  ...app('spa', { fallback: '/files/index.html', errorPages: pages }, { door: shutDoor }),
  ...app('headers', {
    headers: {
      '/': { 'X-Own': hostile, 'X-Powered-By': '', 'Strict-Transport-Security': hostile },
      '/api': { 'x-own': 'api', 'Cache-Control': 'max-age=5' },
      '/files/assets': { 'Cache-Control': 'immutable' },
      '/files/index.html': { 'Cache-Control': 'no-store' },
    },
  }),
};

/** An app may have 32 open requests, and all together 38. */
const resources = { processors: 1, memoryBytes: 2 * 1024 * 1024, sourcePorts: 28_232 };

let host: RouterHost;
const programs: Server[] = [];
const sessions: ClientHttp2Session[] = [];
const received: string[] = [];
const usedSockets = new WeakSet<Socket>();
/** The latest answer that has begun and waits for the test. */
let open: ServerResponse;

function program(asked: IncomingMessage, answer: ServerResponse): void {
  const { method, url = '', headers, socket } = asked;
  const { pathname, searchParams } = new URL(url, 'http://any');
  const wasUsed = usedSockets.has(socket);
  usedSockets.add(socket);
  received.push(`${method} ${url} at ${socket.localAddress}`);
  if (pathname === '/close' || (pathname === '/stale' && wasUsed)) socket.destroy();
  else if (pathname === '/exit') {
    programs.find((each) => JSON.stringify(each.address()) === JSON.stringify(socket.address()))?.close();
    socket.destroy();
  } else if (pathname === '/echo') void textOf(asked).then((body) => answer.end(body));
  else if (pathname === '/begin') {
    open = answer.writeHead(200, Object.fromEntries(searchParams));
    open.write('first');
  } else if (pathname !== '/silent') {
    const own = {
      'content-type': 'application/json',
      'x-own': 'program',
      'x-powered-by': 'node',
      'cache-control': 'private',
    };
    answer.writeHead(Number(searchParams.get('status') ?? 200), { ...own, ...Object.fromEntries(searchParams) });
    void textOf(asked).then((body) => answer.end(JSON.stringify({ url, headers, body, address: socket.localAddress })));
  }
}

function listen(server: Server, port: number, address: string): void {
  programs.push(server.listen(port, address));
}

function http2Program(): Server {
  return createHttp2Server((asked, answer) => {
    answer.writeHead(200, { 'content-type': 'application/grpc', 'x-proto': asked.headers['x-forwarded-proto'] });
    answer.addTrailers({ 'grpc-status': '0' });
    asked.pipe(answer);
  });
}

const ask: RouterHost['ask'] = (url, options) => host.ask(url, { maxHeaderSize: 100_000, ...options });

async function seen(...asked: Parameters<typeof ask>) {
  return JSON.parse((await ask(...asked)).text);
}

async function statusOf(...asked: Parameters<typeof ask>): Promise<number> {
  return (await ask(...asked)).status;
}

function begin(name: string, path: string, headers: object, method = 'GET') {
  return request({
    port: host.http,
    host: '127.0.0.1',
    agent: false,
    path,
    method,
    headers: { host: name, ...headers },
  });
}

async function answerTo(...asked: Parameters<typeof begin>): Promise<IncomingMessage> {
  return (await once(begin(...asked).end(), 'response'))[0];
}

function overHttp2(servername: string, headers: object) {
  const session = connect(`https://127.0.0.1:${host.https}`, { servername, rejectUnauthorized: false });
  sessions.push(session);
  return session.request({ ':authority': servername, ...headers });
}

/** For a test that changes what the router serves. */
function restoreSitesAfterwards(): void {
  onTestFinished(() => host.serve({ sites, paused: {} }));
}

async function logged(name: string, line: RegExp): Promise<void> {
  const log = (): string => readFileSync(requestLogOf(host.settings, name), 'utf8');
  await until(() => line.test(log()), log);
}

describe.skipIf(skipped(routerObstacle === null, 'router options', routerObstacle ?? ''))('router options', () => {
  beforeAll(async () => {
    for (const port of [door, stickyDoor, crashDoor]) {
      for (const address of [addresses.first, addresses.second])
        listen(createServer({ maxHeaderSize: 100_000 }, program), port, address);
    }
    listen(http2Program(), http2Door, addresses.first);
    listen(http2Program(), farHttp2Door, addresses.third);
    host = await routerHost({ ...alone(), reloadPauseMs: 0, resources });
    const names = ['plain', 'brief', 'raw', 'locked', 'office', 'spa', 'headers'];
    for (const name of names) {
      for (const file of ['index', ...Object.keys(pages)]) host.put(`apps/${name}/a/site/${file}.html`, `page ${file}`);
      host.put(`apps/${name}/a/site/assets/app.js`, 'x'.repeat(2_000));
    }
    const { certificate, key } = selfSigned('DNS:secure.test');
    for (const domain of ['secure.test', '*.secure.test', 'grpc.test', 'api.locked.test'])
      host.certify(domain, certificate + key);
    const files = Object.fromEntries(names.map((name) => [name, [{ image: 'a', static: { '/files': '/site' } }]]));
    await host.serve({ sites, files });
    expect(host.router.problems()).toEqual([]);
    expect(host.output()).not.toMatch(/\[(warn|error|crit|alert|emerg)\]/);
  });
  afterAll(async () => {
    for (const session of sessions) session.destroy();
    await host.stop();
    for (const server of programs) server.close();
  });

  it.each([{}, gzip, { accept: 'text/event-stream' }])(
    'repeats a sent request only at its address: %j',
    async (headers) => {
      received.length = 0;
      expect(await statusOf('http://plain.test/close', { headers })).toBe(502);
      expect(received).toEqual(Array(2).fill(`GET /close at ${addresses.first}`));
    },
  );

  it('does not pass on a request that has ended its instance, but those that were never sent', async () => {
    received.length = 0;
    expect(await statusOf('http://crash.test/exit')).toBe(502);
    expect(received).toHaveLength(1);
    for (const headers of [{}, gzip]) {
      const answer = await ask('http://crash.test/?content-type=a/b', { method: 'POST', body: 'order', headers });
      expect(JSON.parse(answer.text)).toMatchObject({ body: 'order', address: addresses.second });
    }
  });

  it('loses no request on a stale connection', async () => {
    await until(async () => {
      received.length = 0;
      expect(await seen('http://plain.test/stale', { method: 'PUT', body: 'all' })).toMatchObject({ body: 'all' });
      return received.length === 2;
    });
  });

  it('sends a request once, on a new connection, if retry is off', async () => {
    received.length = 0;
    for (const method of ['GET', 'PUT', 'POST']) expect(await statusOf('http://raw.test/close', { method })).toBe(502);
    expect(received).toHaveLength(3);
    expect((await seen('http://raw.test/')).headers.connection).toBe('close');
  });

  it('compresses text, also behind a CDN, but no range, compressed answer or app that forbids it', async () => {
    const encodingOf = async (url: string, headers = {}) =>
      (await ask(url, { headers: { ...gzip, ...headers } })).headers['content-encoding'];
    expect((await ask('http://plain.test/?etag="a"', { headers: { ...gzip, via: '1.1 cdn' } })).headers).toMatchObject({
      'content-encoding': 'gzip',
      etag: 'W/"a"',
      vary: 'Accept-Encoding',
    });
    expect(await encodingOf('http://plain.test/files/assets/app.js', { via: '1.1 cdn' })).toBe('gzip');
    expect(await encodingOf('http://plain.test/?content-encoding=br')).toBe('br');
    expect(await encodingOf('http://plain.test/', { range: 'bytes=0-' })).toBeUndefined();
    for (const url of ['plain.test/?status=206', 'plain.test/a.zip', 'raw.test/', 'raw.test/files/assets/app.js'])
      expect(await encodingOf(`http://${url}`), url).toBeUndefined();
  });

  it('sends the range of a static file that it would otherwise compress', async () => {
    const url = 'http://plain.test/files/assets/app.js';
    const { text } = await ask(url);
    expect(await ask(url, { headers: { ...gzip, range: 'bytes=2-9' } })).toMatchObject({
      status: 206,
      text: text.slice(2, 10),
    });
  });

  it.each([
    ['text/event-stream', false],
    ['application/x-ndjson', false],
    ['text/html', true],
  ])('passes on the beginning of %s before the rest exists', async (type, isCompressed) => {
    const answer = await answerTo('plain.test', `/begin?content-type=${type}`, gzip);
    expect(answer.headers['content-encoding']).toBe(isCompressed ? 'gzip' : undefined);
    expect(String(await once(isCompressed ? answer.pipe(createGunzip()) : answer, 'data'))).toBe('first');
    open.end();
  });

  it('lets an event stream be silent whatever else Accept lists', async () => {
    const answer = await answerTo('brief.test', '/begin', { accept: 'application/json, text/event-stream' }, 'POST');
    expect(await ask('http://brief.test/silent')).toMatchObject({ status: 504, text: 'page 504' });
    await sleep(100);
    open.end(' last');
    expect(await textOf(answer)).toBe('first last');
  });

  it.each(['POST', 'PUT'])('streams the body of a %s', async (method) => {
    received.length = 0;
    const upload = begin('raw.test', '/echo', {}, method);
    upload.write('first');
    await until(() => received.length > 0);
    expect(await textOf((await once(upload.end(' last'), 'response'))[0])).toBe('first last');
  });

  it('carries a gRPC stream in both directions, through silence, with trailers and without a key', async () => {
    const call = overHttp2('grpc.test', grpc);
    for (const message of ['one', 'two']) {
      call.write(message);
      expect(String(await once(call, 'data'))).toBe(message);
      await sleep(400);
    }
    expect((await once(call.end(), 'trailers'))[0]).toMatchObject({ 'grpc-status': '0' });
  });

  it('speaks HTTP/2 to a program that knows nothing else', async () => {
    expect(await ask('http://http2.test/')).toMatchObject({ status: 200, headers: { 'x-proto': 'http' } });
    expect((await ask('http://http2.test/', { method: 'PUT', body: 'all' })).text).toBe('all');
  });

  it('accepts 32 KiB in a URL and in the headers of both directions', async () => {
    const long = 'x'.repeat(32 * 1024);
    const answer = await ask(`http://plain.test/?set-cookie=${long}`, { headers: { cookie: long } });
    expect([answer.headers['set-cookie'], JSON.parse(answer.text).headers.cookie]).toEqual([[long], long]);
    for (const headers of [{ ':path': `/${long}` }, { cookie: long }])
      expect(await textOf(overHttp2('secure.test', headers))).toContain(long);
  });

  it('passes headers with underscores, except other spellings of its own', async () => {
    const forged = [
      'X_Forwarded_For',
      'X-Forwarded_Proto',
      'x_forwarded-host',
      'X_Real_IP',
      'X_Request_Id',
      'Content_Length',
    ];
    const headers = Object.fromEntries(['api_key', ...forged].map((name) => [name, '1']));
    const names = Object.keys((await seen('http://plain.test/', { headers })).headers);
    expect(names.filter((name) => name.includes('_'))).toEqual(['api_key']);
  });

  it('logs what it refuses, and not as an answer of the process', async () => {
    const tooLong = 'x'.repeat(41 * 1024);
    await ask('http://plain.test/large', { headers: { cookie: tooLong } });
    await logged('plain', / - 400 .*\/large/);
    await ask('http://plain.test/body', { method: 'POST', headers: { 'content-length': 3_000_000 } });
    await logged('plain', / - 413 .*\/body/);
    await ask('http://plain.test/?status=403');
    await logged('plain', / web 403 /);
    expect([await statusOf('http://unknown.test/'), await statusOf(`http://plain.test/${tooLong}`)]).toEqual([
      421, 414,
    ]);
    await until(() => / - 421 .*unknown.test.* - 414 /s.test(host.output()), host.output);
  });

  it('keeps a client with the cookie on one instance', async () => {
    const found = new Set<string>();
    await until(async () => {
      const first = await ask('http://sticky.test/');
      const headers = { cookie: first.headers['set-cookie']?.[0]?.split(';')[0] ?? '' };
      const { address } = JSON.parse(first.text);
      for (const more of [{}, { method: 'POST' }, { headers: { ...headers, accept: 'text/event-stream' } }]) {
        const next = await ask('http://sticky.test/', { headers, ...more });
        expect([JSON.parse(next.text).address, next.headers['set-cookie']]).toEqual([address, undefined]);
      }
      return found.add(address).size === 2;
    });
  });

  const everyWay = [
    ...['/', '/files/', '/files/assets/app.js', '/files/page', '/files/none.js', '/files/404.html'].map(
      (path) => [path, {}] as const,
    ),
    ...[gzip, { accept: 'text/event-stream' }, { upgrade: 'websocket' }, { 'content-type': 'application/grpc' }].map(
      (headers) => ['/', headers] as const,
    ),
  ];

  it('asks for the password on every way into an app, and changes it without a reload', async () => {
    restoreSitesAfterwards();
    for (const [path, headers] of everyWay) {
      for (const name of ['locked.test', 'a.locked.test'])
        expect(await statusOf(`http://${name}${path}`, { headers, auth: 'anna:wrong' }), path).toBe(401);
    }
    const tls = { rejectUnauthorized: false };
    expect([
      await statusOf('https://api.locked.test/', tls),
      await statusOf('https://api.locked.test/v1', tls),
    ]).toEqual([401, 200]);
    for (const auth of ['anna:secret', 'ben:secret']) expect(await statusOf('http://locked.test/', { auth })).toBe(200);
    await logged('locked', / - 401 /);
    const worker = await host.lastWorker();
    const changed = JSON.parse(JSON.stringify(sites).replaceAll('"anna"', '"carl"'));
    await host.serve({ sites: changed, paused: { locked: 'private' } });
    expect(await statusOf('http://locked.test/', { auth: 'anna:secret' })).toBe(401);
    expect(await statusOf('http://locked.test/', { auth: 'carl:secret' })).toBe(503);
    expect(await host.lastWorker()).toBe(worker);
  });

  it('admits only listed addresses, and believes only a trusted proxy about them', async () => {
    const from = (client: string, localAddress = trustedProxy) =>
      statusOf('http://office.test/', { localAddress, headers: { 'x-forwarded-for': client } });
    for (const [path, headers] of everyWay)
      expect(await statusOf(`http://office.test${path}`, { headers }), path).toBe(403);
    for (const client of ['192.0.2.7', '2001:db8::1']) expect(await from(client), client).toBe(200);
    for (const client of ['192.0.2.7, 198.51.100.1', '2001:db9::1']) expect(await from(client), client).toBe(403);
    expect([await from('192.0.2.7', '127.0.0.1'), await from('', '127.0.0.5')]).toEqual([403, 200]);
    await logged('office', / - 403 /);
  });

  it('limits the rate of each client', async () => {
    const from = (client: string) =>
      ask('http://slow.test/', { localAddress: trustedProxy, headers: { ...gzip, 'x-forwarded-for': client } });
    for (const client of ['2001:db8:1:1::1', '2001:db8:1:1::2', '192.0.2.1'])
      expect((await from(client)).status).toBe(200);
    expect(await from('2001:db8:1:1::3')).toMatchObject({ status: 429, headers: { 'retry-after': '30' } });
    await logged('slow', / - 429 /);
  });

  it('replaces response headers, by path, and keeps their values as text', async () => {
    const headersOf = async (path: string) => (await ask(`http://headers.test${path}`)).headers;
    const root = await headersOf('/apiary');
    expect(root).toMatchObject({ 'x-own': hostile, 'cache-control': 'private' });
    expect([root['x-powered-by'], root['strict-transport-security']]).toEqual([undefined, undefined]);
    expect(await headersOf('/api/a')).toMatchObject({ 'x-own': 'api', 'cache-control': 'max-age=5' });
    expect(await headersOf('/api?status=500')).toMatchObject({ 'x-own': 'api', 'cache-control': 'private' });
    expect(await headersOf('/files/assets/app.js')).toMatchObject({ 'x-own': hostile, 'cache-control': 'immutable' });
    expect((await headersOf('/files/assets/none.js'))['cache-control']).toBeUndefined();
    expect((await headersOf('/files/'))['cache-control']).toBe('no-store');
    expect((await headersOf('/files/404.html'))['cache-control']).toBe('no-cache');
    const secure = await ask('https://secure.test/', { rejectUnauthorized: false });
    expect(secure.headers['strict-transport-security']).toBe('max-age=60');
  });

  it('shows the fallback page for unknown pages, and own pages for errors', async () => {
    const browser = { headers: { accept: 'text/html' } };
    for (const path of ['users/7?a', 'users/jane.doe', 'assets/'])
      expect(await ask(`http://spa.test/files/${path}`, browser)).toMatchObject({ status: 200, text: 'page index' });
    expect(await ask('http://spa.test/files/none.js', browser)).toMatchObject({ status: 404, text: 'page 404' });
    expect(await statusOf('http://spa.test/files/none.bin')).toBe(404);
    expect(await ask('http://spa.test/', { method: 'POST', body: 'order' })).toMatchObject({
      status: 503,
      text: 'page 503',
      headers: { 'content-type': 'text/html', 'retry-after': '5' },
    });
    expect(await seen('http://spa.test/', { headers: { accept: 'application/json' } })).toEqual({
      error: 'spa is starting',
    });
    expect(await ask('http://brief.test/close')).toMatchObject({ status: 502, text: 'page 502' });
  });

  it.each([
    { 'x-forwarded-proto': 'https' },
    { forwarded: 'for=192.0.2.1;proto=https, for=10.0.0.1;proto=http' },
    { 'cf-visitor': '{"scheme":"https"}', 'x-forwarded-proto': 'http' },
    { 'cloudfront-forwarded-proto': 'https' },
  ])('believes a CDN about https if the domain has a certificate: %j', async (headers) => {
    expect((await seen('http://secure.test/', { headers })).headers['x-forwarded-proto']).toBe('https');
    expect((await seen('http://plain.test/', { headers })).headers['x-forwarded-proto']).toBe('http');
    expect(await statusOf('http://secure.test/', { headers: { 'x-forwarded-proto': 'http' } })).toBe(308);
  });

  it('refuses https for a domain without a certificate, also below a wildcard that has one', async () => {
    const tls = { rejectUnauthorized: false };
    expect([await statusOf('http://any.secure.test/'), await statusOf('http://a.b.secure.test/')]).toEqual([308, 421]);
    expect(await statusOf('https://any.secure.test/', tls)).toBe(200);
    for (const name of ['plain.test', 'bare.secure.test']) {
      await expect(ask(`https://${name}/`, tls), name).rejects.toThrow(/alert/);
      expect(await statusOf(`https://${name}/`, { ...tls, servername: 'secure.test' }), name).toBe(421);
    }
  });

  it('keeps a reserve for each door while other apps have all connections, and names them', async () => {
    const held: IncomingMessage[] = [];
    /** Returns the number of streams that were accepted. */
    async function fill(name: string): Promise<number> {
      for (let count = 0; ; count++) {
        const answer = await answerTo(name, '/begin', { accept: 'application/json, text/event-stream' });
        if (answer.statusCode === 200) held.push(answer.on('error', () => {}));
        else {
          expect([answer.statusCode, answer.headers['retry-after']]).toEqual([503, '5']);
          expect(await textOf(answer)).toContain('has too many open requests');
          return count;
        }
      }
    }
    onTestFinished(() => {
      for (const answer of held) answer.destroy();
    });
    const first = await fill('sticky.test');
    expect(first).toBeGreaterThan(32);
    const overload = await until(host.router.overload);
    expect(overload).toMatchObject({ refused: ['sticky'], app: 32, shared: 38 });
    expect(overload.holders[0]?.app).toBe('sticky');
    expect(await fill('headers.test')).toBeGreaterThan(8);
    // The apps of this file share a door, whose reserve is now taken. These have others.
    expect((await ask('http://http2.test/', { method: 'PUT', body: 'all' })).text).toBe('all');
    expect(await statusOf('http://http2.test/')).toBe(200);
    expect(await statusOf('http://plain.test/files/')).toBe(200);
    // This frees only the reserve.
    for (const answer of held.splice(first + 38 - 32)) answer.destroy();
    await until(async () => (await statusOf('http://plain.test/')) === 200);
    await until(async () => (await ask('http://plain.test/echo', { ...gzip, method: 'POST', body: 'a' })).text === 'a');
    await until(async () => (await ask('http://raw.test/echo', { method: 'POST', body: 'b' })).text === 'b');
    await until(async () => (await statusOf('http://locked.test/')) === 401);
  });

  it('does not serve a paused app again while its site is removed', async () => {
    restoreSitesAfterwards();
    await host.serve({ sites, paused: { plain: '' } });
    const removal = host.serve({ sites: app('raw', {}), paused: {} });
    const statuses = new Set<number | null>();
    // The reload may close a connection.
    await until(async () => statuses.add(await statusOf('http://plain.test/').catch(() => null)).has(421));
    await removal;
    expect([...statuses].filter((status) => status !== null).sort()).toEqual([421, 503]);
  });

  it('does not serve a paused app again while the last site is removed', async () => {
    await host.serve({ sites: app('plain', {}), paused: { plain: '' } });
    const removal = host.serve({ sites: {}, paused: {} });
    const statuses = new Set<number | null>();
    await until(async () => statuses.add(await statusOf('http://plain.test/').catch(() => null)).has(null));
    await removal;
    expect([...statuses]).not.toContain(200);
    await host.serve({ sites, paused: {} });
    expect(await statusOf('http://plain.test/')).toBe(200);
  });

  it('reports a restricted app that an older template does not serve', async () => {
    const template = 'config/templates/stellwerk/router/server.hbs';
    const original = readFileSync(join(host.tree.dir, template), 'utf8');
    onTestFinished(async () => {
      // nginx has closed the inherited sockets that this template lacks, and gets them again only at its next start.
      await host.serve({ sites: {}, paused: {} });
      await until(async () => (await host.tree.status()).containers.length === 0);
      host.put(template, original);
      await host.serve({ sites, paused: {} });
    });
    host.put(
      template,
      `server {
        server_name {{domain}};
        listen {{@root.machine.apps.router.http}};
        add_header Stellwerk-Router {{@root.machine.router.version}} always;
        {{#each locations}}location {{prefix}}/ { return 200; }{{/each}}
      }`,
    );
    await host.serve({ sites: { ...app('plain', {}), ...app('locked', locked) }, paused: {} });
    expect([await statusOf('http://plain.test/'), await statusOf('http://locked.test/')]).toEqual([200, 404]);
    await until(() => host.router.problems().join().includes('does not serve locked'), host.router.problems);
  });
});

import { once } from 'node:events';
import {
  appendFileSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import type { RouterRole, Site, SiteLocation } from '../../../src/apps/model/sites.ts';
import { requestLogOf, routerPath } from '../../../src/apps/router/layout.ts';
import { fullLogBytes } from '../../../src/apps/router/request-logs.ts';
import { sampleFile } from '../../../src/apps/router/samples.ts';
import { freePorts } from '../../support/free-port.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { until } from '../../support/until.ts';
import {
  addresses,
  alone,
  type RouterHost,
  reusesForPost,
  routerHost,
  routerObstacle,
  trustedProxy,
} from './router-host.ts';

const [door = 0, farDoor = 0, shutDoor = 0] = await freePorts(3);
const limits = { bodyBytes: 2_000_000, timeMs: 30_000 };
const reloadPauseMs = 2_000;
const post = { method: 'POST', body: 'order' };
const wantsJson = { headers: { accept: 'application/json' } };

function site(locations: Site['locations']): Site {
  return { tls: 'off', locations };
}

function web(app: string, port = door): SiteLocation {
  return { app, process: 'web', door: port, limits };
}

const sites: RouterRole['sites'] = {
  'shop.test': site({ '/': web('shop'), '/assets': { app: 'shop', limits }, '/blog': web('blog', farDoor) }),
  'www.shop.test': { ...site({}), redirect: 'shop.test/blog' },
  '*.wild.test': site({ '/': web('wild') }),
  'api.wild.test': site({ '/v1': web('blog', farDoor) }),
  'down.test': site({ '/': web('down', shutDoor) }),
  'brief.test': site({ '/': { ...web('brief'), limits: { bodyBytes: 10, timeMs: 300 } } }),
  'nap.test': site({ '/': { ...web('nap'), wakes: true, router: { streamUploads: true } } }),
  'docs.test': site({ '/': { app: 'docs', limits } }),
  'counted.test': site({ '/': web('counted') }),
};

let host: RouterHost;
const programs: Server[] = [];
const received: string[] = [];

async function program(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { method, url, headers, socket } = request;
  const body = await textOf(request);
  received.push(`${method} ${url}`);
  if (url === '/crash' && socket.localAddress === addresses.first) socket.destroy();
  else if (url !== '/silent') {
    response.statusCode = url === '/error' ? 503 : 200;
    response.end(
      JSON.stringify({ method, url, headers, bytes: body.length, door: socket.localPort, from: socket.remotePort }),
    );
  }
}

async function seen(...request: Parameters<RouterHost['ask']>) {
  return JSON.parse((await host.ask(...request)).text);
}

async function statusOf(...request: Parameters<RouterHost['ask']>): Promise<number> {
  return (await host.ask(...request)).status;
}

describe.skipIf(skipped(routerObstacle === null, 'the router', routerObstacle ?? ''))('the router', () => {
  beforeAll(async () => {
    for (const [port, address] of [
      [door, addresses.first],
      [door, addresses.second],
      [farDoor, addresses.third],
    ] as const) {
      const server = createServer(program).listen(port, address);
      new WebSocketServer({ server }).on('connection', (socket) => socket.on('message', (data) => socket.send(data)));
      programs.push(server);
    }
    host = await routerHost({ ...alone(), reloadPauseMs });
  });
  afterAll(async () => {
    await host.stop();
    for (const server of programs) server.close();
  });

  const step = story();

  step('starts with the first site', async () => {
    await host.serve({});
    expect(await host.tree.status()).toMatchObject({ containers: [], sockets: [] });
    await host.serve({ sites });
    expect(await seen('http://shop.test/a%2Fb//c?d=%20')).toMatchObject({ url: '/a%2Fb//c?d=%20' });
    expect(await seen('http://nap.test/', post)).toMatchObject({ bytes: 5 });
    expect(host.output()).not.toMatch(/\[(warn|error|crit|alert|emerg)\]/);
    expect(readFileSync(`/proc/${await host.lastWorker()}/maps`, 'utf8')).toContain('/trim-at-fork.so');
  });

  step('prefers the longest path of the exact domain, then a wildcard, and refuses unknown names', async () => {
    const doors = {
      'shop.test/blog': farDoor,
      'shop.test/blog/1': farDoor,
      'shop.test/blogger': door,
      'api.wild.test/v1/x': farDoor,
      'api.wild.test/v2': door,
      'other.wild.test/v1': door,
    };
    for (const [url, expected] of Object.entries(doors)) expect((await seen(`http://${url}`)).door, url).toBe(expected);
    expect(await statusOf('http://unknown.test/')).toBe(421);
    expect(await host.ask('http://www.shop.test/1?a')).toMatchObject({
      status: 308,
      headers: { location: 'http://shop.test/blog/1?a' },
    });
  });

  step('believes forwarding headers only from a trusted proxy', async () => {
    const headers = { 'x-forwarded-for': '192.0.2.7', 'x-forwarded-proto': 'https', 'x-request-id': 'mine' };
    expect((await seen('http://shop.test:8080/', { headers })).headers).toEqual({
      host: 'shop.test:8080',
      'x-forwarded-for': '127.0.0.1',
      'x-forwarded-proto': 'http',
      'x-request-id': expect.stringMatching(/^[0-9a-f]{32}$/),
    });
    expect((await seen('http://shop.test/', { headers, localAddress: trustedProxy })).headers).toMatchObject({
      ...headers,
      'x-forwarded-for': `192.0.2.7, ${trustedProxy}`,
    });
  });

  step('repeats a POST only if it was not sent', async () => {
    expect(await seen('http://shop.test/blog', post)).toMatchObject({ bytes: 5 });
    expect(await statusOf('http://shop.test/crash', post)).toBe(502);
    expect(received.filter((line) => line === 'POST /crash')).toHaveLength(1);
  });

  step('reuses the connection of a POST that has just ended, but never one that was kept for GET', async () => {
    const portsOf = async (options: object) =>
      (await Promise.all(Array.from({ length: 20 }, () => seen('http://shop.test/', options)))).map(({ from }) => from);
    await until(async () => {
      const [kept, ports] = [await portsOf({}), [...(await portsOf(post)), ...(await portsOf(post))]];
      expect(ports.filter((port) => kept.includes(port))).toEqual([]);
      return new Set(ports).size < ports.length === reusesForPost();
    });
  });

  step('says that an app is starting while no instance is ready', async () => {
    expect(await host.ask('http://down.test/a.png', post)).toMatchObject({
      status: 503,
      headers: { 'retry-after': '5', 'content-type': 'text/html; charset=utf-8' },
      text: expect.stringContaining('down is starting'),
    });
    expect(await seen('http://down.test/', wantsJson)).toEqual({ error: 'down is starting' });
    expect(await statusOf('http://down.test/', { headers: { accept: 'text/event-stream' } })).toBe(503);
  });

  step('applies the limits of an app, but lets a WebSocket be silent for longer', async () => {
    const socket = new WebSocket(`ws://127.0.0.1:${host.http}/`, { headers: { host: 'brief.test' } });
    await once(socket, 'open');
    expect(await statusOf('http://brief.test/', { ...post, body: 'x'.repeat(11) })).toBe(413);
    expect(await seen('http://shop.test/', { ...post, body: 'x'.repeat(1_500_000) })).toMatchObject({
      bytes: 1_500_000,
    });
    const events = { ...post, headers: { accept: 'text/event-stream' } };
    expect(await seen('http://shop.test/a?b', events)).toMatchObject({ method: 'POST', url: '/a?b', bytes: 5 });
    expect(await statusOf('http://brief.test/silent')).toBe(504);
    await sleep(100);
    socket.send('still there');
    expect(String((await once(socket, 'message'))[0])).toBe('still there');
    socket.terminate();
  });

  step('pauses an app and marks a drained host without a reload', async () => {
    const worker = await host.lastWorker();
    await until(() => existsSync(routerPath(host.settings, 'open')));
    const message = 'Back at <b>5</b>"; $host }';
    await host.serve({ paused: { shop: message }, drained: true });
    expect(await host.ask('http://shop.test/', post)).toMatchObject({
      status: 503,
      headers: { 'content-type': 'text/html' },
      text: expect.stringContaining('Back at &#60;b&#62;5&#60;/b&#62;"; $host }'),
    });
    expect(await seen('http://shop.test/assets/a.js', wantsJson)).toEqual({ error: 'shop is paused', message });
    expect(await statusOf('http://shop.test/blog')).toBe(200);
    expect(await statusOf('http://unknown.test/.well-known/stellwerk/ready')).toBe(503);
    await host.serve({ paused: {}, drained: false });
    expect(await statusOf('http://shop.test/')).toBe(200);
    expect(await statusOf('http://shop.test/.well-known/stellwerk/ready')).toBe(200);
    expect(await host.lastWorker()).toBe(worker);
  });

  step('sends samples to their addresses without a reload', async () => {
    const log = (): string => readFileSync(requestLogOf(host.settings, 'wild'), 'utf8');
    host.router.sample([sampleFile(door, addresses.second)]);
    await until(async () => {
      await Promise.all(Array.from({ length: 20 }, () => host.ask('http://a.wild.test/')));
      return log().includes(`" ${addresses.second}/first\n`);
    });
    host.router.sample([]);
  });

  step('switches static files when their image arrives, keeps earlier ones and does not reload', async () => {
    const worker = await host.lastWorker();
    expect(await statusOf('http://shop.test/assets/app.js')).toBe(503);
    for (const image of ['a', 'b', 'coming']) {
      for (const name of ['app.js', `only ${image}.css`]) host.put(`apps/shop/${image}/work/dist/${name}`, image);
    }
    host.schedule({
      files: {
        shop: ['c', 'b', 'a'].map((image) => ({
          image,
          static: { '/assets': '/work/dist' },
          ...(image === 'a' && { former: true as const }),
        })),
      },
    });
    await host.rendered();
    expect(host.router.isServing()).toBe(false);
    expect((await host.ask('http://shop.test/assets/app.js')).text).toBe('b');
    renameSync(join(host.settings.images, 'shop/coming'), join(host.settings.images, 'shop/c'));
    await until(host.router.isServing);
    expect(await host.ask('http://shop.test/assets/app.js')).toMatchObject({
      text: 'coming',
      headers: { 'content-type': 'text/javascript; charset=utf-8', 'cache-control': 'no-cache' },
    });
    for (const text of ['a', 'b']) {
      expect(await host.ask(`http://shop.test/assets/only%20${text}.css?v`)).toMatchObject({ status: 200, text });
    }
    expect(await statusOf('http://shop.test/assets/none.js')).toBe(404);
    const ofFormer = {
      'internal.html': 404,
      'report.pdf': 404,
      'IMG_20240101.jpg': 404,
      'passport-scan2024.jpg': 404,
      'logo.3f2a9c1e.png': 200,
      'logo-BxK3_f9a.svg': 200,
      'font.woff2': 200,
    };
    for (const [name, status] of Object.entries(ofFormer)) {
      host.put(`apps/shop/a/work/dist/${name}`, 'former');
      expect(await statusOf(`http://shop.test/assets/${name}`), name).toBe(status);
    }
    expect(await host.lastWorker()).toBe(worker);
  });

  step('gives static files their types, and finds pages without their extension', async () => {
    const headers = { '/data': { 'Content-Type': 'application/json' }, '/about': { 'X-Page': 'about' } };
    const association = '.well-known/apple-app-site-association';
    const types = {
      'notes.txt': 'text/plain; charset=utf-8',
      'about.html': 'text/html; charset=utf-8',
      'book.epub': 'application/epub+zip',
      'data/feed.txt': 'application/json',
      [association]: 'application/json',
      LICENSE: 'application/octet-stream',
    };
    const others = ['LICENSE.html', 'blog.html', 'blog/first.html', 'guide/index.html'];
    for (const name of [...Object.keys(types), ...others]) host.put(`apps/typed/a/www/${name}`, name);
    const files = { app: 'typed', limits, router: { headers } };
    await host.serve({
      sites: { ...sites, 'typed.test': site({ '/': files, '/v2': files }) },
      files: { typed: [{ image: 'a', static: { '/': '/www', '/v2': '/www' } }] },
    });
    const get = (path: string) => host.ask(`http://typed.test/${path}`);
    for (const [text, type] of Object.entries(types))
      expect(await get(text)).toMatchObject({ text, headers: { 'content-type': type } });
    const page = { 'content-type': 'text/html; charset=utf-8', 'x-page': 'about' };
    expect(await get('about?a=1')).toMatchObject({ status: 200, text: 'about.html', headers: page });
    for (const name of ['blog', 'blog/first'])
      for (const prefix of ['', 'v2/']) expect(await get(prefix + name)).toMatchObject({ text: `${name}.html` });
    expect(await get('guide')).toMatchObject({ status: 301, headers: { location: '/guide/' } });
    symlinkSync('about.html', join(host.settings.images, 'typed/a/www/linked.html'));
    for (const path of ['linked', 'none']) expect((await get(path)).status).toBe(404);
    await host.serve({ sites });
  });

  step('sends the range of a page without its extension, and of a file of another release', async () => {
    const files = {
      'c/about.html': 'about',
      'c/both': 'both',
      'c/both.html': 'page',
      'b/next.css': 'next',
      'a/old.css': 'former',
      'a/old.html': 'gone',
    };
    for (const [name, text] of Object.entries(files))
      host.put(`apps/ranged/${name.replace('/', '/www/')}`, text.padEnd(2_000));
    const location = { app: 'ranged', limits };
    await host.serve({
      sites: { ...sites, 'ranged.test': site({ '/': location, '/v2': location }) },
      files: {
        ranged: ['c', 'b', 'a'].map((image) => ({
          image,
          static: { '/': '/www', '/v2': '/www' },
          ...(image === 'a' && { former: true as const }),
        })),
      },
    });
    const gzip = { 'accept-encoding': 'gzip' };
    for (const prefix of ['', 'v2/']) {
      const get = (path: string, headers: object) =>
        host.ask(`http://ranged.test/${prefix}${path}`, { headers: { ...gzip, ...headers } });
      for (const [path, text] of Object.entries({ about: 'bou', both: 'oth', 'next.css': 'ext', 'old.css': 'orm' }))
        expect(await get(path, { range: 'bytes=1-3' }), path).toMatchObject({ status: 206, text });
      for (const path of ['about', 'next.css', 'old.css'])
        expect((await get(path, {})).headers['content-encoding'], path).toBe('gzip');
      for (const path of ['old.html', 'none']) expect((await get(path, { range: 'bytes=1-3' })).status, path).toBe(404);
    }
    await host.serve({ sites });
  });

  step('keeps no former files after a purge, also without the image that serves', async () => {
    const files = (...all: readonly { readonly image: string; readonly purged?: true }[]) => {
      host.schedule({ files: { shop: all.map((each) => ({ ...each, static: { '/assets': '/work/dist' } })) } });
      return host.rendered();
    };
    await files({ image: 'late', purged: true });
    await until(async () => (await statusOf('http://shop.test/assets/only%20a.css')) === 503);
    await files({ image: 'c', purged: true });
    await until(async () => (await statusOf('http://shop.test/assets/only%20a.css')) === 404);
    expect(await statusOf('http://shop.test/assets/app.js')).toBe(200);
  });

  step('serves nothing from outside a static folder', async () => {
    host.put('apps/docs/a/site/guide/index.html', 'guide');
    host.put('apps/docs/a/site/linked/other', '');
    host.put('apps/docs/a/private', 'private');
    const links = {
      'site/file': '/router/nginx.conf',
      'site/folder': '/router',
      'site/up': '../private',
      'site/linked/index.html': '/router/nginx.conf',
      inside: '/site',
      outside: '/router',
    };
    for (const [path, target] of Object.entries(links)) symlinkSync(target, join(host.settings.images, 'docs/a', path));
    const serve = (...folders: string[]) =>
      host.serve({ files: { docs: folders.map((folder) => ({ image: 'a', static: { '/': folder } })) } });
    await serve('/inside', '/site', '/site');
    expect((await host.ask('http://docs.test/guide/')).text).toBe('guide');
    expect((await host.ask('http://docs.test/guide')).headers.location).toBe('/guide/');
    for (const path of ['file', 'folder/nginx.conf', 'up', 'linked/']) {
      expect(await statusOf(`http://docs.test/${path}`), path).toBe(404);
    }
    await serve('/outside', '/../../../router');
    expect(await statusOf('http://docs.test/nginx.conf')).toBe(404);
  });

  step('counts requests and errors, but not the pause page, also across a rotation of the log', async () => {
    const log = requestLogOf(host.settings, 'counted');
    const counts = () => host.router.requests('counted', 'web', 0, Date.now() + 1);
    await host.serve({ paused: { counted: '' } });
    await host.ask('http://counted.test/');
    await host.serve({ paused: {} });
    expect(await seen('http://counted.test/error')).toMatchObject({ url: '/error' });
    await until(() => readFileSync(log, 'utf8').includes('/error'));
    expect(readFileSync(log, 'utf8')).toMatch(/^[\d.]+ web 503 [\d.]+ 127.0.0.1 counted.test "GET \/error HTTP\/1.1"/m);
    appendFileSync(log, `${'-'.repeat(1023)}\n`.repeat(fullLogBytes / 1024));
    let requests = 1;
    await until(async () => {
      await host.ask('http://counted.test/');
      requests += 1;
      return existsSync(`${log}.1`) && Boolean(statSync(log, { throwIfNoEntry: false })?.size);
    });
    await until(() => counts()?.requests === requests, counts);
    expect(counts()).toMatchObject({ requests, errors: 1, accepted: requests - 1 });
    expect(host.router.metrics()).toContainEqual(
      expect.objectContaining({ name: 'http.requests', labels: { app: 'counted', process: 'web' }, value: requests }),
    );
  });

  step('omits invalid names and serves the others', async () => {
    const longest = `${`${'a'.repeat(63)}.`.repeat(3)}${'a'.repeat(56)}.test`;
    const odd = `/~a@b+c,d=e:f/${'g'.repeat(186)}`;
    const invalid = {
      'a.test; }': site({ '/': web('bad') }),
      'path.test': site({ '/a { }': web('bad'), '/$host': web('bad'), '/.well-known/stellwerk/ready': web('bad') }),
      'to.test': { ...site({}), redirect: 'a.test/";' },
    };
    await host.serve({
      sites: { ...sites, ...invalid, [longest]: site({ [odd]: web('long'), '/c++': { app: 'long', limits } }) },
    });
    expect(await statusOf(`http://${longest}${odd}`)).toBe(200);
    expect(host.router.problems()).toHaveLength(5);
    await host.serve({ sites: { ...sites, _: site({ '/': web('any') }) } });
    expect(await statusOf('http://unknown.test/')).toBe(200);
  });

  step('keeps its configuration if a template is broken, and refuses no connection while it is restarted', async () => {
    const template = join(host.tree.dir, 'config/templates/stellwerk/router/nginx.conf.hbs');
    const original = readFileSync(template);
    appendFileSync(template, 'nonsense on;\n');
    host.schedule({ sites });
    expect(await host.rendered()).toMatch(/unknown directive "nonsense" in nginx.conf:\d+/);
    const pid = await host.tree.until('nginx', ({ containers }) => containers[0]?.pid);
    const worker = await host.lastWorker();
    process.kill(pid, 'SIGKILL');
    await until(() => !existsSync(`/proc/${worker}`));
    expect(await statusOf('http://unknown.test/')).toBe(200);
    writeFileSync(template, original);
  });

  step('is restarted by the tree if a worker is stopped', async () => {
    const worker = Number(await host.lastWorker());
    process.kill(worker, 'SIGSTOP');
    await until(() => !existsSync(`/proc/${worker}`), host.tree.log);
    expect((await host.tree.status()).freezes).toMatchObject([{ daemon: 'router', kind: 'stopped' }]);
    expect(await statusOf('http://shop.test/')).toBe(200);
  });

  step('ends with the last site and removes its logs', async () => {
    await host.serve({ sites: {} });
    await host.tree.until('no nginx', ({ containers, sockets }) => containers.length + sockets.length === 0);
    expect(readdirSync(routerPath(host.settings, 'log'))).toEqual([]);
    expect(host.router.metrics()).toEqual([]);
  });
});

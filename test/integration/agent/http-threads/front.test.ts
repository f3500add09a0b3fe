import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { BroadcastChannel } from 'node:worker_threads';
import { afterAll, afterEach, describe, expect, test } from 'vitest';
import { type FrontOptions, startFront } from '../../../../src/agent/http-threads/front.ts';
import { json, type Route, type Stream } from '../../../../src/http/route.ts';
import { auditRoute } from '../../../../src/verwalter/api/audit-route.ts';
import { openAuditLog } from '../../../../src/verwalter/log/audit-log.ts';
import { defaultLogKeep } from '../../../../src/verwalter/log/retention.ts';
import { bundleThread } from '../../../agent/http-threads/bundle.ts';
import { ask } from '../../../http/ask.ts';
import { WebSocket } from '../../../http/websocket.ts';
import { scratchFolder } from '../../../support/scratch.ts';
import { untilPasses } from '../../../support/until.ts';

const worker = await bundleThread('test/agent/http-threads/failing-worker.ts');
afterAll(worker.remove);
const stops: (() => unknown)[] = [];
afterEach(async () => {
  for (const stop of stops.splice(0).reverse()) await stop();
});

const start = async (options: Partial<FrontOptions>) => {
  const front = await startFront({ host: '127.0.0.1', port: 0, routes: [], workerUrl: worker.url, ...options });
  stops.push(() => front.stop(1));
  return front;
};
const route = (path: string, handle: Route['handle'], more: Partial<Route> = {}): Route => ({
  method: 'GET',
  path,
  access: 'read',
  summary: path,
  handle,
  ...more,
});

describe('equal requests', () => {
  const changing = () => {
    let tell: (what: 'scan' | 'state') => void = () => {};
    const onChange: FrontOptions['onChange'] = (listener) => {
      tell = listener;
      return () => {};
    };
    return { onChange, change: (what: 'scan' | 'state') => tell(what) };
  };

  test('are handled once until something changes', async () => {
    let handled = 0;
    const { onChange, change } = changing();
    const { port } = await start({ onChange, routes: [route('/v1/n', () => json(++handled))] });
    const texts = async (): Promise<string[]> =>
      Promise.all(Array.from({ length: 20 }, async () => (await ask({ port, path: '/v1/n' })).text));
    expect(new Set(await texts())).toEqual(new Set(['1']));
    change('scan');
    await untilPasses(async () => expect((await ask({ port, path: '/v1/n' })).text).toBe('2'));
    expect(new Set(await texts())).toEqual(new Set(['2']));
    expect((await ask({ port, path: '/v1/n?x=1' })).text).toBe('3');
  });

  test('show earlier changes by the same client', async () => {
    let value = 0;
    const { onChange } = changing();
    const set = route('/v1/set', () => json(++value), { method: 'POST', access: 'act' });
    const { port } = await start({
      onChange,
      tokens: ['secret'],
      routes: [route('/v1/value', () => json(value)), set],
    });
    for (const expected of ['0', '1', '2']) {
      expect((await ask({ port, path: '/v1/value' })).text).toBe(expected);
      await ask({ port, method: 'POST', path: '/v1/set', headers: { authorization: 'Bearer secret' } });
    }
  });

  test('for the audit log show an entry that no change has announced', async () => {
    const { dir, remove } = scratchFolder('audit-', 'disk');
    stops.push(remove);
    const log = openAuditLog({ dir, keep: defaultLogKeep, nowMs: Date.now });
    const { port } = await start({ onChange: changing().onChange, routes: [auditRoute(log)] });
    const paths = async () =>
      JSON.parse((await ask({ port, path: '/v1/audit' })).text).entries.map(({ path }: { path: string }) => path);
    expect(await paths()).toEqual([]);
    const entry = { principal: 'vera', address: '::1', method: 'POST', error: null, action: null, tookMs: 0 };
    log.note({ ...entry, path: '/v1/ui', status: 200 });
    expect(await paths()).toEqual(['/v1/ui']);
  });
});

test('requests of clients that have left are not handled', async () => {
  let handled = 0;
  const slow = route('/v1/slow/:n', () => {
    handled += 1;
    const end = performance.now() + 20;
    while (performance.now() < end);
    return json(handled);
  });
  const front = await start({ routes: [slow, route('/v1/fast', () => json('fast'))] });
  const clients = Array.from({ length: 200 }, (_, n) => {
    const socket = connect(front.port, '127.0.0.1');
    socket.on('error', () => {});
    socket.write(`GET /v1/slow/${n} HTTP/1.1\r\nhost: 127.0.0.1:${front.port}\r\n\r\n`);
    return socket;
  });
  await untilPasses(() => expect(handled).toBeGreaterThan(2));
  for (const client of clients) client.destroy();
  await Promise.all(clients.map((client) => client.closed || once(client, 'close')));
  expect((await ask({ port: front.port, path: '/v1/fast' })).text).toBe('"fast"');
  // Within a quarter of the time, 200 requests would have taken 16 s.
  expect(handled).toBeLessThan(100);
  await untilPasses(() => expect(front.counts().cancelled).toBeGreaterThan(100));
});

test('if too many requests wait, readers are refused, but changes and health checks are handled', async () => {
  let free = (): void => {};
  const held = new Promise<void>((resolve) => {
    free = resolve;
  });
  const block = (): void => {
    const end = performance.now() + 50;
    while (performance.now() < end);
  };
  const routes = [
    route('/v1/slow/:n', () => {
      block();
      return held.then(() => json('done'));
    }),
    route('/health', () => json({ ok: true })),
    route('/v1/act', () => json('acted'), { method: 'POST', access: 'act' }),
  ];
  const { port } = await start({ routes, health: ['/health'], tokens: ['secret'] });
  const replies = Array.from({ length: 600 }, (_, n) => ask({ port, path: `/v1/slow/${n}` }));
  const refused = await Promise.any(replies);
  expect(refused.status).toBe(503);
  expect(refused.headers['retry-after']).toBe('2');
  expect((await ask({ port, path: '/health' })).status).toBe(200);
  const acted = await ask({ port, method: 'POST', path: '/v1/act', headers: { authorization: 'Bearer secret' } });
  expect(acted.text).toBe('"acted"');
  free();
  const statuses = (await Promise.all(replies)).map(({ status }) => status);
  expect(new Set(statuses)).toEqual(new Set([200, 503]));
});

test('the thread with the sockets is restarted after a failure with the same port', async () => {
  const reported: string[] = [];
  const front = await start({
    routes: [route('/v1/here', () => json('here'))],
    report: (what, error) => reported.push(`${what}: ${error}`),
  });
  expect((await ask({ port: front.port, path: '/v1/here' })).status).toBe(200);
  const bug = new BroadcastChannel('front-test');
  bug.postMessage('now');
  bug.close();
  await untilPasses(() => expect(reported.join('\n')).toContain('is being restarted'));
  expect(reported.join('\n')).toContain('a bug in the thread of HTTP');
  await untilPasses(async () => expect((await ask({ port: front.port, path: '/v1/here' })).text).toBe('"here"'));
});

describe('a stream', () => {
  const senders = new Set<(message: unknown) => void>();
  const heard: string[] = [];
  const stream: Stream = {
    path: '/v1/live',
    summary: 'whatever the test says',
    open(_query, send) {
      senders.add(send);
      return { receive: (text) => heard.push(text), leave: () => senders.delete(send) };
    },
  };

  test('delivers messages between its owner and each client', async () => {
    const { port } = await start({ streams: [stream] });
    const clients = await Promise.all([1, 2, 3].map(() => WebSocket(`ws://127.0.0.1:${port}/v1/live`)));
    await untilPasses(() => expect(senders.size).toBe(3));
    const message = { n: 1 };
    for (const send of senders) send(message);
    for (const client of clients) await untilPasses(() => expect(client.messages).toEqual(['{"n":1}']));
    for (const client of clients) client.close();
    await untilPasses(() => expect(senders.size).toBe(0));
  });

  test('omits outdated messages for a slow client', async () => {
    const { port } = await start({ streams: [stream] });
    const sleeper = await WebSocket(`ws://127.0.0.1:${port}/v1/live`);
    await untilPasses(() => expect(senders.size).toBe(1));
    sleeper.pause();
    const filling = 'x'.repeat(700_000);
    for (let n = 1; n <= 60; n++) {
      for (const send of senders) send({ n, filling });
      await sleep(2);
    }
    sleeper.resume();
    await untilPasses(() => expect(JSON.parse(sleeper.messages.at(-1) ?? '{}').n).toBe(60));
    expect(sleeper.messages.length).toBeLessThan(40);
    sleeper.close();
    await untilPasses(() => expect(senders.size).toBe(0));
  });
});

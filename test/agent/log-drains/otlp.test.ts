import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import protobuf from 'protobufjs';
import { expect, it, onTestFinished } from 'vitest';
import { post } from '../../../src/cantal/sinks/push/post.ts';
import { logsUrl } from '../../../src/features/log-drains/sending/otlp.ts';
import { sinkTo } from '../../../src/features/log-drains/sending/sink.ts';
import { checkedProtocol } from '../../../src/features/log-drains/target.ts';

/** The fields of opentelemetry/proto that a drain uses. */
const request = protobuf
  .parse(`syntax = "proto3";
    message Request { repeated Logs logs = 1; }
    message Logs { Resource resource = 1; repeated Scope scopes = 2; }
    message Resource { repeated Pair attributes = 1; }
    message Pair { string key = 1; Value value = 2; }
    message Value { string text = 1; }
    message Scope { repeated Record records = 2; }
    message Record { fixed64 time = 1; Value body = 5; }`)
  .root.lookupType('Request');

async function send(status: number, { path = '/otlp', header = 'X-Key: SECRET', quoted = 'SECRET' } = {}) {
  let received: { readonly head: IncomingMessage; readonly body: Buffer } | undefined;
  const server = createServer(async (head, reply) => {
    received = { head, body: gunzipSync(await buffer(head)) };
    reply.writeHead(status).end(status === 200 ? '' : `wrong key ${quoted}`);
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const url = `http://anna:p%40ss@127.0.0.1:${(server.address() as AddressInfo).port}${path}`;
  const source = { app: 'shop', log: 'output', process: 'web', instance: { index: 2, release: 7 } } as const;
  const entry = { source, timeMs: 1_000, text: 'grüße' };
  const sink = sinkTo({ url, headers: [header], roots: null }, 'web1');
  const outcome = await sink([entry, entry], new AbortController().signal);
  return { outcome, ...received! };
}

it('sends the credentials and the source, and gives equal lines different times', async () => {
  const { outcome, head, body } = await send(200);
  expect(outcome).toMatchObject({ kind: 'taken', refused: 0 });
  expect(head.url).toBe('/otlp/v1/logs');
  expect(head.headers).toMatchObject({ authorization: `Basic ${btoa('anna:p@ss')}`, 'x-key': 'SECRET' });
  const attributes = Object.entries({
    'service.name': 'shop',
    'service.version': 'r7',
    'service.instance.id': 'web1/web.2/r7',
    'host.name': 'web1',
    'stellwerk.process': 'web',
    'stellwerk.log': 'output',
  }).map(([key, text]) => ({ key, value: { text } }));
  const records = [1_000_000_000, 1_000_000_001].map((time) => ({ time, body: { text: 'grüße' } }));
  expect(request.toObject(request.decode(body), { longs: Number })).toEqual({
    logs: [{ resource: { attributes }, scopes: [{ records }] }],
  });
});

it.each([
  [400, 'refused'],
  [401, 'later'],
  [404, 'later'],
  [413, 'too-large'],
  [429, 'later'],
  [500, 'later'],
])('takes the status %i as %s, and hides credentials in the answer', async (status, kind) => {
  expect((await send(status)).outcome).toMatchObject({ kind, reason: `${status}: wrong key ***` });
});

const token = 'dt0c01.SECRET-0123';
it.each([{ header: `X-Auth: Api-Token ${token}` }, { path: `/?a=1&key=${token}` }, { path: `/otlp/${token}` }])(
  'hides a token that the receiver quotes from %j',
  async (given) => {
    expect((await send(401, { ...given, quoted: token })).outcome).toMatchObject({ reason: '401: wrong key ***' });
  },
);

it.each([
  ['https://a.test', 'https://a.test/v1/logs'],
  ['https://a.test/otlp/?key=1', 'https://a.test/otlp/v1/logs?key=1'],
  ['https://a.test/otlp/v1/logs', 'https://a.test/otlp/v1/logs'],
])('sends the logs for %s to %s', (given, url) => expect(logsUrl(given)).toBe(url));

it.each([
  [{ url: 'syslog://SECRET.test' }, 'syslog+tls://HOST:PORT'],
  [{ url: 'syslog+tls://SECRET@a.test' }, 'syslog has no user'],
  [{ headers: ['SECRET'] }, 'header 1: expected "NAME: VALUE"'],
  [{ headers: ['Authorization: '] }, 'header 1: expected "NAME: VALUE"'],
  [{ headers: ['Content-Type: SECRET'] }, 'sets the header Content-Type itself'],
  [{ url: 'https://a:SECRET@a.test', headers: ['Authorization: SECRET'] }, 'remove one'],
  [{ roots: 'SECRET' }, '--ca-file is for syslog'],
  [{ headers: [`A: ${'SECRET'.repeat(3_000)}`] }, 'more than 14336 bytes'],
])('refuses the invalid target number %# without quoting it', (given, message) => {
  const check = () => checkedProtocol({ url: 'https://a.test', headers: [], roots: null, ...given });
  expect(check).toThrow(message);
  expect(check).not.toThrow('SECRET');
});

it('tells a frozen receiver from one that is down', async () => {
  const server = createServer(() => {}).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const endpoint = { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, headers: {}, tokenFile: null };
  const options = { ...endpoint, protocol: { headers: {}, retries: () => true }, userAgent: 'test' };
  const ask = (timeoutMs: number) => post({ ...options, timeoutMs }, new Uint8Array(1), new AbortController().signal);
  const frozen = await ask(50);
  server.close().closeAllConnections();
  expect(frozen).toMatchObject({ kind: 'later', mayHaveArrived: true });
  expect(await ask(10_000)).not.toHaveProperty('mayHaveArrived');
});

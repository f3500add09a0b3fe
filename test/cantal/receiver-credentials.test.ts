import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { readProblems } from '../../src/agent/problems/model/problem.ts';
import { alertConfigReader } from '../../src/cantal/alerts/config.ts';
import { startCantal } from '../../src/cantal/shell.ts';
import { loadSinks } from '../../src/cantal/sinks/config.ts';
import type { Moment } from '../../src/cantal/sinks/moment.ts';
import { post } from '../../src/cantal/sinks/push/post.ts';
import { startSinks } from '../../src/cantal/sinks/sinks.ts';
import { SeriesKind } from '../../src/native/scanner.ts';
import { until } from '../support/until.ts';
import { memoryScanner } from './memory-scanner.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'credentials-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

/** Refuses each request, and repeats all that it has got. */
async function talkativeReceiver() {
  const requests: IncomingMessage[] = [];
  const server = createServer((request, response) => {
    requests.push(request);
    const { authorization = '', 'x-api-key': key } = request.headers;
    const login = Buffer.from(authorization.slice('Basic '.length), 'base64');
    response.writeHead(401).end(`Cannot POST ${request.url} with ${authorization} ${login} ${key}`);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return { requests, host: `127.0.0.1:${(server.address() as AddressInfo).port}` };
}

it.each(['remote-write', 'otlp'])('sends the login and the headers of %s, and shows neither', async (kind) => {
  const { requests, host } = await talkativeReceiver();
  const configure = (key: string) =>
    writeFileSync(
      join(folder, `main.${kind}.yaml`),
      `url: http://anna:SECRET%2F1@${host}/write?token=SECRET2\ninterval: 1\nheaders: {X-Api-Key: ${key}}`,
    );
  configure('SECRET3');
  const scanner = memoryScanner();
  const id = scanner.series({ metric: 'uptime' }, SeriesKind.integer);
  const cantal = startCantal({ scanner, intervalMs: 2000, version: '1' });
  const moment = () => ({ source: cantal.moment(), hostname: 'h', cluster: null }) as Moment;
  const sinks = startSinks({ folder, moment, version: '1', log: () => {} });
  onTestFinished(async () => {
    await sinks.stop();
    await cantal.stop();
  });
  scanner.scan(Date.now() + 2000, { [id]: 1 });
  await until(() => JSON.stringify(sinks.status()).includes('401: '), sinks.status);
  expect(requests[0]).toMatchObject({
    url: '/write?token=SECRET2',
    headers: { authorization: `Basic ${btoa('anna:SECRET/1')}`, 'x-api-key': 'SECRET3' },
  });
  expect(sinks.status()).toMatchObject([
    { url: `http://***@${host}/write?token=***`, lastError: '401: Cannot POST /write?*** with *** anna:*** ***' },
  ]);

  configure('changed');
  sinks.reload();
  scanner.scan(Date.now() + 4000, { [id]: 2 });
  await until(() => requests.at(-1)?.headers['x-api-key'] === 'changed', sinks.status);
});

it('does not show the path of a webhook that its receiver repeats', async () => {
  const { requests, host } = await talkativeReceiver();
  writeFileSync(join(folder, 'chat.webhook.yaml'), `url: http://anna:SECRET1@${host}/hooks/SECRET2`);
  const [receiver] = alertConfigReader(folder)().receivers;
  const options = { ...receiver!, hasSecretPath: true, protocol: { headers: {}, retries: () => true }, userAgent: 'a' };
  const { reason } = await post(options, new Uint8Array(), new AbortController().signal);
  expect(requests[0]?.headers.authorization).toBe(`Basic ${btoa('anna:SECRET1')}`);
  expect(reason).toBe('401: Cannot POST /*** with *** anna:*** undefined');
});

it.each([
  ['url: htp://anna:SECRET@host/', /:1:6: url: invalid; expected an address/],
  ['url: http://anna:SECRET/x y@host/', /url: invalid; expected an address/],
  [`url: host/${'SECRET'.repeat(90)}`, /url: invalid/],
  ['https://chat.test/hooks/SECRET', /invalid; expected/],
  ['url: http://host/\nheaders: "X-Key: SECRET"', /:2:\d+: headers: invalid; expected a mapping/],
  ['url: http://host/\nheaders: {X-Key SECRET: a}', /headers: invalid; expected the name of a header/],
  ['url: http://host/\nheaders: {X-Key: "SECRET\\n"}', /headers: invalid; expected a line/],
  ['url: http://host/\nheaders: {Content-Type: a}', /the agent sets Content-Type itself/],
  ['url: http://host/\ntoken-file: SECRET', /token-file: invalid; expected an absolute path/],
  ['url: http://a:SECRET@host/\ntoken-file: /token', /token-file: url sets the header Authorization too/],
])('refuses a file without quoting its credentials: %#', (text, message) => {
  for (const kind of ['otlp', 'webhook']) writeFileSync(join(folder, `main.${kind}.yaml`), text);
  const { warnings } = loadSinks(folder);
  const { problems, receivers } = alertConfigReader(folder)();
  expect(warnings.join()).toMatch(message);
  expect([receivers.length, problems.length]).toEqual([0, warnings.length]);
  expect(JSON.stringify([warnings, problems])).not.toContain('SECRET');
});

it('masks the messages in the report of another host', () => {
  const told = {
    kind: 'receiver-failing',
    severity: 'warning',
    message: 'http://a:SECRET@host/',
    advice: '',
    since: 1,
  };
  expect(readProblems([told])[0]?.message).toBe('http://***@host/');
});

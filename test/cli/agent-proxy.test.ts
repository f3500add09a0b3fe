import { once } from 'node:events';
import { createServer, type RequestListener, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { agentProxy } from '../../src/client/agent-proxy.ts';

async function serve(listener: RequestListener) {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return { host: '127.0.0.1', port: (server.address() as AddressInfo).port, agent: false };
}

it.each([
  ['GET', {}, ''],
  ['DELETE', {}, ''],
  ['POST', { 'content-length': 2 }, '{}'],
  ['PUT', { 'content-length': 2 }, '{}'],
  ['DELETE', { 'content-length': 2 }, '{}'],
  ['DELETE', { 'transfer-encoding': 'chunked' }, '{}'],
])('passes on %s with the headers %j and its body', async (method, headers, body) => {
  const agent = await serve(async (asked, answer) => answer.end(`${asked.method} ${await text(asked)}`));
  const proxy = await serve(
    agentProxy((options) => request({ ...agent, ...options }), expect.unreachable as () => void).pass,
  );
  const [reply] = await once(request({ ...proxy, method, headers }).end(body), 'response');
  expect(await text(reply)).toBe(`${method} ${body}`);
});

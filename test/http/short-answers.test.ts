import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { httpClient } from '../../src/http/download/client.ts';

it('a request for a short answer follows redirects and uses the proxy, like a download', async () => {
  const server = createServer(({ url }, response) => {
    if (url === '/moved') response.writeHead(307, { location: '/there' }).end();
    else response.writeHead(200, { 'x-target': url }).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const targetOf = async (path: string, environment: Readonly<Record<string, string>>): Promise<string | null> => {
    const client = httpClient(new Map(Object.entries(environment)));
    const answer = await client.ask('HEAD', origin + path, {}).finally(() => client.close());
    return answer.headers.get('X-Target');
  };
  expect(await targetOf('/here', {})).toBe('/here');
  expect(await targetOf('/moved', {})).toBe('/there');
  expect(await targetOf('/here', { http_proxy: origin, no_proxy: 'other.test' })).toBe(`${origin}/here`);
});

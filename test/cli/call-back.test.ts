import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { callBackProblem, type Joined } from '../../src/cli/host/setup/join-path.ts';

it.each([
  ['0.2.0', null, 0],
  [undefined, null, 1],
  ['0.3.0', expect.stringContaining('404'), 3],
])('setup judges a host of version %s that does not call back', async (version, problem, requests) => {
  let count = 0;
  const server = createServer((_request, response) => {
    count++;
    response.writeHead(404).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const joined = { addr: `127.0.0.1:${(server.address() as AddressInfo).port}`, version } as Joined;
  expect(await callBackProblem(joined, 'id', 'off', [new Uint8Array(32)])).toEqual(problem);
  expect(count).toBe(requests);
});

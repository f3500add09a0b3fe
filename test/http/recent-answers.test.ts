import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { keptTokens } from '../../src/http/access/token.ts';
import { type HttpServer, startHttp } from '../../src/http/server.ts';

const ann = { name: 'ann', role: 'view', schedulerRoles: null, secret: 'anns-secret' } as const;
const tokens = [ann, { ...ann, name: 'bob', secret: 'bobs-secret' }];
let server: HttpServer;
let calls = 0;
let revision = 0;

beforeAll(async () => {
  server = await startHttp({
    host: '127.0.0.1',
    port: 0,
    openTo: 'nobody',
    routes: [
      {
        method: 'GET',
        path: '/v1/page',
        access: 'read',
        summary: '',
        handle({ principal }) {
          const made = revision;
          const answer = { status: 200, headers: [], body: `${principal} ${++calls}`, reuse: () => made === revision };
          return { status: 200, answer, error: null, action: null };
        },
      },
    ],
  });
});
beforeEach(() => {
  server.setTokens(keptTokens(tokens));
  revision += 1;
  calls = 0;
});
afterAll(() => server.stop(0));

async function get(secret: string | null, query = '', headers = {}): Promise<string | number> {
  const authorization = secret === null ? {} : { authorization: `Bearer ${secret}` };
  const response = await fetch(`${server.url}/v1/page${query}`, { headers: { ...authorization, ...headers } });
  const text = await response.text();
  return response.ok ? text : response.status;
}

it('repeats an answer until it is outdated', async () => {
  expect([await get(ann.secret), await get(ann.secret)]).toEqual(['ann 1', 'ann 1']);
  revision += 1;
  expect(await get(ann.secret)).toBe('ann 2');
});

it('asks the handler for another reader, query or format', async () => {
  expect(await get(ann.secret)).toBe('ann 1');
  expect(await get(ann.secret, '?a')).toBe('ann 2');
  expect(await get('bobs-secret')).toBe('bob 3');
  expect(await get('bobs-secret', '', { accept: 'application/cbor' })).toBe('bob 4');
});

it('gives no stored answer to a client without a valid token', async () => {
  await get(ann.secret);
  expect([await get(null), await get('wrong')]).toEqual([401, 401]);
  server.setTokens(keptTokens(tokens.slice(1)));
  expect(await get(ann.secret)).toBe(401);
});

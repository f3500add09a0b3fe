import { expect, it } from 'vitest';
import { clusterPromqlRoutes } from '../../../src/cantal/promql/cluster.ts';
import { costLimit } from '../../../src/cantal/query/cost.ts';
import { startCantal } from '../../../src/cantal/shell.ts';
import type { HttpRequest, JsonReply, Route } from '../../../src/http/route.ts';
import { SeriesKind } from '../../../src/native/scanner.ts';
import { memoryScanner } from '../memory-scanner.ts';

function hostOf(hostname: string, answer: (body: unknown) => Promise<unknown> = async () => null): readonly Route[] {
  const scanner = memoryScanner();
  scanner.series({ metric: 'load' }, SeriesKind.float);
  scanner.scan(1_000, [2]);
  return clusterPromqlRoutes({
    cantal: startCantal({ scanner, intervalMs: 2_000, version: 'test' }),
    id: hostname,
    hostname,
    members: () => [{ id: 'b', hostname: 'b', addr: '127.0.0.1:1', liveness: 'alive' }],
    http: { postJson: (_addr, _path, body) => answer(body) },
    cost: costLimit(),
    nowMs: () => 1_000,
  });
}

/** Body and answer pass through JSON, as between two agents. */
async function ask(routes: readonly Route[], path: string, query = '', body: unknown = null): Promise<unknown> {
  const request = { query: new URLSearchParams(query), body: JSON.parse(JSON.stringify(body)), remoteAddress: 'c' };
  const reply = await routes.find((route) => route.path === path)?.handle(request as HttpRequest);
  return JSON.parse(JSON.stringify((reply as JsonReply).json));
}

it.each([
  ['query', 'query=sum({__name__=~"cantal_l.*"})', { result: [{ value: [1, '4'] }] }],
  ['series', 'match[]=cantal_load', [{ host: 'a' }, { host: 'b' }]],
  ['labels', '', ['__name__', 'host']],
  ['metadata', '', { cantal_load: [{ type: 'gauge' }] }],
])('the part of another host passes the schemas: %s', async (path, query, data) => {
  const other = hostOf('b');
  const asking = hostOf('a', (body) => ask(other, '/v1/peer/promql', '', body));
  const answer = await ask(asking, `/v1/cluster/api/v1/${path}`, query);
  expect(answer).toMatchObject({ status: 'success', data });
  expect(answer).not.toHaveProperty('warnings');
});

it.each(['series', 'labels', 'metadata'])('a host with invalid items counts as silent: %s', async (path) => {
  const asking = hostOf('a', async () => ({ part: [7] }));
  expect(await ask(asking, `/v1/cluster/api/v1/${path}`, 'match[]=up')).toMatchObject({
    status: 'success',
    warnings: [expect.stringContaining('no answer from b')],
  });
});

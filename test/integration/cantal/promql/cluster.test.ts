import { execFile, spawnSync } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type ClusterPromqlOptions, clusterPromqlRoutes } from '../../../../src/cantal/promql/cluster.ts';
import { promqlRoutes } from '../../../../src/cantal/promql/routes.ts';
import { costLimit } from '../../../../src/cantal/query/cost.ts';
import type { PeerPost } from '../../../../src/cantal/remote/pull.ts';
import { startCantal } from '../../../../src/cantal/shell.ts';
import { type HttpServer, startHttp } from '../../../../src/http/server.ts';
import { SeriesKind } from '../../../../src/native/scanner.ts';
import { memoryScanner } from '../../../cantal/memory-scanner.ts';
import { freePort } from '../../../support/free-port.ts';
import { skipped } from '../../../support/skipped.ts';

const now = 2_000;
const members: ReturnType<ClusterPromqlOptions['members']>[number][] = [];
const servers: HttpServer[] = [];
const http: PeerPost = {
  async postJson(addr, path, body) {
    const headers = { 'content-type': 'application/json' };
    return (await fetch(`http://${addr}${path}`, { method: 'POST', headers, body: JSON.stringify(body) })).json();
  },
};

/** It has scanned every 10 s since second 1000, apart from the time in which it was off. */
async function startHost(hostname: string, perSecond: number, isOff = (_second: number) => false): Promise<void> {
  const scanner = memoryScanner();
  scanner.series({ metric: 'uptime' }, SeriesKind.float);
  scanner.series({ app: 'shop', metric: 'requests' }, SeriesKind.counter);
  scanner.series({ host: 'db.example', metric: `only.${hostname}` }, SeriesKind.float);
  for (let second = 1_000; second <= now; second += 10)
    if (!isOff(second)) scanner.scan(1_000 * second, [second, perSecond * second, 0.25]);
  const cantal = startCantal({ scanner, intervalMs: 10_000, version: 'test' });
  const [id, cost, nowMs] = [`id-${hostname}`, costLimit(), () => 1_000 * now];
  const others = () => members.filter((member) => member.id !== id);
  const routes = clusterPromqlRoutes({ cantal, id, hostname, members: others, http, cost, nowMs, deadlineMs: 60_000 });
  const server = await startHttp({
    host: '127.0.0.1',
    port: 0,
    routes: [...routes, ...promqlRoutes(cantal, cost, nowMs)],
  });
  servers.push(server);
  members.push({ id, hostname, addr: `127.0.0.1:${server.port}`, liveness: 'alive' });
}

beforeAll(async () => {
  await startHost('a', 1);
  await startHost('b', 2, (second) => second > 1_200 && second < 1_600);
  const addr = `127.0.0.1:${await freePort()}`;
  members.push(
    { id: 'silent', hostname: 'c', addr, liveness: 'alive' },
    { id: 'lost', hostname: 'd', addr, liveness: 'dead' },
    { id: 'before the reinstallation', hostname: 'b', addr, liveness: 'dead' },
  );
});
afterAll(() => Promise.all(servers.map((server) => server.stop(1))));

async function get(path: string, parameters: Record<string, string> = {}, prefix = '/v1/cluster') {
  const reply = await fetch(`http://${members[0]?.addr}${prefix}/api/v1/${path}?${new URLSearchParams(parameters)}`);
  return (await reply.json()) as {
    data: { result: { metric: object; value: unknown[]; values: unknown[][] }[] };
    warnings?: string[];
  };
}

async function values(query: string, prefix?: string) {
  return (await get('query', { query }, prefix)).data.result.map(({ metric, value }) => [metric, Number(value[1])]);
}

test('an expression sees the series of all hosts, and the routes of one host keep their answers', async () => {
  expect(await values('sum by (app) (rate(cantal_requests_total[1m]))')).toEqual([[{ app: 'shop' }, 3]]);
  expect(await values('cantal_requests_total{host="b"} / on (app) cantal_requests_total{host=~"a|c"}')).toEqual([
    [{ app: 'shop' }, 2],
  ]);
  expect(await values('max(max_over_time(rate(cantal_requests_total[1m])[3m:1m] offset 1m))')).toEqual([[{}, 2]]);
  expect(await values('{exported_host="db.example", host="b"}')).toEqual([
    [{ __name__: 'cantal_only_b', exported_host: 'db.example', host: 'b' }, 0.25],
  ]);
  expect(await values('up or rate(cantal_requests_total[1m])', '')).toEqual([[{ app: 'shop' }, 1]]);
});

test('a host that does not answer has up 0, and a warning if the query concerns it', async () => {
  expect(await values('up')).toEqual(
    Object.entries({ a: 1, b: 1, c: 0, d: 0 }).map(([host, up]) => [{ __name__: 'up', host }, up]),
  );
  expect((await get('query', { query: 'cantal_uptime' })).warnings).toEqual([
    expect.stringContaining('no answer from c, d'),
  ]);
  expect((await get('query', { query: 'cantal_uptime{host="b"}' })).warnings).toBeUndefined();
});

test('up is 0 for the time in which a host was off', async () => {
  const { data } = await get('query_range', { query: 'up{host="b"}', start: '800', end: '2000', step: '300' });
  expect(data.result[0]?.values).toEqual([
    [1100, '1'],
    [1400, '0'],
    [1700, '1'],
    [2000, '1'],
  ]);
});

test('the lists cover all hosts', async () => {
  expect((await get('label/host/values')).data).toEqual(['a', 'b', 'c', 'd']);
  expect((await get('label/__name__/values', { 'match[]': '{__name__=~".*(only.*|up)"}' })).data).toEqual([
    'cantal_only_a',
    'cantal_only_b',
    'up',
  ]);
  expect((await get('labels')).data).toEqual(['__name__', 'app', 'exported_host', 'host']);
  expect((await get('series', { 'match[]': '{app="shop"}' })).data).toEqual(
    ['a', 'b'].map((host) => ({ __name__: 'cantal_requests_total', app: 'shop', host })),
  );
  expect((await get('metadata', { metric: 'cantal_only_b' })).data).toEqual({
    cantal_only_b: [expect.objectContaining({ type: 'gauge' })],
  });
});

const hasPromtool = spawnSync('promtool', ['--version']).error === undefined;
test.skipIf(skipped(hasPromtool, 'promtool on the cluster', 'promtool is missing'))(
  'promtool reads the cluster',
  async () => {
    const words = ['query', 'instant', `--time=${now}`, `http://${members[1]?.addr}/v1/cluster`, 'sum(up)'];
    expect((await promisify(execFile)('promtool', words)).stdout).toMatch(/^\{\} => 2 @/);
  },
);

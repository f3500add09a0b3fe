import { expect, it } from 'vitest';
import { drillRecord } from '../../../src/apps/model/records.ts';
import type { Json } from '../../../src/base/json.ts';
import { type DrainRoutesOptions, drainRoutes } from '../../../src/features/log-drains/agent/routes.ts';
import { storedDrains } from '../../../src/features/log-drains/records.ts';
import type { HttpRequest } from '../../../src/http/route.ts';
import { logHost, sealedUrl } from './host.ts';

function setUp(url = 'https://logs.test', error: string | null = null) {
  const { keyFile, sealed } = sealedUrl(logHost().folder, url);
  const values = new Map<string, Json>();
  const records: DrainRoutesOptions['records'] = {
    all: (kind) =>
      new Map(
        [...values].flatMap(([key, value]) =>
          key.startsWith(`${kind}/`) ? [[key.slice(kind.length + 1), value]] : [],
        ),
      ),
    async set(changes) {
      for (const [key, value] of Object.entries(changes)) values.set(key, value);
      return [];
    },
    refresh: async () => {},
  };
  let nowMs = 0;
  const routes = drainRoutes({
    records,
    peers: { self: { hostname: 'web1' } as DrainRoutesOptions['peers']['self'], members: () => [] },
    http: { getJson: () => Promise.reject(new Error('there is no other host')) },
    keyFile,
    own: () => [],
    appNames: () => [],
    test: async () => error,
    nowMs: () => ++nowMs,
  });
  const call = (method: string, body?: object) =>
    routes
      .find((route) => route.method === method && route.path === '/v1/log-drains')
      ?.handle({ body, principal: 'anna' } as HttpRequest);
  return { records, list: () => call('GET'), add: (given: object) => call('POST', { name: 'loki', sealed, ...given }) };
}

it('moves the beginning of a drain only if a change adds logs', async () => {
  const { records, add } = setUp();
  const changes = [
    [['shop', 'blog'], false, 1],
    [['shop', 'blog'], false, 1],
    [['shop'], false, 1],
    [['shop'], true, 4],
    [['blog'], true, 5],
    [null, true, 6],
    [null, false, 6],
  ] as const;
  for (const [apps, requests, selectedAt] of changes) {
    await add({ apps, requests });
    expect(storedDrains(records)).toMatchObject([{ apps, requests, addedAt: 1, selectedAt }]);
  }
});

it('says that a drill sends nothing', async () => {
  const { records, add, list } = setUp();
  await add({});
  await records.set({ [drillRecord.key]: { cluster: 'real' } });
  const problem = expect.stringContaining('is a drill');
  expect(await list()).toMatchObject({ json: { drains: [{ hosts: [{ progress: null, problem }] }] } });
  expect(await add({ test: false })).toEqual({ status: 409, json: { error: problem } });
});

it.each([
  ['https://logs.test', /: it fails$/],
  ['http://logs.test:4317', /that of gRPC/],
  ['syslog+tls://logs.test', /--ca-file$/],
])('advises only what can help %s to accept the test line', async (url, text) => {
  expect(await setUp(url, 'it fails').add({})).toEqual({ status: 422, json: { error: expect.stringMatching(text) } });
});

import { expect, it } from 'vitest';
import type { Json } from '../../../src/base/json.ts';
import { type AlertRoutesOptions, alertRoutes } from '../../../src/features/alerts/agent/routes.ts';
import { activeSilences } from '../../../src/features/alerts/records.ts';
import type { HttpRequest } from '../../../src/http/route.ts';

function agent(stored: Record<string, Json> = {}) {
  const records: AlertRoutesOptions['records'] = {
    all: (kind) => new Map(Object.entries(stored).filter(([key, value]) => key.startsWith(`${kind}/`) && value)),
    async set(changes) {
      Object.assign(stored, changes);
      return [];
    },
  };
  const options = { records, hostnames: () => ['web1'], nowMs: () => 0 } as unknown as AlertRoutesOptions;
  const route = alertRoutes(options).find(({ path }) => path === '/v1/silence')!;
  return {
    post: (body: unknown) => route.handle({ body, principal: 'ada' } as HttpRequest),
    active: () => activeSilences(records, 0),
  };
}

it('keeps a silence until it is undone', async () => {
  const { post, active } = agent();
  await post({ app: 'shop', for: '2h', reason: 'hosts reboot' });
  expect(active()).toEqual([
    { kind: null, host: null, app: 'shop', until: 7_200_000, reason: 'hosts reboot', by: 'ada' },
  ]);
  expect(await post({ app: 'shop', undo: true })).toMatchObject({ status: 200 });
  expect(active()).toEqual([]);
});

it.each([
  [{ host: 'web1' }, 'for: is missing'],
  [{ host: 'web1', for: 'soon' }, 'for: "soon": expected a duration'],
  [{ host: 'web1', for: '31 days' }, 'for: a silence lasts from 1 second to 30 days'],
  [{ kind: 'disk full', for: '1h' }, 'kind: expected the name of a rule'],
  [{ for: '1h' }, 'name a kind, a host or an app'],
])('refuses %j', async (body, error) => {
  expect(await agent().post(body)).toMatchObject({ status: 400, json: { error: expect.stringContaining(error) } });
});

it('reads the silences of 0.5.0, and ignores a damaged record', () => {
  const old = { kind: null, host: 'web1', until: 9, reason: 'hosts reboot', by: 'ada' };
  expect(agent({ 'silence/a': old, 'silence/b': 'cut' }).active()).toEqual([{ ...old, reboot: 'during' }]);
});

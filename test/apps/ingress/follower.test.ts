import { setTimeout as sleep, setImmediate as turn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { Json } from '../../../src/base/json.ts';
import type { RouterView } from '../../../src/features/ingress/api.ts';
import { dnsFollower } from '../../../src/features/ingress/dns/follower.ts';
import type { DnsRecord, Stance } from '../../../src/features/ingress/dns/plan.ts';
import type { Zones } from '../../../src/features/ingress/dns/provider.ts';
import { readSettings } from '../../../src/features/ingress/settings.ts';
import { stanceOf } from '../../../src/features/sites/standby/clearance.ts';
import { router } from './router.ts';

const [one, two] = [router(1), router(2)];

/** The records and the zone outlast a follower, as they outlast a leader. */
function world(listed: readonly DnsRecord[] = []) {
  const stored = new Map<string, Json>([
    ['ingress-dns/hook', { code: 'hook', names: ['shop.test'], ttl: 60, sealed: '' }],
  ]);
  const all = (kind: string) =>
    new Map(
      [...stored].flatMap(([key, value]) =>
        key.startsWith(`${kind}/`) && value !== null ? [[key.slice(kind.length + 1), value] as const] : [],
      ),
    );
  const state = { nowMs: 1e9, listed, requests: 0, fault: '' as '' | 'down' | 'ignores', hasDuty: true };
  const zones: Zones = {
    async read() {
      state.requests++;
      if (state.fault === 'down') throw new Error('no answer');
      return state.listed;
    },
    async write(_, { wanted, foreign }) {
      if (state.fault === '') state.listed = [...wanted, ...foreign];
    },
  };
  function lead(stance: Stance = 'serving') {
    const follower = dnsFollower({
      ...{ hostname: 'web1', log: () => {}, nowMs: () => state.nowMs, hasDuty: () => state.hasDuty },
      records: {
        setWithoutMajority: async (changes) => Object.entries(changes).map(([key, value]) => stored.set(key, value)),
      },
      shared: () => readSettings({ all }),
      open: async () => zones,
      stanceOf: () => stance,
    });
    async function see(...routers: RouterView[]) {
      state.nowMs += 3_000;
      follower.see(routers, []);
      await sleep(1).then(() => turn());
      return follower.status();
    }
    return see;
  }
  return {
    state,
    lead,
    owned: () => [...all('ingress-owned').keys()],
    addresses: () => state.listed.map(({ address }) => address),
  };
}

it('asks the provider only once a minute while nothing changes, and then repairs a change by hand', async () => {
  const { state, lead, addresses } = world();
  const see = lead();
  await see(one, two);
  [state.requests, state.listed] = [0, []];
  for (let round = 0; round < 19; round++) await see(one, two);
  expect(state.requests).toBe(0);
  await see(one, two);
  expect(addresses()).toEqual(['192.0.2.1', '192.0.2.2']);
});

it('removes the address of a host that has left the cluster under another leader, and then owns it no longer', async () => {
  const { lead, addresses, owned } = world();
  await lead()(one, two);
  const see = lead();
  await see(one);
  expect(addresses()).toEqual(['192.0.2.1']);
  await see(one);
  expect(owned()).toEqual(['192.0.2.1']);
});

it('keeps owning such an address while the provider is down', async () => {
  const { state, lead, addresses } = world();
  const see = lead();
  await see(one, two);
  state.fault = 'down';
  for (let round = 0; round < 3; round++) expect((await see(one)).names[0]?.problem).toBe('no answer');
  state.fault = '';
  for (let round = 0; round < 4; round++) await see(one);
  expect(addresses()).toEqual(['192.0.2.1']);
});

it('counts the TTL from the removal, and a new leader from its first look', async () => {
  const { lead } = world();
  const [see, drained] = [lead(), router(2, { readiness: 'drained' })];
  expect((await see(one, two)).cachedMs).toEqual({});
  expect((await see(one, drained)).cachedMs).toEqual({ web2: 60_000 });
  expect((await see(one, drained)).cachedMs).toEqual({ web2: 57_000 });
  expect((await lead()(one, drained)).cachedMs).toEqual({ web2: 60_000 });
});

it('remembers that the records had a longer TTL before', async () => {
  const { lead } = world([{ address: '192.0.2.2', ttl: 3600 }]);
  await lead()(one, two);
  expect((await lead()(one, router(2, { readiness: 'drained' }))).cachedMs).toEqual({ web2: 3_597_000 });
  expect((await lead()(router(1, { readiness: 'drained' }), two)).cachedMs).toEqual({ web1: 60_000 });
});

it('reports a provider that accepts a change without making it', async () => {
  const { state, lead } = world();
  state.fault = 'ignores';
  expect((await lead()(one)).names).toMatchObject([
    { isCurrent: false, problem: expect.stringContaining('lists no address') },
  ]);
});

it('writes nothing after the host has lost its duty', async () => {
  const { state, lead, addresses } = world();
  state.hasDuty = false;
  await lead()(one);
  expect(addresses()).toEqual([]);
});

it('never replaces a public address by a private one', async () => {
  const { lead, addresses } = world();
  const see = lead();
  await see(one);
  expect((await see(router(2, { addresses: ['10.0.0.2'] }))).names[0]?.problem).toContain(
    'stellwerk ingress router HOST IP',
  );
  expect(addresses()).toEqual(['192.0.2.1']);
});

it('also manages a record with the second address of a router', async () => {
  const { lead, addresses } = world([{ address: '203.0.113.2', ttl: 60 }]);
  await lead()(one, router(2, { readiness: 'drained', known: ['192.0.2.2', '203.0.113.2'] }));
  expect(addresses()).toEqual(['192.0.2.1']);
});

it.each([
  [[1, 2], [1]],
  [[2], [1]],
  [
    [1, 2, 9],
    [1, 9],
  ],
  [[9], [9]],
])(
  'drops a lost host but joins no other site while a takeover is not ruled out: %j becomes %j',
  async (before, after) => {
    const ipOf = (number: number) => `192.0.2.${number}`;
    const { state, lead, addresses } = world();
    await lead()(one, two);
    state.listed = before.map((number) => ({ address: ipOf(number), ttl: 60 }));
    const role = { sites: { 'shop.test': { locations: { '/': { app: 'shop' } } } } };
    const apps = { shop: { name: 'shop', standby: { site: 'ams', role: 'active' } } };
    await lead(stanceOf(role as never, { apps } as never, 'shop.test', false))(one);
    expect(addresses()).toEqual(after.map(ipOf));
  },
);

it.each([
  [[], []],
  [[9], [9]],
  [
    [1, 9],
    [1, 2, 9],
  ],
])(
  'follows only the names that list the site while its standby lacks a release: %j becomes %j',
  async (before, after) => {
    const ipOf = (number: number) => `192.0.2.${number}`;
    const { lead, addresses } = world(before.map((number) => ({ address: ipOf(number), ttl: 60 })));
    const apps = { shop: { name: 'shop', standby: { site: 'ams', role: 'standby' } } };
    await lead(stanceOf(null, { apps } as never, 'shop.test', true))(one, two);
    expect(addresses()).toEqual(after.map(ipOf));
  },
);

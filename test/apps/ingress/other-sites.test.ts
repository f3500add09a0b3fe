import { setTimeout as sleep, setImmediate as turn } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Json } from '../../../src/base/json.ts';
import { dnsFollower } from '../../../src/features/ingress/dns/follower.ts';
import type { DnsRecord } from '../../../src/features/ingress/dns/plan.ts';
import type { Zones } from '../../../src/features/ingress/dns/provider.ts';
import { siteWatch } from '../../../src/features/ingress/dns/site-watch.ts';
import { readSettings } from '../../../src/features/ingress/settings.ts';
import { router } from './router.ts';

const [ams, fra, stranger] = ['192.0.2.1', '192.0.2.2', '192.0.2.9'];

/** Two sites with one router each keep one name. Like Cloudflare, the provider adds and removes in separate steps. */
function world(listed: readonly DnsRecord[] = []) {
  const state = { nowMs: 1e9, listed, isLinkCut: false, isPathCut: false, asked: new Set<string>(), wasEmpty: false };
  const addresses = () => state.listed.map(({ address }) => address).sort();
  const zones: Zones = {
    read: async () => state.listed,
    async write(_, { added, removed, retimed }) {
      const [ttl] = [...retimed, ...added].map((each) => each.ttl);
      state.listed = [...state.listed, ...added].map((each) => ({ ...each, ttl: ttl ?? each.ttl }));
      await turn();
      state.listed = state.listed.filter(({ address }) => !removed.some((each) => each.address === address));
      state.wasEmpty ||= state.listed.length === 0;
    },
  };
  function site(name: string, number: number, ttl: number) {
    const stored = new Map<string, Json>([
      ['ingress-dns/hook', { code: 'hook', names: ['shop.test'], ttl, sealed: '' }],
    ]);
    const all = (kind: string) =>
      new Map(
        [...stored].flatMap(([key, value]) =>
          key.startsWith(`${kind}/`) && value ? [[key.slice(kind.length + 1), value] as const] : [],
        ),
      );
    const common = {
      ...{ log() {}, nowMs: () => state.nowMs, shared: () => readSettings({ all }) },
      records: {
        setWithoutMajority: async (changes: Record<string, Json>) =>
          Object.entries(changes).map(([key, value]) => stored.set(key, value)),
      },
    };
    function lead() {
      let known: readonly string[] | null = null;
      const follower = dnsFollower({ ...common, hostname: name, hasDuty: () => true, open: async () => zones });
      const watch = siteWatch({
        ...common,
        async links() {
          const other = sites.find((each) => each !== self)!;
          const isHeard = other.isOn && !state.isLinkCut;
          if (isHeard) known = other.claims;
          return {
            self: name,
            sites: known === null ? [] : [{ name: other.name, isHeard, addresses: known, names: other.names }],
          };
        },
        async ask(ip) {
          state.asked.add(ip);
          return !state.isPathCut && sites.some((each) => each.isOn && each.ip === ip) ? 'ready' : 'down';
        },
      });
      return { follower, watch };
    }
    const ip = `192.0.2.${number}`;
    const self = {
      ...{ name, ip, isOn: true, isReady: true, claims: [ip], names: ['shop.test'], leader: lead() },
      elect: () => void Object.assign(self, { leader: lead() }),
      status: () => self.leader.follower.status().names[0],
      async step() {
        const { follower, watch } = self.leader;
        if (self.isOn)
          follower.see(
            [router(number, self.isReady ? {} : { readiness: 'down' })],
            [],
            await watch(follower.otherAddresses()),
          );
        await sleep(1);
        for (let count = 0; count < 3; count++) await turn();
      },
    };
    return self;
  }
  const sites: { name: string; ip: string; isOn: boolean; claims: string[]; names: string[]; step(): Promise<void> }[] =
    [];
  const [first, second] = [site('ams', 1, 60), site('fra', 2, 30)];
  sites.push(first, second);
  /** Returns the addresses after each survey. */
  async function pass(seconds: number): Promise<string[]> {
    const seen: string[] = [];
    for (let passed = 0; passed < seconds; passed += 3) {
      state.nowMs += 3_000;
      await Promise.all(sites.map((each) => each.step()));
      seen.push(addresses().join());
    }
    return seen;
  }
  return { state, addresses, pass, ams: first, fra: second };
}

it('shares a name with a linked site, at the shorter TTL', async () => {
  const { state, pass, addresses, ...sites } = world([{ address: ams, ttl: 3600 }]);
  await pass(75);
  expect([addresses(), state.listed.map(({ ttl }) => ttl)]).toEqual([
    [ams, fra],
    [30, 30],
  ]);
  expect(sites.ams.status()).toMatchObject({ listed: [ams], ofSites: [{ address: fra, site: 'fra' }], foreign: [] });
  state.asked.clear();
  await pass(60);
  expect([...state.asked]).toEqual([]);
});

it.each(['ams', 'fra'] as const)(
  'removes %s when it is lost, also under a new leader, and lets it return',
  async (name) => {
    const both = world();
    const [lost, other] = name === 'ams' ? [both.ams, both.fra] : [both.fra, both.ams];
    await both.pass(75);
    for (const hasElection of [false, true]) {
      lost.isOn = false;
      if (hasElection) other.elect();
      await both.pass(hasElection ? 24 : 21);
      expect(both.addresses()).toEqual([other.ip]);
      lost.isOn = true;
      lost.elect();
      await both.pass(30);
      expect(both.addresses()).toEqual([ams, fra]);
    }
  },
);

it('keeps a site whose routers answer while only the link is cut', async () => {
  const { state, pass } = world();
  await pass(75);
  state.isLinkCut = true;
  expect(new Set(await pass(120))).toEqual(new Set([`${ams},${fra}`]));
});

it('keeps both sites for all but moments while they are cut off from each other', async () => {
  const { state, pass } = world();
  await pass(75);
  Object.assign(state, { isLinkCut: true, isPathCut: true });
  const seen = await pass(1_500);
  expect(state.wasEmpty).toBe(false);
  expect(seen.filter((each) => each !== `${ams},${fra}`).length * 3).toBeLessThanOrEqual(3 * 18);
});

it('removes a site that is lost again just after its return', async () => {
  const { pass, addresses, ...sites } = world();
  await pass(75);
  sites.fra.isOn = false;
  await pass(21);
  // The link returns before the address does, so ams has not read the address when fra is lost again.
  Object.assign(sites.fra, { isOn: true, isReady: false }).elect();
  await pass(6);
  sites.fra.isReady = true;
  await pass(15);
  expect(addresses()).toEqual([ams, fra]);
  sites.fra.isOn = false;
  await pass(21);
  expect(addresses()).toEqual([ams]);
});

it('leaves an address in a name to which its site would not add it again', async () => {
  const { pass, addresses, ...sites } = world();
  sites.fra.names = ['other.test'];
  await pass(75);
  sites.fra.isOn = false;
  await pass(60);
  expect([addresses(), sites.ams.status()?.foreign]).toEqual([[ams, fra], [fra]]);
});

it('neither asks nor removes the addresses that a site only claims', async () => {
  const { state, pass, addresses, ...sites } = world([{ address: stranger, ttl: 60 }]);
  sites.fra.claims = [fra, stranger, '10.0.0.1'];
  await pass(75);
  sites.fra.isOn = false;
  await pass(60);
  expect([addresses(), sites.ams.status()?.foreign]).toEqual([[ams, stranger], [stranger]]);
  expect(state.asked).not.toContain('10.0.0.1');
});

it('never leaves the name empty, and lists both sites after any faults', async () => {
  const faults = ['link', 'path', 'ams', 'fra', 'elect ams', 'elect fra'] as const;
  const steps = fc.array(fc.tuple(fc.constantFrom(...faults), fc.integer({ min: 3, max: 30 })), { maxLength: 6 });
  const property = fc.property(steps, async (all) => {
    const { state, pass, addresses, ...sites } = world();
    await pass(12);
    for (const [fault, seconds] of all) {
      const site = fault.endsWith('ams') ? sites.ams : sites.fra;
      if (fault === 'link') state.isLinkCut = !state.isLinkCut;
      else if (fault === 'path') state.isPathCut = !state.isPathCut;
      else site.elect();
      if (fault === site.name) site.isOn = !site.isOn;
      await pass(seconds);
      expect(state.wasEmpty).toBe(false);
    }
    Object.assign(state, { isLinkCut: false, isPathCut: false });
    sites.ams.isOn = sites.fra.isOn = true;
    await pass(66);
    expect(addresses()).toEqual([ams, fra]);
  });
  await fc.assert(property, { numRuns: 20 });
});

it('finds the turn for a lost site although its probes take different times', async () => {
  // The kernel gives up on an unreachable neighbour at regular times, so some probes fail at once.
  for (let phaseMs = 0; phaseMs < 6_000; phaseMs += 250) {
    let nowMs = 0;
    const watch = siteWatch({
      ...{ log() {}, nowMs: () => nowMs, records: { setWithoutMajority: async () => [] } },
      shared: () => ({ ofSites: new Map([[fra, { site: 'fra', names: [] }]]) }) as never,
      links: async () => ({ self: 'ams', sites: [] }),
      async ask() {
        nowMs += (nowMs - phaseMs) % 6_000 === 0 ? 1_500 : 0;
        return 'down';
      },
    });
    const lost: string[] = [];
    for (let survey = 0; survey < 8; survey++) {
      nowMs = phaseMs + 3_000 * survey;
      lost.push(...(await watch([fra])).lost);
    }
    expect(lost, `from ${phaseMs} ms`).toContain(fra);
  }
});

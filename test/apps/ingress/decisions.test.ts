import { describe, expect, it } from 'vitest';
import { parse as parseInput } from '../../../src/base/schema.ts';
import { domainFindings } from '../../../src/cli/host/doctor/domain-findings.ts';
import { drainResult } from '../../../src/cli/install/reboot/drain-result.ts';
import { type Candidate, whyNotFloating } from '../../../src/features/ingress/admission.ts';
import { isOnDuty } from '../../../src/features/ingress/agent/duty.ts';
import type { DnsStatus, IngressView, RouterView } from '../../../src/features/ingress/api.ts';
import { addressesOn, namesOn, removedRouterLines } from '../../../src/features/ingress/leaving.ts';
import { troublesOf } from '../../../src/features/ingress/problems.ts';
import { type Observed, routerViews } from '../../../src/features/ingress/routers.ts';
import { linkAround } from '../../../src/lithos/floating/links.ts';
import { floatingTable } from '../../../src/lithos/floating/messages.ts';
import { router } from './router.ts';

const ip = '192.0.2.80';
const holding = { holds: [ip] };
const floating = (changed: object) => ({
  floating: { obstacle: null, hasHook: false, routed: [], hookResults: {}, hasTable: true, strangers: {}, ...changed },
});
const lacking = floating({ obstacle: { kind: 'no-keepalived', text: 'keepalived is not installed' } });
const providers = [{ code: 'hook', names: ['*.apps.test'], ttl: 60 }] as const;
const viewOf = (routers: RouterView[], changed: Partial<IngressView> = {}): IngressView => ({
  ...{ routers, addresses: [ip], providers: [], dns: null, domains: [], publicKey: null },
  ...changed,
});
const dnsOf = (name: object = {}, cachedMs = {}): DnsStatus => ({
  ...{ hostname: 'web1', dampedMs: {}, cachedMs },
  names: [{ name: '*.apps.test', provider: 'hook', listed: [], foreign: [], isCurrent: true, problem: null, ...name }],
});

describe('the addresses of routers for DNS', () => {
  const host = (number: number, addresses: string[] | null): Observed => ({
    ...{
      hostname: `web${number}`,
      id: `${number}`,
      address: `10.0.0.${number}`,
      port: 80,
      isDrained: false,
      readiness: 'ready',
    },
    report: addresses && { readiness: 'ready', addresses, holds: [], hasDnsHook: false, floating: null, dns: null },
  });
  const addressesOf = (hosts: Observed[], given = {}, owned = {}) =>
    routerViews(hosts, {
      floating: [{ ip, id: 1, password: '' }],
      given: new Map(Object.entries(given)),
      owned: new Map(Object.entries(owned)),
    }).map(({ addresses }) => addresses);

  it('are those of the cluster in a private network', () => {
    expect(addressesOf([host(1, ['172.17.0.1']), host(2, null)])).toEqual([['10.0.0.1'], ['10.0.0.2']]);
  });

  it('are one public address of each family, and never a floating or private one beside them', () => {
    const first = host(1, [ip, '2001:db8::1', '203.0.113.1', '203.0.113.9']);
    expect(addressesOf([first, host(2, [])])).toEqual([['203.0.113.1', '2001:db8::1'], []]);
  });

  it('are the given ones, or for a silent agent the recorded ones', () => {
    const found = addressesOf(
      [host(1, ['203.0.113.1']), host(2, null)],
      { 1: ['198.51.100.1'] },
      { '203.0.113.2': 'web2' },
    );
    expect(found).toEqual([['198.51.100.1'], ['203.0.113.2']]);
  });
});

it.each([
  ['the leader', 'leader', 0, ['dead', 'dead'], true],
  ['no follower', 'follower', 0, ['alive'], false],
  ['the survivor of two hosts', 'none', 10_000, ['dead'], true],
  ['nobody during an election', 'none', 9_000, ['dead'], false],
  ['no host of a minority', 'none', 60_000, ['dead', 'dead'], false],
] as const)('%s keeps DNS', (_, role, leaderlessMs, others, expected) => {
  const members = others.map((liveness, at) => ({ id: `${at + 2}`, liveness }));
  expect(isOnDuty({ id: '1', role, leaderlessMs, members, scheduled: members.length + 1 })).toBe(expected);
});

it('a new floating address must be free, reachable and possible on all routers', () => {
  const why = (changed: Partial<Candidate>, force = false) =>
    whyNotFloating(
      ip,
      [
        { ...router(1), trial: 'free' },
        { ...router(2), trial: 'free', ...changed },
      ],
      force,
    );
  expect(why({})).toBeNull();
  expect(why({ trial: 'routed', ...floating({ hasHook: true }) })).toBeNull();
  expect(why({ trial: 'taken' }, true)).toBeNull();
  expect(why({ trial: 'own' }, true)).toContain('is an address of web2');
  expect(why({ trial: null })).toContain('web2 does not answer');
  expect(why(lacking as Partial<Candidate>)).toContain('apt-get install keepalived && stellwerk setup');
});

it('the tree refuses values that would change the meaning of the configuration', () => {
  const table = { own: '10.0.0.1', peers: ['10.0.0.2', 'fd00::2'], port: 80, isDrained: false };
  const parse = (changed: object) => () =>
    parseInput(floatingTable, { ...table, addresses: [{ ip, id: 1, password: 'abcdefgh', ...changed }] });
  expect(parse({})().peers).toEqual(['10.0.0.2']);
  for (const bad of ['10.0.0.2', '10.82.0.1', '127.0.0.1', 'fe80::1', '2001:db8::1%\n}', `${ip}/8`])
    expect(parse({ ip: bad })).toThrow();
  expect(parse({ password: 'a\nnotify' })).toThrow();
});

it('a floating address goes to the interface whose network has it', () => {
  const interfaces = {
    eth0: [ip, '10.0.0.1'].map((address) => ({ address, cidr: `${address}/${address === ip ? 32 : 24}` })),
    'eth1:a': [{ address: '192.0.2.1', cidr: '192.0.2.1/24' }],
  };
  expect([ip, '203.0.113.1'].map((each) => linkAround(interfaces, each))).toEqual(['eth1', null]);
});

it.each([
  [[], viewOf([router(1, holding), router(2)])],
  [['address-split'], viewOf([router(1, holding), router(2, holding)])],
  [['address-stranger'], viewOf([router(1, { ...holding, ...floating({ strangers: { [ip]: ['192.0.2.3'] } }) })])],
  [[], viewOf([router(1, { ...holding, ...floating({ strangers: { [ip]: ['192.0.2.2'] } }) }), router(2)])],
  [['address-unheld'], viewOf([router(1), router(2, { holds: null, readiness: 'down' })])],
  [[], viewOf([router(1), router(2, { holds: null })])],
  [['address-obstacle'], viewOf([router(1, holding), router(2, lacking as Partial<RouterView>)])],
  [['address-obstacle'], viewOf([router(1, { ...holding, ...floating({ hasHook: true }) }), router(2)])],
  [['address-obstacle'], viewOf([router(1, holding), router(2, floating({ routed: [ip] }))])],
  [['dns-hook'], viewOf([router(1, { hasDnsHook: false })], { addresses: [], dns: dnsOf() })],
  [['dns-stale'], viewOf([router(1)], { addresses: [], dns: dnsOf({ problem: 'no answer' }) })],
  [
    ['dns-foreign', 'dns-omitted'],
    viewOf([router(1, { addresses: [] })], { addresses: [], dns: dnsOf({ foreign: ['198.51.100.9'] }) }),
  ],
])('finds the problems %j', (kinds, view) => expect(troublesOf(view).map(({ kind }) => kind)).toEqual(kinds));

it('the removal of a router that is off warns of its disk, and of the credentials of a hook', () => {
  expect(removedRouterLines(viewOf([router(1)]), false)).toEqual([expect.stringMatching(/192.0.2.80.*erase its disk/)]);
  expect(removedRouterLines(viewOf([router(1, floating({ hasHook: true }))]), false)[1]).toContain('revoke');
  expect(removedRouterLines(viewOf([router(1)], { addresses: [] }), false)).toEqual([]);
});

describe('a drain', () => {
  const waysOf = (view: IngressView) => [...addressesOn('web1', view), ...namesOn('web1', view)];
  const obstaclesOf = (view: IngressView, force = false) =>
    drainResult(JSON.stringify({ empty: false, left: [], visitors: waysOf(view) }), force).obstacles;
  const listed = { providers, dns: dnsOf() };

  it('waits for the address and for DNS, and so does a reboot', () => {
    const view = viewOf([router(1, holding), router(2)], listed);
    expect(waysOf(view)).toMatchObject([
      { way: ip, stays: false },
      { way: 'DNS', stays: false },
    ]);
    expect([obstaclesOf(view).length, obstaclesOf(view, true).length]).toEqual([2, 0]);
  });

  it('does not wait if no other router is ready', () => {
    const view = viewOf([router(1, holding), router(2, { readiness: 'down' })], listed);
    expect([waysOf(view).map(({ stays }) => stays), obstaclesOf(view)]).toEqual([[true, true], []]);
  });

  it('does not count on a router without the hook, or on a silent agent having given the address up', () => {
    expect(waysOf(viewOf([router(1, { ...holding, ...floating({ hasHook: true }) }), router(2)]))).toMatchObject([
      { stays: true },
    ]);
    expect(waysOf(viewOf([router(1, { holds: null }), router(2)]))).toMatchObject([{ stays: false }]);
    expect(waysOf(viewOf([router(1, { holds: null }), router(2, holding)]))).toEqual([]);
  });

  it('waits for the hook of the next host, and for the TTL', () => {
    const next = router(2, { ...holding, ...floating({ hasHook: true }) });
    expect(
      waysOf(viewOf([router(1), next], { providers, dns: dnsOf({}, { web1: 5_000 }) })).map(({ pending }) => pending),
    ).toEqual([
      expect.stringContaining('the hook on web2 has not ended yet'),
      'Resolvers may send traffic to web1 for another 5 s',
    ]);
  });
});

describe('doctor', () => {
  const [routers, all] = [
    [router(1), router(2)],
    ['192.0.2.1', '192.0.2.2'],
  ];
  const judge = (addresses: string[], changed: Partial<IngressView> = {}, proxies: string[] = []) =>
    domainFindings([{ domain: 'shop.apps.test', addresses, proxies }], viewOf(routers, { addresses: [], ...changed }))
      .map(({ available, detail }) => `${available ? 'yes' : 'no'} ${detail}`)
      .join();

  it.each([
    [/^no .*points to no host, because DNS/, judge([])],
    [/^no .*points to no host, but to 203.0.113.1/, judge(['203.0.113.1'])],
    [/^no .*also points to 203.0.113.1/, judge([...all, '203.0.113.1'], { providers })],
    [/^no .*points only to web1, one of 2 routers/, judge(['192.0.2.1'])],
    [/^no .*points only to web1/, judge(['192.0.2.1'], { providers })],
    [/^no .*web1, web2, also while one of them is down/, judge(all)],
    [/^yes .*points to web1$/, judge(['192.0.2.1'], { routers: [router(1)] })],
    [/^yes .*follows the ready routers: web1, web2/, judge(all, { providers })],
    [
      /^yes .*follows the ready routers: web1$/,
      judge(['192.0.2.1'], { providers, routers: [router(1), router(2, { readiness: 'down' })] }),
    ],
    [/^yes .*floating address/, judge([ip], { addresses: [ip] })],
    [/^yes .*through a proxy/, judge(['203.0.113.1'], {}, ['203.0.113.1'])],
  ])('says %s', (expected, text) => expect(text).toMatch(expected));

  it('does not point a name past a proxy', () => {
    const unknown = { domain: 'new.test', addresses: [], proxies: [] };
    const proxied = { domain: 'shop.test', addresses: ['203.0.113.1'], proxies: ['203.0.113.1'] };
    expect(domainFindings([unknown, proxied], viewOf(routers))[0]?.fix).toContain('the DNS records of shop.test');
    expect(domainFindings([unknown], viewOf(routers), ['10.0.0.2'])[0]?.fix).toContain('to the proxy or load balancer');
    expect(domainFindings([unknown], viewOf(routers), ['cloudflare'])[0]?.fix).toContain(`${ip}, as a proxied record`);
  });

  it('has one line for many domains with the same verdict', () => {
    const lookups = [...'abcde'].map((name) => ({ domain: `${name}.test`, addresses: [], proxies: [] }));
    expect(domainFindings(lookups, viewOf(routers))).toMatchObject([
      { detail: expect.stringMatching(/^a.test, b.test, c.test and 2 more: /), fix: `point it to ${ip}` },
    ]);
  });
});

import { describe, expect, it } from 'vitest';
import { type DoorTable, repeatableSource } from '../../src/lithos/doors/api.ts';
import { type Lease, noRun } from '../../src/lithos/doors/lease.ts';
import { routesOf, udpTargets } from '../../src/lithos/doors/routes.ts';
import { rulesetOf } from '../../src/lithos/doors/ruleset.ts';
import { abandonedWays, isStalled } from '../../src/lithos/doors/stalled.ts';
import { encodeRule } from '../../src/lithos/netlink/nft-terms.ts';
import { closingMs, longestWakeMs, type Observation, type Sleep, sleepStep } from '../../src/lithos/sleep/step.ts';

const idle: Observation = {
  nowMs: 10_000,
  afterMs: 5_000,
  container: 'active',
  isOpen: true,
  idleMs: 5_000,
  hasWaiters: false,
  failures: 0,
};
const closing: Sleep = { phase: 'closing', sinceMs: idle.nowMs - closingMs };
const asleep: Sleep = { phase: 'asleep', sinceMs: 1 };
const waking: Sleep = { ...asleep, phase: 'waking', wokenMs: 9_900, cause: 'connection' };
const shut = { ...idle, isOpen: false, idleMs: 0 };

describe('an instance with sleep-after', () => {
  it('holds new connections for a moment before it stops', () => {
    const { sleep } = sleepStep(null, idle);
    expect(sleepStep(sleep, idle)).toEqual({ sleep: { phase: 'closing', sinceMs: 10_000 } });
    expect(sleepStep(closing, idle)).toMatchObject({ sleep: { phase: 'asleep', idleMs: 5_000 }, effect: 'stop' });
  });

  it.each([{ idleMs: 4_999 }, { hasWaiters: true }, { afterMs: null }, { isOpen: false }])(
    'stays awake with %o, also at the last moment',
    (change) => {
      for (const before of [null, closing]) expect(sleepStep(before, { ...idle, ...change })).toEqual({ sleep: null });
    },
  );

  it('starts for a connection, but only after it has stopped', () => {
    expect(sleepStep(asleep, { ...shut, container: 'asleep' })).toEqual({ sleep: asleep });
    const early = sleepStep(asleep, { ...idle, container: 'falling', hasWaiters: true });
    expect(early).toEqual({ sleep: { ...waking, wokenMs: 10_000 } });
    expect(sleepStep(early.sleep, { ...shut, container: 'asleep' }).effect).toBe('start');
  });

  it('wakes if it may no longer sleep, or a command has started it', () => {
    expect(sleepStep(asleep, { ...shut, container: 'asleep', afterMs: null })).toMatchObject({
      sleep: { cause: 'config' },
      effect: 'start',
    });
    expect(sleepStep(asleep, shut).sleep).toMatchObject({ phase: 'waking', cause: 'command' });
  });

  it('holds connections until its door opens, it has failed three times, or a minute has passed', () => {
    expect(sleepStep(waking, { ...shut, failures: 2 })).toEqual({ sleep: waking });
    expect(sleepStep(waking, idle)).toEqual({ sleep: null, woke: { atMs: 9_900, tookMs: 100, cause: 'connection' } });
    expect(sleepStep(waking, { ...shut, failures: 3 })).toEqual({ sleep: null });
    expect(sleepStep(waking, { ...shut, nowMs: 9_900 + longestWakeMs })).toEqual({ sleep: null });
  });
});

describe('the rules', () => {
  const door = { port: 20_000, target: null, drainMs: 0 };
  const wish = { door, doors: [], networks: [], hostPorts: [], resolvConf: '' };
  const place = { name: 'app@shop/web.0', sandbox: 'app@shop', address: '10.82.1.0', link: 'lithos-1' };
  const awake: Lease = { ...noRun, ...place, wish, isAlive: true, isOpen: true, port: 80, ports: ['53/udp'] };
  const sleeping: Lease = {
    ...{ ...noRun, ...place, isAlive: false, sleep: asleep, hold: { queue: 20_000, way: 'nft' } },
    wish: { ...wish, door: { ...door, sleepAfterMs: 1_000 } },
  };
  const process = { sandbox: 'app@shop', name: 'web' };
  const ports = [
    { protocol: 'tcp', port: 80, door: 20_000, remote: {} },
    { protocol: 'udp', port: 53, door: 24_000, remote: {} },
  ] as const;
  const table: DoorTable = {
    version: '',
    hosts: ['10.0.0.2'],
    doors: [{ ...process, port: 20_000, remote: {}, members: [{ name: place.name }] }],
    names: [{ ...process, local: [place.name], ports }],
  };
  const published = [{ ...process, protocol: 'tcp', port: 8080, target: 80 }] as const;
  const routesFor = (lease: Lease) =>
    routesOf({ table, leases: [lease], addresses: { 'app@shop/web': '10.82.7.7' }, published });
  const chainsOf = (lease: Lease) =>
    rulesetOf({ table, leases: [lease], resolvers: new Map(), uplinks: [], routes: routesFor(lease) }).chains;
  const having = (lease: Lease, text: string) =>
    chainsOf(lease).flatMap(({ name, rules }) =>
      rules.filter((rule) => JSON.stringify(rule).includes(text)).map(() => name),
    );

  it('lead to the queue wherever they have led to the container', () => {
    const toContainer = '"kind":"dnat","address":"10.82.1.0"';
    const before = having(awake, toContainer);
    expect(new Set(before)).toEqual(new Set(['door-20000', 'name-10.82.7.7', 'side-doors', 'published']));
    expect(having(sleeping, '"chain":"wait-20000"')).toEqual(before);
    expect(having(sleeping, toContainer)).toEqual([]);
  });

  it('forget the UDP flows of an instance that falls asleep, so that their next packet wakes it', () => {
    expect(udpTargets(routesFor(awake)).get('10.82.7.7:53')).toEqual(['10.82.1.0:53']);
    expect(udpTargets(routesFor(sleeping)).get('10.82.7.7:53')).toEqual([]);
  });

  it('count packets only on a host with such an instance', () => {
    expect(having(awake, 'count-destination')).toEqual([]);
    expect(having(sleeping, 'count-destination')).toEqual(['filter-output', 'filter-forward']);
  });

  it('name the queue in network order for nft_queue', () => {
    const bytes = Buffer.concat(encodeRule([{ kind: 'queue', number: 0x4e21, way: 'nft' }]));
    expect(bytes.includes('queue\0')).toBe(true);
    expect([...bytes.subarray(-8)]).toEqual([6, 0, 1, 0, 0x4e, 0x21, 0, 0]);
  });
});

it('aborts a silent connection to a door only while none of its instances can be asleep', () => {
  const [established, synSent] = [1, 2];
  const verdicts = (host: string, state: number, timeouts: number) => {
    const ends = { local: { host, port: 40_000 }, peer: { host: '10.82.0.1', port: 20_000 } };
    const socket = { ...ends, isIpv6Only: false, timeouts, raw: Buffer.of(2, state) };
    return ([undefined, 'suspended', 'allowed'] as const).map((sleep) => isStalled(socket, sleep));
  };
  expect(verdicts(repeatableSource, synSent, 2)).toEqual([true, true, false]);
  expect(verdicts('10.82.0.1', synSent, 1)).toEqual([false, true, false]);
  expect(verdicts('10.82.0.1', established, 2)).toEqual([false, false, false]);
});

it('gives up the attempts at a host that a door with a sleeping instance no longer leads to', () => {
  const door = { port: 20_000, sandbox: 'app@shop', name: 'web', remote: { a: 1, b: 1 } };
  const after = [{ ...door, remote: { b: 1, c: 1 } }];
  expect(abandonedWays([{ ...door, sleep: 'allowed' }], after)).toEqual([{ port: 20_000, host: 'a' }]);
  expect(abandonedWays([door], after)).toEqual([]);
});

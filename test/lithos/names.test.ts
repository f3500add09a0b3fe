import { describe, expect, it } from 'vitest';
import { parse } from '../../src/base/schema.ts';
import type { DoorTable, Publication } from '../../src/lithos/doors/api.ts';
import { freePlace, type Lease, noRun, shouldBeReady, shouldOpen } from '../../src/lithos/doors/lease.ts';
import { doorTable } from '../../src/lithos/doors/messages.ts';
import { hostsEntries, placeNames, reachOf, withHostsEntries } from '../../src/lithos/doors/names.ts';
import { firstSeenAfter, lastingPorts, parsePort } from '../../src/lithos/doors/ports.ts';
import { allowedAfter, judgePublications } from '../../src/lithos/doors/publishing.ts';
import { routesOf } from '../../src/lithos/doors/routes.ts';

const wish = { door: null, doors: [], networks: [], hostPorts: [], resolvConf: '' };
const db: Lease = {
  ...noRun,
  name: 'app@shop/db.0',
  sandbox: 'app@shop',
  address: '10.82.1.0',
  link: 'lithos-1',
  wish,
  isAlive: true,
  isReady: true,
  ports: ['53/udp'],
};

function tableOf(...names: readonly string[]): DoorTable {
  const processes = names.map((name) => ({ sandbox: 'app@shop', name, local: [db.name], ports: [] }));
  return { version: '', hosts: [], doors: [], names: processes };
}

describe('a name', () => {
  it('keeps its address and its line when another one appears', () => {
    const before = placeNames({}, reachOf([db], tableOf('web')));
    const reach = reachOf(
      [{ ...db, wish: { ...wish, doors: ['app@billing/api'] } }],
      tableOf('db', 'localhost', 'web'),
    );
    const entries = hostsEntries(reach, placeNames(before, reach)).get(db.name);
    expect(entries?.map(({ names }) => names.join(' '))).toEqual([
      'web web.shop',
      'db db.shop',
      'localhost.shop',
      'api.billing',
    ]);
    expect(entries?.[0]?.address).toBe(before['app@shop/web']);
  });

  it('has aliases, and leads an instance to itself', () => {
    const aliases = { db: ['Shop_DB', 'store', 'localhost'], web: ['store', 'www.example.com'] };
    const reach = reachOf([{ ...db, wish: { ...wish, ownName: 'db', aliases } }], tableOf('db', 'web'));
    const entries = hostsEntries(reach, { 'app@shop/db': '10.82.7.7', 'app@shop/web': '10.82.8.8' }).get(db.name);
    expect(
      withHostsEntries('', entries ?? [])
        .trim()
        .split('\n'),
    ).toEqual([
      '10.82.1.0 db',
      '10.82.1.0 Shop_DB shop_db',
      '10.82.1.0 store',
      '10.82.7.7 db.shop',
      '10.82.8.8 web web.shop',
      '10.82.8.8 store',
      '10.82.8.8 www.example.com',
    ]);
  });

  it('shares no address with a container', () => {
    const [usual = ''] = Object.values(placeNames({}, reachOf([db], tableOf('db'))));
    expect(placeNames({}, reachOf([{ ...db, address: usual }], tableOf('db')))['app@shop/db']).not.toBe(usual);
    expect(freePlace([], 0, ['10.82.1.1']).address).toBe('10.82.1.2');
  });

  it('replaces the same name of the host, and leaves the other lines alone', () => {
    const text = '# db\n127.0.1.1\tDB.lan  DB # own\n::1 db\n10.0.0.1\tdbx\n';
    expect(withHostsEntries(text, [{ address: '10.82.7.7', names: ['db'] }])).toBe(
      '# db\n127.0.1.1 DB.lan\n10.0.0.1\tdbx\n10.82.7.7 db\n',
    );
  });

  it('cannot add lines to a hosts file', () => {
    expect(() => parse(doorTable, tableOf('db\n192.0.2.1 bank'))).toThrow('names.0.name: expected names of letters');
  });

  it('leads only to ready containers of its own sandbox', () => {
    const targets = (lease: Lease) =>
      routesOf({ table: tableOf('db'), leases: [lease], addresses: { 'app@shop/db': '10.82.7.7' }, published: [] })
        .names[0]?.instances;
    expect(targets(db)).toEqual([db.address]);
    for (const change of [{ isReady: false }, { drainUntilMs: 1 }, { sandbox: 'app@blog' }])
      expect(targets({ ...db, ...change })).toEqual([]);
  });
});

describe('the ports of a container', () => {
  it('include an ephemeral one only if it stays', () => {
    const first = firstSeenAfter(new Map(), ['51820/udp', '40000/udp', '53/udp'].map(parsePort), 0);
    const second = firstSeenAfter(first, ['51820/udp', '40001/udp', '53/udp'].map(parsePort), 1_000);
    expect([lastingPorts(first, 0), lastingPorts(second, 1_000)]).toEqual([['53/udp'], ['53/udp', '51820/udp']]);
  });

  it('are enough for readiness without an agent, unless the port of the door is missing', () => {
    const door = { port: 20_000, target: 80, drainMs: 0 };
    const starting = { ...db, isReady: false };
    expect([shouldBeReady(starting, false), shouldBeReady(starting, true)]).toEqual([true, false]);
    expect(shouldBeReady({ ...starting, wish: { ...wish, door } }, false)).toBe(false);
  });

  it('stay reachable when a ready program opens its first TCP port', () => {
    const door = { port: 20_000, target: null, drainMs: 0 };
    expect(shouldOpen({ ...db, pid: 7, port: 80, wish: { ...wish, door } }, {})).toBe(true);
  });
});

describe('a published port', () => {
  const usual = [{ first: 1024, last: 19_999 }];
  const dns: Publication = { sandbox: 'app@shop', name: 'db', protocol: 'udp', port: 5353, target: 53 };

  it('is allowed by the sandbox of its app, or else by the pattern, but never among the doors', () => {
    const ranges = new Map([
      ['app@', [{ first: 1024, last: 24_000 }]],
      ['app@shop', usual],
      ['app@blog', []],
      ['plain', []],
    ]);
    const allowed = allowedAfter({}, { ranges, isComplete: true });
    expect(allowed).toEqual({ 'app@': usual, 'app@blog': [] });
    expect(judgePublications([{ ...dns, sandbox: 'app@blog' }, dns], allowed, []).accepted).toEqual([dns]);
    expect(judgePublications([dns], {}, []).accepted).toEqual([]);
  });

  it('stays allowed while the file of the sandbox is refused, and no longer', () => {
    const before = { 'app@': usual, 'app@blog': [] };
    expect(allowedAfter(before, { ranges: new Map([['app@blog', null]]), isComplete: false })).toEqual(before);
    expect(allowedAfter(before, { ranges: new Map(), isComplete: true })).toEqual({});
  });

  it('belongs to the first sandbox that asks for it, and does not conflict with the other protocol', () => {
    expect(judgePublications([dns, { ...dns, sandbox: 'app@wiki' }], { 'app@': usual }, ['5353/tcp'])).toEqual({
      accepted: [dns],
      problems: ['5353/udp of app@wiki/db is not published, because app@shop has it; publish another port'],
    });
  });

  it('leads to the first target on which an instance listens', () => {
    const published = [{ ...dns, target: 54 }, dns];
    expect(routesOf({ table: tableOf('db'), leases: [db], addresses: {}, published }).published).toMatchObject([
      { port: 5353, local: [{ address: db.address, port: 53 }] },
    ]);
  });
});

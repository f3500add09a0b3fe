import { describe, expect, it } from 'vitest';
import type { DoorTable } from '../../src/lithos/doors/api.ts';
import { guestLease } from '../../src/lithos/paths/guests.ts';
import {
  canServe,
  dueHosts,
  type Failures,
  failuresAfter,
  unreachableOf,
  withoutBroken,
} from '../../src/lithos/paths/reach.ts';

describe('the tests of other hosts', () => {
  it('give up a host after two failures in a row, and take it back after one success', () => {
    let failures: Failures = new Map();
    const found = (['dropped', 'open', 'refused', 'unclear', 'dropped', 'unclear', 'open'] as const).map((result) => {
      failures = failuresAfter(failures, 'a', result);
      return unreachableOf(['a'], failures).length;
    });
    expect(found).toEqual([0, 0, 0, 0, 1, 1, 0]);
  });

  it('take eight hosts in turn, and those that have failed in each round', () => {
    const ways = Array.from({ length: 20 }, (_, index) => `h${index}`);
    const rounds = [0, 1, 2].map((round) => dueHosts(ways, new Map([['h19', 1]]), round));
    expect(rounds.map(({ length }) => length)).toEqual([9, 9, 8]);
    expect(new Set(rounds.flat())).toEqual(new Set(ways));
    expect(dueHosts(['a', 'b'], new Map(), 7).toSorted()).toEqual(['a', 'b']);
  });
});

it.each([
  ['a broken host', 'own', 'a b', 'a', false, 'own b'],
  ['all other hosts', 'own', 'a b', 'a b', false, 'own'],
  ['nothing if no instance is left', '', 'a b', 'a b', false, 'a b'],
  ['the own instances behind a firewall', 'own', 'a b', 'a', true, 'b'],
  ['the other hosts if all have a firewall', 'own', 'a', 'a', true, 'own'],
])('a door omits %s', (_, local, remote, hosts, isLocal, expected) => {
  const targets = (text: string) => text.split(' ').flatMap((address) => (address ? { address } : []));
  const left = withoutBroken({ local: targets(local), remote: targets(remote) }, { hosts: hosts.split(' '), isLocal });
  expect([...left.local, ...left.remote]).toEqual(targets(expected));
});

describe('a router', () => {
  const lease = guestLease(true);
  const door = (port: number, remote = {}) => ({ port, sandbox: 'app@shop', name: 'web', remote });
  const [own, elsewhere, broken] = [door(lease.wish.door!.port, { a: 1 }), door(20_001, { a: 1 }), door(20_002)];

  it.each([
    ['is ready while it reaches any other host', ['a', 'b'], ['a'], [elsewhere], true],
    ['is not ready if it is cut off from an app', ['a', 'b'], ['a', 'b'], [own, elsewhere], false],
    ['is ready alone if it has all working apps', ['a', 'b'], ['a', 'b'], [own, broken], true],
    ['is ready after the loss of the only other host', ['a'], ['a'], [own, elsewhere], true],
    ['is not ready if all apps were on that host', ['a'], ['a'], [elsewhere], false],
    ['is ready on a single host with a broken app', [], [], [broken], true],
  ])('%s', (_, ways, hosts, doors, expected) => {
    const table: DoorTable = { version: '', hosts: ways, ways, doors };
    expect(canServe(table, [lease], { hosts, isLocal: false })).toBe(expected);
  });

  it('is not ready without a table', () => {
    expect(canServe(null, [lease], { hosts: [], isLocal: false })).toBe(false);
  });
});

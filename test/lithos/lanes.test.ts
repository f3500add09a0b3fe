import { describe, expect, it } from 'vitest';
import { halfAddresses, repeatSource } from '../../src/lithos/doors/api.ts';
import { laneRules } from '../../src/lithos/doors/lanes.ts';
import { type Lease, noRun } from '../../src/lithos/doors/lease.ts';
import { hostWays } from '../../src/lithos/doors/tunnel-rules.ts';
import type { Rule } from '../../src/lithos/netlink/nft-terms.ts';

const door = { port: 20_000, sandbox: 'app@shop', name: 'web', remote: {} };

function lease(index: number, isOpen = true): Lease {
  const wish = { door: null, doors: [], networks: [], hostPorts: [], resolvConf: '' };
  const place = { name: `web.${index}`, sandbox: door.sandbox, address: `10.82.1.${index}`, link: '' };
  return { ...noRun, ...place, wish, isAlive: true, port: 80, isOpen, wasOpen: true };
}

function rulesOf(leases: readonly Lease[], weights: readonly number[] = []) {
  const local = leases.filter(({ isOpen }) => isOpen).map(({ address }) => ({ address, port: 80, weight: 1 }));
  const remote = weights.map((weight, index) => ({ address: `192.0.2.${index}`, port: door.port, weight }));
  return laneRules(
    { door, leases, local, remote },
    hostWays({ version: '', address: '192.0.2.9', hosts: [], doors: [] }),
  );
}

function targetsAt(address: string, rules: readonly Rule[]): readonly string[] {
  const own = rules.filter(([first]) => first?.kind === 'destination' && first.within === address);
  return own.flat().flatMap((term) => (term.kind === 'dnat' ? term.address : []));
}

describe('the halves of a door', () => {
  it.each([
    [1, [], [['10.82.1.0'], ['10.82.1.0']]],
    [1, [1], [['10.82.1.0'], ['192.0.2.0']]],
    [
      1,
      [1, 1],
      [
        ['10.82.1.0', '192.0.2.0'],
        ['192.0.2.0', '192.0.2.1'],
      ],
    ],
    [0, [3, 1], [['192.0.2.0'], ['192.0.2.0', '192.0.2.1']]],
  ])('divide %d local instances and the remote ones %j', (count, weights, expected) => {
    const { destinations, sources } = rulesOf(
      Array.from({ length: count }, (_, index) => lease(index)),
      weights,
    );
    expect(halfAddresses.map((address) => targetsAt(address, destinations))).toEqual(expected);
    expect(sources).toEqual([]);
  });

  it('select one of two instances on another host by the source ports that this host expects', () => {
    const sent = rulesOf([], [2]).sources.flat();
    const expected = rulesOf([lease(0), lease(1, false)]).destinations.flat();
    expect(sent.flatMap((term) => (term.kind === 'snat' ? { kind: 'source-port', ...term.ports } : []))).toEqual(
      expected.filter(({ kind }) => kind === 'source-port'),
    );
    expect(sent).not.toEqual([]);
  });

  it('lead a repetition to instances outside the half only if there are at least three', () => {
    const repeated = (...leases: Lease[]) => {
      const own = rulesOf(leases).destinations.filter(
        ([first]) => first?.kind === 'source' && first.within === repeatSource,
      );
      return halfAddresses.map((address) =>
        targetsAt(
          address,
          own.map((rule) => rule.slice(1)),
        ),
      );
    };
    expect(repeated(lease(0), lease(1))).toEqual([[], []]);
    expect(repeated(lease(0), lease(1), lease(2))).toEqual([['10.82.1.2'], ['10.82.1.0']]);
  });

  it('refuse a repetition only while the last instance has lost its companion', () => {
    const refuses = (...leases: Lease[]) => rulesOf(leases).destinations[0]?.at(-1)?.kind === 'accept';
    const shut = lease(1, false);
    expect(refuses(lease(0), shut)).toBe(true);
    expect(refuses(lease(0), shut, lease(2))).toBe(false);
    expect(refuses(lease(0), { ...shut, wasOpen: false })).toBe(false);
    expect(refuses(lease(0), { ...shut, drainUntilMs: 1 })).toBe(false);
  });
});

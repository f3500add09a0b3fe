import { describe, expect, it } from 'vitest';
import { localNetworksIn, resolverAddress, rulesOf, verdictsOf } from '../../../src/features/builder/service/filter.ts';
import { connectionLimits } from '../../../src/features/builder/service/limits.ts';
import { contains } from '../../../src/lithos/doors/networks.ts';

function isOpen(address: string, reaches: readonly string[] = []): boolean {
  const verdicts = verdictsOf({ hosts: ['10.0.0.2', '203.0.113.2', '2001:db8::2'], reaches }, ['203.0.113.1/32']);
  return verdicts.find(({ within }) => contains(within, address))?.isOpen ?? true;
}

describe('the filter of a task', () => {
  it('opens public addresses other than those of hosts', () => {
    expect(['203.0.113.1', '203.0.113.2', '203.0.113.3'].map((each) => isOpen(each))).toEqual([false, false, true]);
  });

  it.each(['10.0.0.9', '172.31.0.1', '192.168.1.1', '100.64.0.1'])('opens %s only if it is named', (address) => {
    expect([isOpen(address), isOpen(address, [address]), isOpen(address, [`${address}/24`])]).toEqual([
      false,
      true,
      true,
    ]);
  });

  it('opens a host for its exact address, but not for its network', () => {
    expect([isOpen('10.0.0.2', ['10.0.0.0/8']), isOpen('10.0.0.2', ['10.0.0.2'])]).toEqual([false, true]);
  });

  it.each([
    ...['169.254.169.254', '168.63.129.16', '100.100.100.200', '192.0.0.192'],
    ...['127.0.0.1', '0.0.0.0', '198.19.255.2', '10.82.0.1', '224.0.0.1', '255.255.255.255'],
  ])('no setting opens %s', (address) => {
    expect(isOpen(address, [address, '0.0.0.0/0'])).toBe(false);
  });

  it('refuses a setting that it does not understand', () => {
    expect(() => isOpen('10.0.0.9', ['registry'])).toThrow('registry is not an IPv4 address or network');
  });

  it('opens only the port of DNS at the resolver', () => {
    const rules = rulesOf([], connectionLimits(null)).output.filter(
      ([first]) => first?.kind === 'destination' && first.within === resolverAddress,
    );
    expect(rules.map((rule) => rule[2])).toEqual(Array(2).fill({ kind: 'asked-port', first: 53, last: 53 }));
  });

  it('lets nothing leave without counting it', () => {
    const { output } = rulesOf([{ within: '10.0.0.9', isOpen: true }], connectionLimits(null));
    expect(output.filter((rule) => rule.at(-1)?.kind === 'accept')).toEqual([
      [{ kind: 'to', name: 'lo' }, { kind: 'accept' }],
    ]);
    expect(output.at(-1)).toEqual([{ kind: 'goto', chain: 'admit' }]);
  });

  it.each([7680, 65_536, 262_144])('leaves more than half of a table of %d connections, and of the ports', (size) => {
    const { burst, perSecond, open } = connectionLimits(size);
    const ofProtocol = burst + 120 * perSecond;
    expect(2 * ofProtocol + open).toBeLessThan(size / 2);
    expect(ofProtocol + open).toBeLessThan(28_232 / 2);
    expect(burst).toBeGreaterThan(256);
  });

  it('finds the addresses and networks that are local', () => {
    const trie = `Local:
  +-- 0.0.0.0/0 3 0 5
     |-- 0.0.0.0
        /0 host LOCAL
     +-- 203.0.113.0/24 2 0 2
        |-- 203.0.113.0
           /24 link UNICAST
        |-- 203.0.113.1
           /32 host LOCAL
        |-- 203.0.113.128
           /25 host LOCAL
        |-- 203.0.113.255
           /32 link BROADCAST`;
    expect(localNetworksIn(trie)).toEqual(['203.0.113.1/32', '203.0.113.128/25']);
  });
});

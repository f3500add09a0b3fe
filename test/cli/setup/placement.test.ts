import { describe, expect, it } from 'vitest';
import { addressProblem, choosePlacement, type PlacementFacts } from '../../../src/cli/host/setup/placement.ts';
import { temporaryAddresses } from '../../../src/cluster/own-addresses.ts';

const [inside, outside, vpn] = ['172.31.0.5', '203.0.113.7', '10.8.0.2'];
const fresh: PlacementFacts = { given: undefined, configured: null, own: ['127.0.0.1', inside, vpn], path: null };
const seenAs = (ip: string | null) => ({ name: 'web1', ownIp: inside, seenAs: ip });
const behindNat = { host: inside, advertise: outside };
const plain = { host: inside, advertise: null };

describe('the place of the agent', () => {
  it.each<[string, Partial<PlacementFacts>, object]>([
    ['an address of no interface is advertised', { given: outside }, { host: null, advertise: outside }],
    ['a host that is set up keeps its inside address', { given: outside, configured: plain }, behindNat],
    ['a second run keeps the outside address', { configured: behindNat }, behindNat],
    ['an address of an interface ends the NAT', { given: inside, configured: behindNat }, plain],
    ['a joining host learns its outside address', { path: seenAs(outside) }, behindNat],
    ['it does so if its inside address is given', { given: inside, path: seenAs(outside) }, behindNat],
    [
      'it replaces a former outside address',
      { configured: { host: inside, advertise: '203.0.113.9' }, path: seenAs(outside) },
      behindNat,
    ],
    [
      'it keeps a given address of another network',
      { given: vpn, path: seenAs(outside) },
      { host: vpn, advertise: null },
    ],
    ['it advertises nothing without NAT', { path: seenAs(inside) }, plain],
    ['it advertises nothing if the other host does not see its address', { path: seenAs(null) }, plain],
    ['it takes a given outside address if it joins from inside', { given: outside, path: seenAs(inside) }, behindNat],
  ])('%s', (_, facts, expected) => {
    expect(choosePlacement({ ...fresh, ...facts })).toEqual(expected);
  });

  it('refuses an outside address that the joined host contradicts', () => {
    expect(() => choosePlacement({ ...fresh, given: '203.0.113.8', path: seenAs(outside) })).toThrow(
      `web1 sees this host at ${outside}`,
    );
  });
});

describe('the value of --address', () => {
  const networks = [
    { ip: '127.0.0.1', bits: 8 },
    { ip: inside, bits: 24 },
    { ip: '2001:db8::5', bits: 64 },
    { ip: 'fe80::5', bits: 64 },
  ];

  it.each([inside, outside, '2001:db8::5', '0.0.0.0', '::'])('may be %s', (address) => {
    expect(addressProblem(address, networks)).toBeNull();
  });

  it.each([
    ['203.0.113', 'no IP address'],
    ['127.0.0.1', 'cannot reach'],
    ['fe80::5', 'cannot reach'],
    ['224.0.0.1', 'cannot reach'],
    ['172.31.0.6', `another host in the network of ${inside}`],
    ['2001:db8:1::5', 'no private IPv6 address'],
  ])('may not be %s', (address, problem) => {
    expect(addressProblem(address, networks)).toContain(problem);
  });

  it('means no NAT on a host with only a public address', () => {
    expect(addressProblem(outside, [{ ip: '198.51.100.7', bits: 32 }])).toContain('no private IPv4 address');
  });
});

it('finds the temporary IPv6 addresses', () => {
  const text = `20010db8000000000000000000000005 02 40 00 80     eth0
20010db80000000012340000abcd0001 02 40 00 01     eth0
`;
  expect(temporaryAddresses(text)).toEqual(['2001:db8::1234:0:abcd:1']);
});

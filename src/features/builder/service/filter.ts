// Decides which addresses a task may reach. The first rule that matches an address applies.
import { closedNetworks, containerNetwork, parseNetwork } from '../../../lithos/doors/networks.ts';
import type { Rule, Term } from '../../../lithos/netlink/nft-terms.ts';
import type { TaskOrder } from '../task.ts';
import type { ConnectionLimits } from './limits.ts';

/** Of slirp4netns. Its default is a common private network, which `reaches` could then not open. */
export const taskNetwork = '198.19.255.0/24';
/** Passes queries to the resolver of the host, even to one on its loopback. */
export const resolverAddress = '198.19.255.3';

/** No setting opens these. */
const forbidden = [
  // A connection to 0.0.0.0 arrives at the loopback of the host.
  ...['0.0.0.0/8', '127.0.0.0/8', taskNetwork, containerNetwork, '224.0.0.0/3'],
  // The metadata services of most providers, and those of Azure, Alibaba and Oracle.
  ...['169.254.0.0/16', '168.63.129.16', '100.100.100.200', '192.0.0.0/24'],
];

export interface Verdict {
  readonly within: string;
  readonly isOpen: boolean;
}

/** A network in `reaches` does not open the hosts in it, because apps and agents listen there. Their exact address does. */
export function verdictsOf(network: NonNullable<TaskOrder['network']>, own: readonly string[]): readonly Verdict[] {
  const wrong = network.reaches.find((each) => parseNetwork(each) === null);
  if (wrong !== undefined) throw new Error(`${wrong} is not an IPv4 address or network; correct the setting --reach`);
  const isExact = (each: string): boolean => parseNetwork(each)?.prefix === 32;
  // A task has no IPv6.
  const hosts = [...new Set([...own, ...network.hosts])].filter((each) => parseNetwork(each) !== null);
  const all = (list: readonly string[], isOpen: boolean): readonly Verdict[] =>
    list.map((within) => ({ within, isOpen }));
  return [
    ...all(forbidden, false),
    ...all(network.reaches.filter(isExact), true),
    ...all(hosts, false),
    ...all(
      network.reaches.filter((each) => !isExact(each)),
      true,
    ),
    ...all(closedNetworks, false),
  ];
}

/**
 * The chain `refuse` answers at once, so that a step fails instead of waiting. The chain `admit` drops what exceeds the
 * rate, so that TCP tries again. A dropped datagram is an error for its sender, so TCP cannot use up the tokens of DNS.
 */
export function rulesOf(
  verdicts: readonly Verdict[],
  { perSecond, burst }: ConnectionLimits,
): Readonly<Record<'output' | 'refuse' | 'admit', readonly Rule[]>> {
  const admit: Term = { kind: 'goto', chain: 'admit' };
  const rate: Term = { kind: 'rate', perSecond, burst };
  const query = (kind: 'tcp' | 'udp'): Rule => [
    { kind: 'destination', within: resolverAddress },
    { kind },
    { kind: 'asked-port', first: 53, last: 53 },
    admit,
  ];
  return {
    output: [
      [{ kind: 'to', name: 'lo' }, { kind: 'accept' }],
      query('udp'),
      query('tcp'),
      ...verdicts.map(
        ({ within, isOpen }): Rule => [
          { kind: 'destination', within },
          isOpen ? admit : { kind: 'goto', chain: 'refuse' },
        ],
      ),
      [admit],
    ],
    refuse: [[{ kind: 'tcp' }, { kind: 'reset' }], [{ kind: 'unreachable' }]],
    admit: [
      [{ kind: 'tcp' }, { kind: 'not-syn' }, { kind: 'accept' }],
      [{ kind: 'tcp' }, rate, { kind: 'accept' }],
      [{ kind: 'tcp' }, { kind: 'drop' }],
      // Each datagram counts, because one socket can keep any number of flows in the host's table.
      [rate, { kind: 'accept' }],
      [{ kind: 'drop' }],
    ],
  };
}

/** The destinations that the host takes as its own, from /proc/net/fib_trie. It also has those of interfaces that are down. */
export function localNetworksIn(trie: string): readonly string[] {
  let address = '';
  return trie.split('\n').flatMap((line) => {
    address = /\|-- (\S+)/.exec(line)?.[1] ?? address;
    const prefix = /^\s*\/(\d+) \S+ LOCAL/.exec(line)?.[1];
    // A transparent proxy has a local route for all addresses, in a table for marked packets.
    return prefix === undefined || prefix === '0' ? [] : [`${address}/${prefix}`];
  });
}

// The rules of the door network that concern the tunnel.
import type { NumberRange } from '../../config/ids.ts';
import type { Chain } from '../netlink/nft-table.ts';
import type { Rule, Term } from '../netlink/nft-terms.ts';
import { tunnelInterface, tunnelNetwork } from '../tunnel/api.ts';
import type { DoorTable } from './api.ts';
import { destination, drop, goto, source, tcp, toThisHost, udp } from './rules.ts';

const fromTunnel: Term = { kind: 'from', name: tunnelInterface };

/** One way between this host and the others. */
export interface HostWay {
  /** Matches a packet that another host sends to this one. */
  readonly inward: Rule;
  /** Matches a packet for another host. */
  readonly outward: Rule;
  /** The address by which the others know this host. Absent: the routes decide. */
  readonly own: string | undefined;
}

/** The tunnel comes first, because `outward` of the plain way includes it. */
export function hostWays(table: DoorTable | null): readonly HostWay[] {
  const plain: HostWay = {
    inward: [source('@callers'), table?.address === undefined ? toThisHost : destination(table.address)],
    outward: [destination('@hosts')],
    own: table?.address,
  };
  if (table?.tunnel === undefined) return [plain];
  const own = table.tunnel.address;
  return [{ inward: [fromTunnel, destination(own)], outward: [destination(tunnelNetwork)], own }, plain];
}

/** Gives the packets for other hosts on this way the source by which they know this host. */
export function asThisHost({ outward, own }: HostWay, ports?: NumberRange): Rule {
  const more = ports && { ports };
  return [...outward, own === undefined ? { kind: 'masquerade', ...more } : { kind: 'snat', address: own, ...more }];
}

/** For the end of the input and forward chains. The tunnel must not bypass a firewall in front of the host's services. */
export function refuseFromTunnel(table: DoorTable | null): readonly Rule[] {
  return table?.tunnel === undefined ? [] : [tcp, udp].map((each) => [fromTunnel, each, goto('refuse')]);
}

/** Keep the addresses of the tunnel off all other interfaces. Without a tunnel, the chains are empty. */
export function tunnelChains(table: DoorTable | null): readonly Chain[] {
  const beside = (kind: 'from' | 'to', match: Term): readonly Rule[] =>
    table?.tunnel === undefined
      ? []
      : [[match, { kind, name: tunnelInterface, not: true }, { kind, name: 'lo', not: true }, drop]];
  return [
    {
      name: 'tunnel-prerouting',
      hook: { type: 'filter', at: 'prerouting', priority: -300 },
      rules: beside('from', source(tunnelNetwork)),
    },
    // While the interface is missing, the default route would take these packets in clear text.
    {
      name: 'tunnel-postrouting',
      hook: { type: 'filter', at: 'postrouting', priority: 0 },
      rules: beside('to', destination(tunnelNetwork)),
    },
  ];
}

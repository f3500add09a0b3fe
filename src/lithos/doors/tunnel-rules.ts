// The rules of the door network that concern the tunnel and the size of packets.
import type { NumberRange } from '../../config/ids.ts';
import type { Chain } from '../netlink/nft-table.ts';
import type { Rule, Term } from '../netlink/nft-terms.ts';
import { tunnelInterface, tunnelNetwork } from '../tunnel/api.ts';
import type { DoorTable } from './api.ts';
import { containerNetwork } from './networks.ts';
import { destination, drop, goto, source, tcp, toContainer, toThisHost, udp } from './rules.ts';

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

/** Only after the translation of the destination does the kernel know the interface by which a packet leaves. */
export function edgeChains(table: DoorTable | null): readonly Chain[] {
  const clamp: Rule = [tcp, { kind: 'syn' }, { kind: 'clamp' }];
  const ifTunnel = (rule: Rule): readonly Rule[] => (table?.tunnel === undefined ? [] : [rule]);
  const besideTunnel = (kind: 'from' | 'to'): Rule => [
    { kind, name: tunnelInterface, not: true },
    { kind, name: 'lo', not: true },
  ];
  return [
    {
      name: 'filter-prerouting',
      hook: { type: 'filter', at: 'prerouting', priority: -300 },
      rules: ifTunnel([source(tunnelNetwork), ...besideTunnel('from'), drop]),
    },
    {
      name: 'filter-postrouting',
      hook: { type: 'filter', at: 'postrouting', priority: 0 },
      rules: [
        // Without the interface, the default route would take these packets in clear text.
        ...ifTunnel([destination(tunnelNetwork), ...besideTunnel('to'), drop]),
        [toContainer, ...clamp],
        [source(containerNetwork), ...clamp],
      ],
    },
  ];
}

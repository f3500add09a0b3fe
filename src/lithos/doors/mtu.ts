// The packet sizes of containers and of the tunnel follow the routes of the host.
import { isIPv4 } from 'node:net';
import { findLink, setLink } from '../netlink/links.ts';
import type { Chain } from '../netlink/nft-table.ts';
import type { Rule } from '../netlink/nft-terms.ts';
import { replaceDefaultRoute, routeTo } from '../netlink/routes.ts';
import { openNetlink, withNetlink } from '../netlink/socket.ts';
import { tunnelNetwork } from '../tunnel/api.ts';
import { type DoorTable, doorAddress } from './api.ts';
import { containerNetwork, contains, routerNetwork } from './networks.ts';
import { asked, source, tcp, toContainer } from './rules.ts';

export interface PacketSizes {
  /** Of a container's link: that of the host's way to the internet. */
  readonly link: number;
  /** Of a container's default route: the least of all ways, so that its first large datagram is not lost on any. */
  readonly route: number;
  readonly tunnel: number;
}

/** Also the upper limit. Jumbo frames rarely reach as far as the route that has them. */
const ethernetMtu = 1_500;
/** An outer IP header, UDP, and WireGuard's header and tag. */
const tunnelOverhead = { ipv4: 60, ipv6: 80 } as const;
/** Together with that of IPv4. */
const tcpHeaderBytes = 40;
/** Of the range for documentation (RFC 5737), so only the default route leads there. */
const anywhere = '203.0.113.255';

export const usualSizes: PacketSizes = { link: ethernetMtu, route: ethernetMtu, tunnel: ethernetMtu - 80 };

/** `mtuTo` returns null for an address without a route. */
export function packetSizes(table: DoorTable | null, mtuTo: (address: string) => number | null): PacketSizes {
  const limit = (address: string): number => Math.min(mtuTo(address) ?? ethernetMtu, ethernetMtu);
  const endpoints = table?.tunnel?.peers.map(({ endpoint }) => endpoint) ?? [];
  const tunnel = Math.min(
    usualSizes.tunnel,
    ...endpoints.map((each) => unpadded(limit(each) - tunnelOverhead[isIPv4(each) ? 'ipv4' : 'ipv6'])),
  );
  const plain = (table?.hosts ?? []).filter((host) => !contains(tunnelNetwork, host)).map(limit);
  const link = limit(anywhere);
  return { link, route: Math.min(link, ...plain, endpoints.length > 0 ? tunnel : link), tunnel };
}

/** A peer with a larger MTU pads its packets to a multiple of 16 bytes, and they must still fit. */
function unpadded(bytes: number): number {
  return bytes - (bytes % 16);
}

export function measurePacketSizes(table: DoorTable | null): PacketSizes {
  return withNetlink('route', (socket) => {
    const ofLinks = new Map<number, number | null>();
    return packetSizes(table, (address) => {
      const route = routeTo(socket, address);
      if (route === null) return null;
      if (!ofLinks.has(route.link)) ofLinks.set(route.link, findLink(route.link)?.mtu ?? null);
      return route.mtu ?? ofLinks.get(route.link) ?? null;
    });
  });
}

/** Applies the sizes to both ends of the link of a running container. */
export function fitContainer(link: string, pid: number, sizes: PacketSizes): void {
  const inside = openNetlink('route', pid);
  try {
    setLink('eth0', { mtu: sizes.link }, inside);
    setLink(link, { mtu: sizes.link });
    replaceDefaultRoute(inside, doorAddress, sizes.route);
  } finally {
    inside.close();
  }
}

/** Lower the segment size of TCP, because a path that drops large packets may never say so. */
export function clampChains({ route }: PacketSizes): readonly Chain[] {
  const syn: Rule = [tcp, { kind: 'syn' }];
  return [
    {
      name: 'clamp-postrouting',
      hook: { type: 'filter', at: 'postrouting', priority: 1 },
      rules: [toContainer, source(containerNetwork)].map((each) => [each, ...syn, { kind: 'clamp' }]),
    },
    // A program of the host takes a door for a local address, and learns no limit from the route to the other host.
    {
      name: 'clamp-input',
      hook: { type: 'filter', at: 'input', priority: -2 },
      rules: [[...syn, asked(routerNetwork), { kind: 'clamp', size: route - tcpHeaderBytes }]],
    },
  ];
}

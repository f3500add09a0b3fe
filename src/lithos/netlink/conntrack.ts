// Constants are from linux/netfilter/nfnetlink_conntrack.h.
import { addressBytes, attribute, bigEndian, ipv4Family, message, tcpProtocol, valueAt } from './message.ts';
import type { Netlink } from './socket.ts';
import type { TcpSocket } from './tcp-sockets.ts';

const getEntry = 0x101;
const tuples = { original: 1, reply: 2 } as const;
const parts = { ip: 1, protocol: 2 } as const;
const ip = { source: 1, destination: 2 } as const;
const protocol = { number: 1, source: 2, destination: 3 } as const;

/** The address that an IPv4 connection leads to after translation, or null if it is not tracked. */
export function translatedPeer(netfilter: Netlink, { local, peer }: TcpSocket): string | null {
  const tuple = attribute(tuples.original, [
    attribute(parts.ip, [
      attribute(ip.source, addressBytes(local.host)),
      attribute(ip.destination, addressBytes(peer.host)),
    ]),
    attribute(parts.protocol, [
      attribute(protocol.number, Buffer.of(tcpProtocol)),
      attribute(protocol.source, bigEndian(local.port, 2)),
      attribute(protocol.destination, bigEndian(peer.port, 2)),
    ]),
  ]);
  const [entry] = netfilter.ask('find a connection', message(getEntry, 0, Buffer.of(ipv4Family, 0, 0, 0), tuple), [
    'ENOENT',
  ]);
  return entry === undefined ? null : valueAt(entry.subarray(4), tuples.reply, parts.ip, ip.source).join('.');
}

// Resets connections of the router for the agent, which lacks the capability for that.

import { isIP, SocketAddress } from 'node:net';
import { withNetlink } from '../netlink/socket.ts';
import { abortSocket, ownerOf, tcpSockets } from '../netlink/tcp-sockets.ts';
import type { ConnectionSweep } from './messages.ts';

/** An IPv6 address has several notations. */
function normal(connection: string): string {
  const [localPort, host = '', port] = connection.split(' ');
  return `${localPort} ${isIP(host) === 6 ? new SocketAddress({ address: host, family: 'ipv6' }).address : host} ${port}`;
}

/**
 * Returns the connections of `kept` that are open. It sees only the sockets of `owners`, so that an agent cannot end
 * those of other services.
 */
export function sweepConnections({ ended, kept }: ConnectionSweep, owners: readonly number[]): readonly string[] {
  return withNetlink('sockets', (netlink) => {
    const open = new Map(
      tcpSockets(netlink, 'connected')
        .filter((socket) => owners.includes(ownerOf(socket)))
        .map((socket) => [normal(`${socket.local.port} ${socket.peer.host} ${socket.peer.port}`), socket]),
    );
    for (const socket of ended.flatMap((each) => open.get(normal(each)) ?? [])) abortSocket(netlink, socket);
    return kept.filter((each) => open.has(normal(each)));
  });
}

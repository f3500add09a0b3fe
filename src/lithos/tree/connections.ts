// Resets connections of the router for the agent, which lacks the capability for that.
import { isIP, SocketAddress } from 'node:net';
import { isObject } from '../../base/json.ts';
import { withNetlink } from '../netlink/socket.ts';
import { abortSocket, ownerOf, tcpSockets } from '../netlink/tcp-sockets.ts';
import { BadRequest } from './bad-request.ts';

/** A connection is `LOCAL-PORT PEER-ADDRESS PEER-PORT`. */
export interface ConnectionSweep {
  readonly ended: readonly string[];
  readonly kept: readonly string[];
}

export function parseSweep(value: unknown): ConnectionSweep {
  const { ended, kept } = isObject(value) ? value : {};
  const isList = (list: unknown): list is readonly string[] =>
    Array.isArray(list) && list.every((each) => typeof each === 'string');
  if (!isList(ended) || !isList(kept)) throw new BadRequest('ended, kept: expected lists of connections');
  return { ended, kept };
}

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

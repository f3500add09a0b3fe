// The tunnel of one host: its part of the door table, and what the host reports about it.
import { isIP } from 'node:net';
import type { DoorTable } from '../../lithos/doors/api.ts';
import type { TunnelStatus, TunnelTable } from '../../lithos/tunnel/api.ts';
import type { TunnelFacts } from '../model/host-facts.ts';
import type { AppsState } from '../model/state.ts';

/**
 * `reachedAt` has the address at which gossip reaches a host. It differs for hosts behind the same NAT, which may be unable
 * to reach each other's outside addresses.
 */
export function tunnelTable(
  { hosts }: AppsState,
  hostname: string,
  reachedAt: ReadonlyMap<string, string>,
): TunnelTable | undefined {
  const own = hosts[hostname]?.tunnel;
  const peers = Object.entries(hosts).flatMap(([name, { address: endpoint, tunnel }]) =>
    name === hostname || tunnel === undefined || isIP(endpoint) === 0
      ? []
      : [
          {
            address: tunnel.address,
            endpoint: reachedAt.get(name) ?? endpoint,
            ...(tunnel.key !== undefined && { key: tunnel.key }),
          },
        ],
  );
  return own && { address: own.address, peers };
}

/** `table` is null unless the tree has applied it. */
export function tunnelFacts(table: DoorTable | null, status: TunnelStatus | undefined): TunnelFacts {
  const isReady = status?.problem === null && status.silent.every((address) => table?.lost?.includes(address));
  return { key: status?.key ?? undefined, ready: isReady ? table?.tunnel?.address : undefined };
}

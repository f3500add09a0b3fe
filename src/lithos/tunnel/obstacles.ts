// What keeps a host from having a tunnel.
import { userOfNetwork } from '../doors/used-network.ts';
import { createLink, findLink, removeLink } from '../netlink/links.ts';
import { tunnelInterface, tunnelNetwork } from './api.ts';

export function networkConflict(): string | null {
  const user = userOfNetwork(tunnelNetwork, (name) => name === tunnelInterface);
  return user && `${user}, but the tunnel needs ${tunnelNetwork}`;
}

/** Creates an interface for a moment, because only that loads the module. Needs root. */
export function kernelHasWireGuard(): boolean {
  const name = 'stellwerk-trial';
  createLink(name, 'wireguard');
  const isThere = findLink(name) !== null;
  removeLink(name);
  return isThere;
}

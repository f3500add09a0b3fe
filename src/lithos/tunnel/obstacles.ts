// What keeps a host from having a tunnel.
import { networkInterfaces } from 'node:os';
import { contains } from '../doors/networks.ts';
import { createLink, findLink, removeLink } from '../netlink/links.ts';
import { tunnelInterface, tunnelNetwork } from './api.ts';

export function networkConflict(): string | null {
  for (const [name, addresses = []] of Object.entries(networkInterfaces())) {
    const used = addresses.find(({ address }) => contains(tunnelNetwork, address))?.address;
    if (used !== undefined && name !== tunnelInterface)
      return `${name} has the address ${used}, but the tunnel needs ${tunnelNetwork}`;
  }
  return null;
}

/** Creates an interface for a moment, because only that loads the module. Needs root. */
export function kernelHasWireGuard(): boolean {
  const name = 'stellwerk-trial';
  createLink(name, 'wireguard');
  const isThere = findLink(name) !== null;
  removeLink(name);
  return isThere;
}

import { networkInterfaces } from 'node:os';
import { contains } from './networks.ts';

/** Names an interface of somebody else with an address in the network. Null: there is none. */
export function userOfNetwork(network: string, isOurs: (name: string) => boolean): string | null {
  for (const [name, addresses = []] of Object.entries(networkInterfaces())) {
    const used = addresses.find(({ address }) => contains(network, address))?.address;
    if (used !== undefined && !isOurs(name)) return `${name} has the address ${used}`;
  }
  return null;
}

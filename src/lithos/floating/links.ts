// Chooses the interfaces for VRRP and for floating addresses.
import { BlockList, isIPv4 } from 'node:net';
import type { NetworkInterfaceInfo } from 'node:os';

export type Interfaces = NodeJS.Dict<readonly Pick<NetworkInterfaceInfo, 'address' | 'cidr'>[]>;

function linkWith(interfaces: Interfaces, isMatch: (address: string, prefix: number) => boolean): string | null {
  const found = Object.entries(interfaces).find(([, list]) =>
    list?.some(({ address, cidr }) => isMatch(address, Number(cidr?.split('/')[1]))),
  );
  // An alias such as eth0:1 is no interface of its own.
  return found?.[0].replace(/:.*/, '') ?? null;
}

export function linkOf(interfaces: Interfaces, ip: string): string | null {
  return linkWith(interfaces, (address) => address === ip);
}

/** The interface whose network has the address, so that neighbours find it by ARP or NDP. Null: it is routed. */
export function linkAround(interfaces: Interfaces, ip: string): string | null {
  const family = isIPv4(ip) ? 'ipv4' : 'ipv6';
  return linkWith(interfaces, (address, prefix) => {
    if (address === ip || isIPv4(address) !== isIPv4(ip) || !(prefix > 0)) return false;
    const network = new BlockList();
    network.addSubnet(address, prefix, family);
    return network.check(ip, family);
  });
}

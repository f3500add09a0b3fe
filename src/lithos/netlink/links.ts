// Interfaces and their addresses (rtnetlink(7)).
import { addressBytes, attribute, flags, hostWord, ipv4Family, message, valueAt } from './message.ts';
import { withNetlink } from './socket.ts';

const types = { newLink: 16, deleteLink: 17, getLink: 18, newAddress: 20 } as const;
const link = { name: 3, info: 18, kind: 1 } as const;
const localAddress = 2;
const upFlag = 1;
const headerBytes = 16;

/** struct ifinfomsg, followed by the name. */
function named(name: string, set = 0): Buffer {
  return Buffer.concat([Buffer.alloc(8), hostWord(set), hostWord(set), attribute(link.name, name)]);
}

/** Creates whatever is missing of the bridge and its addresses, and brings it up. */
export function ensureBridge(name: string, addresses: readonly string[], prefix: number): void {
  withNetlink('route', ({ ask }) => {
    const kind = attribute(link.info, [attribute(link.kind, 'bridge')]);
    ask(`create ${name}`, message(types.newLink, flags.create, named(name, upFlag), kind));
    const index = Buffer.concat(ask(`find ${name}`, message(types.getLink, 0, named(name)))).subarray(4, 8);
    for (const address of addresses) {
      const parts = [Buffer.of(ipv4Family, prefix, 0, 0), index, attribute(localAddress, addressBytes(address))];
      ask(`add ${address} to ${name}`, message(types.newAddress, flags.create, ...parts), ['EEXIST']);
    }
  });
}

export function removeLink(name: string): void {
  withNetlink('route', ({ ask }) => ask(`remove ${name}`, message(types.deleteLink, 0, named(name)), ['ENODEV']));
}

export function isBridge(name: string): boolean {
  return withNetlink('route', ({ ask }) =>
    ask(`find ${name}`, message(types.getLink, 0, named(name)), ['ENODEV']),
  ).some((found) => valueAt(found.subarray(headerBytes), link.info, link.kind).toString() === 'bridge\0');
}

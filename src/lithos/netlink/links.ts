// Interfaces and their addresses (rtnetlink(7)).
import { addressBytes, attribute, flags, hostWord, ipv4Family, message, valueAt } from './message.ts';
import { type Netlink, withNetlink } from './socket.ts';

const types = { newLink: 16, deleteLink: 17, getLink: 18, newAddress: 20, deleteAddress: 21, getAddress: 22 } as const;
const link = { name: 3, mtu: 4, info: 18, kind: 1 } as const;
const localAddress = 2;
const upFlag = 1;
const headerBytes = 16;
const addressHeaderBytes = 8;

export interface Link {
  readonly index: number;
  readonly mtu: number;
  readonly isUp: boolean;
}

/** struct ifinfomsg, followed by the name. */
function named(name: string, set = 0): Buffer {
  return Buffer.concat([Buffer.alloc(8), hostWord(set), hostWord(set), attribute(link.name, name)]);
}

/** By its name or its index. Null: there is none. */
export function findLink(which: string | number): Link | null {
  const header =
    typeof which === 'string' ? named(which) : Buffer.concat([Buffer.alloc(4), hostWord(which), Buffer.alloc(8)]);
  const [found] = withNetlink('route', ({ ask }) =>
    ask(`find the interface ${which}`, message(types.getLink, 0, header), ['ENODEV']),
  );
  if (found === undefined) return null;
  const mtu = valueAt(found.subarray(headerBytes), link.mtu).readUInt32LE();
  return { index: found.readUInt32LE(4), mtu, isUp: (found.readUInt32LE(8) & upFlag) !== 0 };
}

/** Does nothing if it exists, or if the kernel does not know the kind. */
export function createLink(name: string, kind: string): void {
  const request = message(types.newLink, flags.create, named(name), attribute(link.info, [attribute(link.kind, kind)]));
  withNetlink('route', ({ ask }) => ask(`create ${name}`, request, ['ENOTSUP']));
}

/** Also brings it up. `socket` selects another network namespace. */
export function setLink(name: string, { mtu }: Pick<Link, 'mtu'>, socket?: Netlink): void {
  const request = message(types.newLink, 0, named(name, upFlag), attribute(link.mtu, hostWord(mtu)));
  const send = ({ ask }: Netlink): unknown => ask(`bring up ${name} with the MTU ${mtu}`, request);
  if (socket === undefined) withNetlink('route', send);
  else send(socket);
}

function indexOf({ ask }: Netlink, name: string): Buffer {
  return Buffer.concat(ask(`find ${name}`, message(types.getLink, 0, named(name)))).subarray(4, 8);
}

function addAddress({ ask }: Netlink, name: string, index: Buffer, address: string, prefix: number): void {
  const parts = [Buffer.of(ipv4Family, prefix, 0, 0), index, attribute(localAddress, addressBytes(address))];
  ask(`add ${address} to ${name}`, message(types.newAddress, flags.create, ...parts), ['EEXIST']);
}

/** Replaces all other IPv4 addresses of the interface. */
export function setOnlyAddress(name: string, address: string, prefix: number): void {
  withNetlink('route', (socket) => {
    const index = indexOf(socket, name);
    const list = message(types.getAddress, flags.dump, Buffer.of(ipv4Family, 0, 0, 0), hostWord(0));
    for (const each of socket.ask('list addresses', list)) {
      const isOther = !valueAt(each.subarray(addressHeaderBytes), localAddress).equals(addressBytes(address));
      if (isOther && each.subarray(4, 8).equals(index))
        socket.ask(`remove an address of ${name}`, message(types.deleteAddress, 0, each), ['EADDRNOTAVAIL']);
    }
    addAddress(socket, name, index, address, prefix);
  });
}

/** Creates whatever is missing of the bridge and its addresses, and brings it up. */
export function ensureBridge(name: string, addresses: readonly string[], prefix: number): void {
  withNetlink('route', (socket) => {
    const kind = attribute(link.info, [attribute(link.kind, 'bridge')]);
    socket.ask(`create ${name}`, message(types.newLink, flags.create, named(name, upFlag), kind));
    const index = indexOf(socket, name);
    for (const address of addresses) addAddress(socket, name, index, address, prefix);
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

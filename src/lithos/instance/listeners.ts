import { isIPv6, SocketAddress } from 'node:net';
import { containerAddon, isFailure, type ListeningSocket } from '../../native/container.ts';
import type { TreeSocket } from './plan.ts';

/**
 * The listening sockets that a tree keeps for its containers, by address. They stay open while any instance needs them.
 * During a restart, connections therefore wait in the backlog and are not refused.
 */
export interface Listeners {
  /** Returns descriptors in the order of `sockets`. Sockets that are already open keep their original options. */
  open(sockets: readonly TreeSocket[]): { readonly fds: readonly number[] } | { readonly message: string };
  /** Takes over sockets from knots or from before a re-exec. Keeps one per address and closes the rest. */
  adopt(found: readonly ListeningSocket[]): void;
  /** Closes the sockets that are no longer needed. */
  keepOnly(wanted: Iterable<TreeSocket>): void;
  addresses(): readonly string[];
}

/** Normalises like `inet_ntop`, so that `::` and `0::0` are one address. */
export function addressOf({ host, port }: Pick<TreeSocket, 'host' | 'port'>): string {
  const text = isIPv6(host) ? new SocketAddress({ address: host, family: 'ipv6' }).address : host;
  return isIPv6(host) ? `[${text}]:${port}` : `${text}:${port}`;
}

export function listeners(): Listeners {
  const addon = containerAddon();
  const open = new Map<string, number>();
  return {
    open(sockets) {
      const fds: number[] = [];
      for (const socket of sockets) {
        const address = addressOf(socket);
        const known = open.get(address);
        const fd = known ?? addon.listen(socket);
        if (isFailure(fd)) return { message: `${fd.message} (${address})` };
        if (known === undefined) {
          open.set(address, fd);
          addon.keepFd(fd, true);
        }
        fds.push(fd);
      }
      return { fds };
    },
    adopt(found) {
      for (const { host, port, fd } of found) {
        const address = addressOf({ host, port });
        if (open.get(address) === fd) continue;
        if (open.has(address)) {
          addon.closeFd(fd);
          continue;
        }
        open.set(address, fd);
        addon.keepFd(fd, true);
      }
    },
    keepOnly(wanted) {
      const addresses = new Set([...wanted].map(addressOf));
      for (const [address, fd] of open) {
        if (addresses.has(address)) continue;
        open.delete(address);
        addon.keepFd(fd, false);
        addon.closeFd(fd);
      }
    },
    addresses: () => [...open.keys()].sort(),
  };
}

// Chooses the address of each host in the cluster.
import { isIP } from 'node:net';
import { isPrivate } from '../host/setup/addresses.ts';

export interface Place {
  /** The addresses of its interfaces. */
  readonly ips: readonly string[];
  /** The addresses to which ssh connects. Behind NAT they are not among `ips`. */
  readonly sshIps: readonly string[];
}

/** What a host and the first host of the cluster have found out by connecting to each other. */
export interface Paths {
  /** The private addresses of the first host that this one reaches. */
  readonly toFirst: readonly string[];
  /** Its own private addresses that the first host reaches. */
  readonly fromFirst: readonly string[];
}

/** The address at which hosts of other networks reach it. */
function outerAddress({ ips, sshIps }: Place, family: number): string | undefined {
  const own = ips.filter((ip) => !isPrivate(ip));
  const preferred = [...own.filter((ip) => sshIps.includes(ip)), ...own, ...sshIps];
  return preferred.find((ip) => isIP(ip) === family);
}

/** The address of the first host in a private network that is known to connect it with all others. */
export function sharedAddress(first: Place, others: readonly Paths[]): string | null {
  const isShared = (ip: string): boolean =>
    others.every(({ toFirst, fromFirst }) => toFirst.includes(ip) && fromFirst.length > 0);
  // A single host gives no evidence that a later one will reach its private address.
  const shared = others.length === 0 ? [] : first.ips.filter(isPrivate).filter(isShared);
  return shared.find((ip) => first.sshIps.includes(ip)) ?? shared[0] ?? null;
}

/** The address of the first host of a new cluster. Null: the hosts have no network in common. */
export function firstAddress(first: Place, others: readonly (Place & Paths)[]): string | null {
  const inner = first.ips.filter(isPrivate);
  const outer = [4, 6]
    .filter((family) => others.every((other) => outerAddress(other, family) !== undefined))
    .flatMap((family) => outerAddress(first, family) ?? []);
  // The hosts may let ssh in only from a jump host, so that they could not test their paths.
  const untested = others.every(({ ips }) => ips.some(isPrivate)) ? inner : [];
  return sharedAddress(first, others) ?? [...outer, ...untested][0] ?? null;
}

export type JoinAddress =
  | { readonly kind: 'given'; readonly ip: string }
  /** The host takes the address from which it reaches the cluster. */
  | { readonly kind: 'by-route' }
  | { readonly kind: 'none' };

/** `clusterIp` is the address of the first host. */
export function joinAddress(host: Place & Paths, clusterIp: string): JoinAddress {
  const family = isIP(clusterIp);
  const outer = outerAddress(host, family);
  if (!isPrivate(clusterIp)) return outer === undefined ? { kind: 'none' } : { kind: 'given', ip: outer };
  if (host.fromFirst.some((ip) => isIP(ip) === family)) return { kind: 'by-route' };
  const isBehindNat = outer !== undefined && !host.ips.includes(outer);
  if (isBehindNat && isPrivate(outer)) return { kind: 'given', ip: outer };
  const hasInner = host.ips.some((ip) => isPrivate(ip) && isIP(ip) === family);
  return { kind: hasInner || host.toFirst.includes(clusterIp) ? 'by-route' : 'none' };
}

/** An address that leads to several hosts forwards single ports, and so is not the address of any of them. */
export function withoutSharedIps<T extends Place>(hosts: readonly T[]): readonly T[] {
  const isOwn = (ip: string): boolean => hosts.filter(({ sshIps }) => sshIps.includes(ip)).length === 1;
  return hosts.map((host) => ({ ...host, sshIps: host.sshIps.filter((ip) => isOwn(ip) || host.ips.includes(ip)) }));
}

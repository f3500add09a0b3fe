import { existsSync, readFileSync } from 'node:fs';
import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';
import { isLoopback, joinAddr, splitAddr } from '../base/address.ts';
import { plainIp } from './wire/ips.ts';

export interface OwnAddresses {
  readonly addr: string;
  readonly otherAddrs: readonly string[];
}

/** An IP address of this host and the name of its interface. */
export interface InterfaceAddress {
  readonly interface: string;
  readonly ip: string;
}

export function systemAddresses(): InterfaceAddress[] {
  const all = Object.entries<NetworkInterfaceInfo[] | undefined>(networkInterfaces());
  return all.flatMap(([name, list]) => (list ?? []).map(({ address }) => ({ interface: name, ip: address })));
}

/** Without the temporary addresses of IPv6 (RFC 8981), which disappear within days. */
export function lastingAddresses(): readonly InterfaceAddress[] {
  const list = '/proc/net/if_inet6';
  const temporary = existsSync(list) ? temporaryAddresses(readFileSync(list, 'utf8')) : [];
  return systemAddresses().filter(({ ip }) => !temporary.includes(ip));
}

/** The addresses with the flag IFA_F_TEMPORARY in the text of /proc/net/if_inet6. */
export function temporaryAddresses(text: string): readonly string[] {
  return text.split('\n').flatMap((line) => {
    const [hex = '', , , , flags = ''] = line.split(/\s+/);
    return (Number.parseInt(flags, 16) & 1) === 1 ? [plainIp(hex.replaceAll(/(.{4})(?!$)/g, '$1:'))] : [];
  });
}

export function isWildcardAddr(addr: string): boolean {
  return /^(0\.0\.0\.0|\[::\]):/.test(addr);
}

/**
 * The addresses that a node reports: the one it is bound to, or all addresses of the host that the socket receives on.
 * Omits loopback addresses, which mean another host elsewhere, and link-local ones, which need an interface name.
 * Returns at most `max` addresses after the first. IPv4 comes first, because packets store it that way. Bridges of
 * containers come last, because all hosts have the same ones.
 */
export function ownAddresses(bound: string, interfaces: readonly InterfaceAddress[], max: number): OwnAddresses {
  if (!isWildcardAddr(bound)) return { addr: bound, otherAddrs: [] };
  const port = splitAddr(bound)?.port ?? 0;
  const both = bound.startsWith('[');
  const ranked = interfaces
    // They lead only to the sandboxes of this host, or into the tunnel, on which agents must not depend.
    .filter(({ interface: name }) => !/^(lithos(0|-\d+)|stellwerk0)$/.test(name))
    .filter(({ ip }) => !isLoopback(ip) && !isLinkLocal(ip) && (both || !ip.includes(':')))
    .map((address, index) => ({ ...address, rank: rank(address), index }))
    .sort((a, b) => a.rank - b.rank || a.index - b.index)
    .map(({ ip }) => joinAddr(plainIp(ip), port));
  const [addr, ...others] = [...new Set(ranked)];
  // Without a network there is no address to report yet. The addresses are checked again later.
  if (addr === undefined) return { addr: joinAddr('127.0.0.1', port), otherAddrs: [] };
  return withOthers(addr, others, max);
}

/**
 * Puts the outside address of a NAT first. The others stay, because hosts behind the same NAT may be unable to reach each
 * other's outside addresses.
 */
export function advertising(ip: string, { addr, otherAddrs }: OwnAddresses, max: number): OwnAddresses {
  const first = joinAddr(plainIp(ip), splitAddr(addr)?.port ?? 0);
  const others = [addr, ...otherAddrs].filter((other) => other !== first);
  return withOthers(first, others, max);
}

function withOthers(addr: string, others: readonly string[], max: number): OwnAddresses {
  const kept = others.slice(0, max);
  const isIp4 = (other: string): boolean => !other.startsWith('[');
  return { addr, otherAddrs: [...kept.filter(isIp4), ...kept.filter((other) => !isIp4(other))] };
}

function rank({ interface: name, ip }: InterfaceAddress): number {
  return (/^(docker|br-|virbr|veth|cni|cali|flannel|lxc|podman)/.test(name) ? 2 : 0) + (ip.includes(':') ? 1 : 0);
}

function isLinkLocal(ip: string): boolean {
  return /^fe[89ab]/i.test(ip) || ip.startsWith('169.254.');
}

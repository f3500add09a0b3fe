// The place of one instance in the door network, and the decisions about its door.

import type { QueueWay } from '../netlink/nft-terms.ts';
import type { TcpSocket } from '../netlink/tcp-sockets.ts';
import type { Waking } from '../sleep/api.ts';
import type { Sleep } from '../sleep/step.ts';
import type { CheckVerdicts } from './api.ts';
import { linkPrefix } from './networks.ts';
import type { NetworkWish } from './wish.ts';

/** Lasts from the first start of an instance until it leaves the process config. */
export interface Lease {
  readonly name: string;
  readonly sandbox: string;
  readonly address: string;
  /** The host's interface to the container. */
  readonly link: string;
  readonly wish: NetworkWish;
  /** The container is starting or running. */
  readonly isAlive: boolean;
  /** The run that the fields below describe. */
  readonly pid: number | null;
  readonly port: number | null;
  readonly isOpen: boolean;
  /** The door has been open, in this run or an earlier one. */
  readonly wasOpen?: boolean;
  /** All reachable ports, as `53/udp`. */
  readonly ports: readonly string[];
  /** Takes the place of `isOpen` while no port is behind a door. */
  readonly isReady: boolean;
  /** Null unless it drains. */
  readonly drainUntilMs: number | null;
  readonly sleep?: Sleep | undefined;
  /** Where connections for it wait during `sleep`. */
  readonly hold?: { readonly queue: number; readonly way: QueueWay } | undefined;
  readonly woke?: Waking;
}

export const noRun = { pid: null, port: null, isOpen: false, ports: [], isReady: false, drainUntilMs: null } as const;

/** 10.82.1.0 to 10.82.254.255. */
export const addressCount = 254 * 256;

export function addressAt(index: number): string {
  return `10.82.${1 + ((index % addressCount) >> 8)}.${index % 256}`;
}

/**
 * Addresses are reused as late as possible, because tracked connections outlive their container. Interface names are
 * reused as early as possible, because each is a series in the host's metrics.
 */
export function freePlace(
  leases: readonly Pick<Lease, 'address' | 'link'>[],
  cursor: number,
  ofNames: readonly string[] = [],
): { readonly address: string; readonly link: string; readonly cursor: number } {
  const taken = new Set([...leases.flatMap(({ address, link }) => [address, link]), ...ofNames]);
  let slot = 1;
  while (taken.has(`${linkPrefix}${slot}`)) slot++;
  for (let step = 1; step <= addressCount; step++) {
    const next = (cursor + step) % addressCount;
    const address = addressAt(next);
    if (!taken.has(address)) return { address, link: `${linkPrefix}${slot}`, cursor: next };
  }
  throw new Error('all addresses are in use');
}

/** Whether a socket of the container that is bound to `address` gets connections from outside. */
export function isReachable(lease: Lease, address: string): boolean {
  return ['0.0.0.0', '::', lease.address].includes(address);
}

/** An open door keeps its port when the program opens another one, such as that of a debugger. */
export function findPort(lease: Lease, listening: readonly Pick<TcpSocket, 'local' | 'isIpv6Only'>[]): number | null {
  const reachable = listening
    .filter(({ local, isIpv6Only }) => !isIpv6Only && isReachable(lease, local.host))
    .map(({ local }) => local.port);
  const target = lease.wish.door?.target ?? null;
  if (target !== null) return reachable.includes(target) ? target : null;
  if (lease.port !== null && lease.isOpen && reachable.includes(lease.port)) return lease.port;
  return reachable.length === 0 ? null : Math.min(...reachable);
}

/** `verdicts` is null if no agent checks. */
export function shouldOpen(lease: Lease, verdicts: CheckVerdicts | null): boolean {
  if (lease.wish.door === null || lease.port === null || lease.drainUntilMs !== null) return false;
  if (verdicts === null) return true;
  const verdict = verdicts[lease.name];
  // A ready program that opens its first TCP port late must not lose its other connections until the next check.
  return verdict?.pid === lease.pid ? verdict.ok : lease.isOpen || lease.isReady;
}

function hasDoorPort({ wish, port }: Lease): boolean {
  return wish.door !== null && port !== null;
}

/** Without an agent, listening is enough, unless the program still lacks the port that its door names. */
export function shouldBeReady(lease: Lease, hasAgent: boolean): boolean {
  if (hasDoorPort(lease)) return false;
  return hasAgent ? lease.isReady : lease.ports.length > 0 && (lease.wish.door?.target ?? null) === null;
}

/** Whether the name of its process leads to it. */
export function isServing(lease: Lease): boolean {
  return lease.isAlive && lease.drainUntilMs === null && (lease.isOpen || lease.isReady);
}

/** The port of the door counts at once, even if it is ephemeral. */
export function portsOf({ ports, port }: Lease): readonly string[] {
  return port === null || ports.includes(`${port}/tcp`) ? ports : [...ports, `${port}/tcp`];
}

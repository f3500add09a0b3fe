// What an agent tells the others about its router and its addresses.
import { once } from 'node:events';
import { connect, isIPv4 } from 'node:net';
import { networkInterfaces } from 'node:os';
import { lastingAddresses, systemAddresses } from '../../cluster/own-addresses.ts';
import type { FloatingStatus } from '../../lithos/floating/api.ts';
import { linkAround } from '../../lithos/floating/links.ts';
import { mayFloat } from '../../lithos/floating/requests.ts';
import type { Readiness } from '../router/readiness.ts';
import type { DnsStatus } from './api.ts';

export const reportPath = '/v1/peer/ingress';
export const trialPath = '/v1/peer/ingress-trial';

export interface RouterReport {
  readonly readiness: Readiness;
  /** Of its interfaces, including the floating ones that it has. */
  readonly addresses: readonly string[];
  readonly floating: FloatingStatus | null;
  readonly dns: DnsStatus | null;
}

/** What a host finds out about an address that is about to float. */
export type AddressTrial = 'own' | 'routed' | 'taken' | 'free';

export const probeMs = 1_500;
/** The kernel gives up on ARP and NDP after 3 s. */
export const trialMs = 4_500;

export function interfaceAddresses(): readonly string[] {
  return lastingAddresses()
    .map(({ ip }) => ip)
    .filter(mayFloat);
}

export async function tryAddress(ip: string): Promise<AddressTrial> {
  if (systemAddresses().some((each) => each.ip === ip)) return 'own';
  if (linkAround(networkInterfaces(), ip) === null) return 'routed';
  // A machine that drops the connection has still answered ARP, so only an unreachable address is free.
  const socket = connect({ host: ip, port: 80, family: isIPv4(ip) ? 4 : 6, signal: AbortSignal.timeout(trialMs) });
  const error = await once(socket, 'connect').catch((cause: NodeJS.ErrnoException) => cause);
  socket.destroy();
  return error instanceof Error && error.code === 'EHOSTUNREACH' ? 'free' : 'taken';
}

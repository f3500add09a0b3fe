// What an agent finds out about the addresses of its host.
import { once } from 'node:events';
import { connect } from 'node:net';
import { networkInterfaces } from 'node:os';
import { lastingAddresses, systemAddresses } from '../../../cluster/own-addresses.ts';
import { linkAround } from '../../../lithos/floating/links.ts';
import { mayFloat } from '../../../lithos/floating/messages.ts';
import type { AddressTrial } from '../messages.ts';

export const probeMs = 1_500;
/** The kernel gives up on ARP and NDP after 3 s. */
const unansweredMs = { least: 2_000, most: 4_500 } as const;
export const trialMs = unansweredMs.least + unansweredMs.most;

export function interfaceAddresses(): readonly string[] {
  return lastingAddresses()
    .map(({ ip }) => ip)
    .filter(mayFloat);
}

export async function tryAddress(ip: string): Promise<AddressTrial> {
  if (systemAddresses().some((each) => each.ip === ip)) return 'own';
  if (linkAround(networkInterfaces(), ip) === null) return 'routed';
  // The first attempt may have joined a search of the kernel that was about to end.
  const first = await attempt(ip);
  return (first === 'early' ? await attempt(ip) : first) === 'free' ? 'free' : 'taken';
}

/** A machine that drops the connection has still answered ARP. A firewall can reject it with the error of a free address, but at once. */
async function attempt(ip: string): Promise<'free' | 'early' | 'answered'> {
  const startMs = performance.now();
  const socket = connect({ host: ip, port: 80, signal: AbortSignal.timeout(unansweredMs.most) });
  const error = await once(socket, 'connect').catch((cause: NodeJS.ErrnoException) => cause);
  socket.destroy();
  if (!(error instanceof Error) || error.code !== 'EHOSTUNREACH') return 'answered';
  return performance.now() - startMs < unansweredMs.least ? 'early' : 'free';
}

// Decides whether a token may go to an agent over HTTP. Anybody on the way could use it.
import { networkInterfaces } from 'node:os';
import { hostOf, isInNetworks, isLoopback, isWildcard } from '../base/address.ts';

export const clearTextVariable = 'STELLWERK_CLEAR_TEXT_HOSTS';

/** Packets to any address of this machine stay on its loopback interface. */
function isThisMachine(host: string): boolean {
  if (host === 'localhost' || isLoopback(host) || isWildcard(host)) return true;
  return Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === host));
}

/** Whether nobody else can read the connection, or the environment accepts that for this host. */
export function isTrustedPath(url: string): boolean {
  const { protocol, host: authority } = new URL(url);
  const host = hostOf(authority) ?? '';
  const listed = (process.env[clearTextVariable] ?? '')
    .toLowerCase()
    .split(/[\s,]+/)
    .filter(Boolean);
  return protocol === 'https:' || listed.includes(host) || isInNetworks(host, listed) || isThisMachine(host);
}

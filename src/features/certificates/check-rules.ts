// Which requests the self-check makes. A deployer chooses the domain, and with it the addresses and the redirects.
import { isIPv4 } from 'node:net';
import { scopeOf } from '../../apps/model/address-scope.ts';

/** Why an authority does not follow this redirect. `ports` are the two that it uses. */
export function redirectProblem(status: number, target: URL, ports: readonly number[]): string | null {
  if (![301, 302, 307, 308].includes(status)) return 'authorities follow only 301, 302, 307 and 308';
  if (!['http:', 'https:'].includes(target.protocol)) return 'authorities follow only http and https';
  if (target.port === '' || [80, 443, ...ports].includes(Number(target.port))) return null;
  return `authorities use only the ports ${ports.join(' and ')}`;
}

/**
 * Any container can reach the public IPv4 addresses of others. All other addresses get nothing but the request for the
 * challenge, and private ones only if they belong to a host or to the sender of the redirect.
 */
export function mayFollow(
  target: URL,
  address: string,
  { token, hosts, sender }: { readonly token: string; readonly hosts: readonly string[]; readonly sender: string },
): boolean {
  const scope = scopeOf(address);
  if (target.pathname + target.search !== `/.well-known/acme-challenge/${token}`)
    return scope === 'public' && isIPv4(address) && !hosts.includes(address);
  return scope === 'public' || (scope === 'private' && (address === sender || hosts.includes(address)));
}

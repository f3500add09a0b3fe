// Which requests the self-check makes. A deployer chooses the domain, and with it the addresses and the redirects.
import { isIPv4 } from 'node:net';
import { closedNetworks, contains } from '../../lithos/doors/networks.ts';

/** Link-local addresses include the metadata services of clouds. No web server has one, or one of the others. */
const forbiddenNetworks = ['0.0.0.0/8', '169.254.0.0/16', '224.0.0.0/3', '100.100.100.200', '168.63.129.16'];

export function scopeOf(address: string): 'public' | 'private' | 'forbidden' {
  if (isIPv4(address)) {
    if (forbiddenNetworks.some((network) => contains(network, address))) return 'forbidden';
    return closedNetworks.some((network) => contains(network, address)) ? 'private' : 'public';
  }
  if (/^[23][\da-f]{3}:/i.test(address)) return 'public';
  // The rest includes the forms that contain an IPv4 address. fd00:ec2:: is the metadata service of AWS.
  return address === '::1' || /^f[cd](?!00:ec2:)[\da-f]{2}:/i.test(address) ? 'private' : 'forbidden';
}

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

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

// The values of the requests are written into the configuration of keepalived.
import { isIP, isIPv4 } from 'node:net';
import * as v from 'valibot';
import { isTrue } from '../../base/lenient.ts';
import { type Schema, schemaOf, table, text, whole } from '../../base/schema.ts';
import { containerNetwork, contains } from '../doors/networks.ts';
import { plainAddress, portNumber, textThat } from '../tree/fields.ts';
import { tunnelNetwork } from '../tunnel/api.ts';
import {
  type FloatingStatus,
  type FloatingTable,
  maxFloatingAddresses,
  type VrrpCount,
  type VrrpProbe,
} from './api.ts';

const specialNetworks = ['0.0.0.0/8', '127.0.0.0/8', '169.254.0.0/16', '224.0.0.0/3', containerNetwork, tunnelNetwork];

/** Whether visitors could reach a host at this address. */
export function mayFloat(ip: string): boolean {
  if (isIPv4(ip)) return !specialNetworks.some((network) => contains(network, ip));
  return isIP(ip) === 6 && /^(?:[23][\da-f]{3}|f[cd][\da-f]{2}):[\da-f:]+$/.test(ip);
}

const floatingAddress = v.object({
  ip: textThat(mayFloat, 'a unicast address'),
  id: whole(1, 255),
  password: text(/^[A-Za-z\d]{8}$/, '8 letters and digits'),
});

export const floatingTable: Schema<FloatingTable> = v.pipe(
  schemaOf<FloatingTable>()(
    v.object({
      addresses: v.pipe(
        v.array(floatingAddress),
        v.maxLength(maxFloatingAddresses, `expected at most ${maxFloatingAddresses}`),
      ),
      own: plainAddress,
      peers: v.array(plainAddress),
      port: v.nullable(portNumber),
      isDrained: isTrue,
    }),
  ),
  v.check(
    ({ addresses, own, peers }) => !addresses.some(({ ip }) => ip === own || peers.includes(ip)),
    'addresses: expected no address of a host',
  ),
  // keepalived refuses a mix of families.
  v.transform((given) => ({ ...given, peers: given.peers.filter((peer) => isIP(peer) === isIP(given.own)) })),
);

export const floatingStatus = schemaOf<FloatingStatus>()(
  v.object({
    obstacle: v.nullable(
      v.object({
        kind: v.picklist(['no-keepalived', 'not-set-up', 'no-interface', 'failed']),
        cause: v.optional(v.picklist(['no-vrrp', 'unannounced'])),
        text: v.string(),
      }),
    ),
    hasHook: v.boolean(),
    routed: v.array(v.string()),
    hookResults: table(v.string(), v.nullable(v.string())),
    hasTable: v.boolean(),
    strangers: table(v.string(), v.array(v.string())),
  }),
);

export const vrrpProbe = v.pipe(
  schemaOf<VrrpProbe>()(v.object({ own: plainAddress, peer: plainAddress, sends: isTrue })),
  v.check(({ own, peer }) => isIP(peer) === isIP(own), 'peer: expected an address of the same family'),
);

export const vrrpCount = schemaOf<VrrpCount>()(v.object({ received: v.number() }));

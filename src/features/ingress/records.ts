// The shared records of ingress.
import * as v from 'valibot';
import { type Parsed, schemaOf } from '../../base/schema.ts';
import { recordKind, sealedMaxBytes } from '../../formats/record-kind.ts';
import type { FloatingAddress } from '../../lithos/floating/api.ts';
import { providerCodes } from './api.ts';

const texts = v.array(v.string());

const provider = v.object({
  code: v.picklist(providerCodes),
  names: texts,
  ttl: v.number(),
  /** Its variables, as JSON. */
  sealed: v.string(),
});
export type Provider = Parsed<typeof provider>;

/** A router of a linked site has answered at this address. */
const siteAddress = v.object({
  site: v.string(),
  /** The site puts the address back into these names when it returns. */
  names: texts,
});
export type SiteAddress = Parsed<typeof siteAddress>;

/** By address. */
export const floatingRecords = recordKind(
  'ingress-address',
  schemaOf<FloatingAddress>()(v.object({ ip: v.string(), id: v.number(), password: v.string() })),
);
/** By code. */
export const dnsProviderRecords = recordKind('ingress-dns', provider, sealedMaxBytes);
/** By machine id: the addresses that an administrator has given for a router. */
export const givenRecords = recordKind('ingress-router', texts);
/** By address: the hostname of its router. It is written before the address enters DNS, and removed after it has left. */
export const ownedRecords = recordKind('ingress-owned', v.string());
/** By address. */
export const siteAddressRecords = recordKind('ingress-site', siteAddress);
/** By address: when a record expires that had a longer TTL before the cluster took it over. */
export const cachedRecords = recordKind('ingress-cached', v.number());

// What an agent tells the others about its router and its addresses.
import * as v from 'valibot';
import type { Readiness } from '../../apps/router/readiness.ts';
import { orNull } from '../../base/lenient.ts';
import { type Parsed, schemaOf, table } from '../../base/schema.ts';
import { floatingStatus } from '../../lithos/floating/messages.ts';
import { type DnsStatus, providerCodes } from './api.ts';

const texts = v.array(v.string());

const dnsStatus = schemaOf<DnsStatus>()(
  v.object({
    hostname: v.string(),
    names: v.array(
      v.object({
        name: v.string(),
        provider: v.picklist(providerCodes),
        listed: v.nullable(texts),
        ofSites: v.exactOptional(v.array(v.object({ address: v.string(), site: v.string() }))),
        isStandby: v.exactOptional(v.literal(true)),
        foreign: texts,
        isCurrent: v.boolean(),
        problem: v.nullable(v.string()),
      }),
    ),
    dampedMs: table(v.string(), v.number()),
    cachedMs: table(v.string(), v.number()),
  }),
);

export const routerReportSchema = v.object({
  readiness: schemaOf<Readiness>()(v.picklist(['ready', 'drained', 'isolated', 'down'])),
  /** Of its interfaces, except `holds`. */
  addresses: texts,
  /** The floating addresses that it has, including removed ones. */
  holds: texts,
  hasDnsHook: v.boolean(),
  // DNS follows the fields above, so a tree of another version must not make the whole report invalid.
  floating: orNull(floatingStatus),
  dns: v.nullable(dnsStatus),
});
export type RouterReport = Parsed<typeof routerReportSchema>;

/** What a host finds out about an address that is about to float. */
export const trialSchema = v.picklist(['own', 'routed', 'taken', 'free']);
export type AddressTrial = Parsed<typeof trialSchema>;

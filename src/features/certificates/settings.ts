// What administrators have set for the orders of the whole cluster. It is in the shared records, with sealed credentials.

import { wildcardsOf } from '../../apps/model/domain-names.ts';
import type { Records } from '../../apps/model/records.ts';
import { hashJson } from '../../base/canonical-json.ts';
import { dnsProviderRecords } from '../ingress/records.ts';
import {
  accountRecords,
  type Binding,
  bindingName,
  type Entry,
  providerRecords,
  type Request,
  requestRecords,
  type StoredProvider,
} from './records.ts';

/** With the credentials that it uses. They are empty if `ingress dns` no longer has them. */
export type Provider = StoredProvider & { readonly sealed: string };

export interface AcmeSettings {
  readonly providers: readonly Provider[];
  readonly binding: Binding | null;
  /** By the name of their record. */
  readonly requests: ReadonlyMap<string, Request>;
}

/** A removed record still counts towards the limit of records, so these are reused. */
const requestSlots = 16;
/** A request that no leader has answered expires after this time. */
const requestMs = 3_600_000;

export function readSettings(records: Pick<Records, 'all'>): AcmeSettings {
  const withCredentials = (provider: StoredProvider): Provider => {
    const owner = provider.fromIngress ? dnsProviderRecords.all(records).get(provider.code) : provider;
    return { ...provider, sealed: owner?.sealed ?? '' };
  };
  return {
    providers: [...providerRecords.all(records).values()].map(withCredentials),
    binding: accountRecords.all(records).get(bindingName) ?? null,
    requests: requestRecords.all(records),
  };
}

export function usesIngressCredentials(records: Pick<Records, 'all'>, code: string): boolean {
  return readSettings(records).providers.some((each) => each.code === code && each.fromIngress);
}

/** Null: no administrator has allowed DNS-01 for this name. A name comes before a zone, and a zone before its parent. */
export function providerOf(domain: string, providers: readonly Provider[]): Provider | null {
  const zones = [domain, ...wildcardsOf(domain).map((wildcard) => wildcard.slice(2))];
  const byZone = zones.flatMap((zone) => providers.filter((provider) => provider.zones.includes(zone)));
  return providers.find(({ names }) => names.includes(domain)) ?? byZone[0] ?? null;
}

/** The listed wildcard that makes a certificate for this domain unnecessary. */
export function wildcardFor(domain: string, providers: readonly Provider[]): string | null {
  const [wildcard = ''] = wildcardsOf(domain);
  const isListed = (name: string): boolean => providers.some(({ names }) => names.includes(name));
  return isListed(wildcard) && !isListed(domain) ? wildcard : null;
}

/** Identifies what an order of this domain uses. A failure does not delay an order with other settings. */
export function settingsStamp(domain: string, authority: string, { providers, binding }: AcmeSettings): string {
  return hashJson([authority, binding, providerOf(domain, providers)]).slice(0, 16);
}

/** The request that no order has answered yet. */
export function openRequest({ domain, answered }: Entry, { requests }: AcmeSettings, nowMs: number): Request | null {
  const found = [...requests.values()].find((request) => request.domain === domain);
  return found !== undefined && found.id !== answered && nowMs - found.at < requestMs ? found : null;
}

/** The name of the record for a new request: that of the same domain, an unused one or the oldest one. */
export function requestName(domain: string, { requests }: AcmeSettings, random: number): string {
  // Two hosts that take a request at the same time should choose different records.
  const slots = Array.from({ length: requestSlots }, (_, n) =>
    String((n + Math.floor(random * requestSlots)) % requestSlots),
  );
  const [oldest = '0'] = slots.toSorted((a, b) => (requests.get(a)?.at ?? 0) - (requests.get(b)?.at ?? 0));
  return slots.find((slot) => requests.get(slot)?.domain === domain) ?? oldest;
}

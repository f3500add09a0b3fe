// What administrators have set for the orders of the whole cluster. It is in the shared records, with sealed credentials.
import { hashJson } from '../../base/canonical-json.ts';
import { wildcardsOf } from '../router/names.ts';
import type { Entry, Records } from './catalog.ts';

export type Provider = {
  /** Its name in lego or in `ingress dns`. */
  readonly code: string;
  /** The certificates that the cluster keeps, also without a route. */
  readonly names: readonly string[];
  /** Every route at or below these domains gets a certificate. */
  readonly zones: readonly string[];
  /** IP:PORT. Empty: those of the leader. */
  readonly resolvers: readonly string[];
  /** Null: the name servers of the zone are asked until they have the record. */
  readonly propagationMs: number | null;
  /** Its variables, as JSON. */
  readonly sealed: string;
  /** The agent sets the record itself. Absent: lego does. */
  readonly isBuiltIn?: true;
  /** It has the present credentials of `ingress dns`. Its own record has none. */
  readonly fromIngress?: true;
};

/** The key is sent to no other authority. */
export type Binding = { readonly authority: string; readonly keyId: string; readonly sealed: string };

/** An operator wants a new certificate now. The entry of the domain repeats `id` with the result. */
export type Request = { readonly domain: string; readonly id: string; readonly at: number };

export interface AcmeSettings {
  readonly providers: readonly Provider[];
  readonly binding: Binding | null;
  /** By the name of their record. */
  readonly requests: ReadonlyMap<string, Request>;
}

export const bindingKey = 'acme-account/binding';
/** A removed record still counts towards the limit of records, so these are reused. */
const requestSlots = 16;
/** A request that no leader has answered expires after this time. */
const requestMs = 3_600_000;

export function providerKey(code: string): string {
  return `acme-dns/${code}`;
}

export function ingressProvider(
  records: Pick<Records, 'all'>,
  code: string,
): Pick<Provider, 'names' | 'sealed'> | null {
  return (records.all('ingress-dns').get(code) as Provider | undefined) ?? null;
}

export function readSettings(records: Pick<Records, 'all'>): AcmeSettings {
  const withCredentials = (provider: Provider): Provider =>
    provider.fromIngress ? { ...provider, sealed: ingressProvider(records, provider.code)?.sealed ?? '' } : provider;
  return {
    providers: ([...records.all('acme-dns').values()] as Provider[]).map(withCredentials),
    binding: (records.all('acme-account').get('binding') as Binding | undefined) ?? null,
    requests: records.all('acme-request') as ReadonlyMap<string, Request>,
  };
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

/** The record for a new request: that of the same domain, an unused one or the oldest one. */
export function requestKey(domain: string, { requests }: AcmeSettings, random: number): string {
  // Two hosts that take a request at the same time should choose different records.
  const slots = Array.from({ length: requestSlots }, (_, n) =>
    String((n + Math.floor(random * requestSlots)) % requestSlots),
  );
  const oldest = slots.toSorted((a, b) => (requests.get(a)?.at ?? 0) - (requests.get(b)?.at ?? 0))[0];
  return `acme-request/${slots.find((slot) => requests.get(slot)?.domain === domain) ?? oldest}`;
}

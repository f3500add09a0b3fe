// The routes below /v1/ingress: how visitors reach a living router.

import type { CredentialsKind } from '../../apps/model/credentials.ts';
import type { Readiness } from '../../apps/router/readiness.ts';
import type { FloatingStatus } from '../../lithos/floating/api.ts';

export const ingressCredentials: CredentialsKind = {
  namespace: 'stellwerk.ingress',
  what: 'the credentials of the DNS provider',
};

export const providerCodes = ['rfc2136', 'cloudflare', 'hook'] as const;
export type ProviderCode = (typeof providerCodes)[number];

/** In seconds. Cloudflare accepts less only from its largest customers. */
export const usualTtl = 60;

/** GET /v1/ingress. With `?if-used`, the hosts are asked only if there is a floating address or a DNS provider. */
export interface IngressView {
  readonly routers: readonly RouterView[];
  readonly addresses: readonly string[];
  readonly providers: readonly ProviderView[];
  /** Null: no host keeps DNS now, because there is no provider or no leader. */
  readonly dns: DnsStatus | null;
  /** Those that the routers serve. */
  readonly domains: readonly string[];
  /** Clients seal credentials for it. Null: this host is not set up for apps. */
  readonly publicKey: string | null;
}

export interface RouterView {
  readonly hostname: string;
  /** A router without sites does not run, but is `ready`. */
  readonly readiness: Readiness;
  /** Where visitors reach it. Empty: it has only private addresses, and other routers have public ones. */
  readonly addresses: readonly string[];
  /** All its addresses that are known, except the floating ones. */
  readonly known: readonly string[];
  /** Null: its agent does not tell. */
  readonly hasDnsHook: boolean | null;
  /** The floating addresses that it has. Null: its agent does not tell. */
  readonly holds: readonly string[] | null;
  /** Null: its agent or its tree does not tell. */
  readonly floating: FloatingStatus | null;
}

export interface ProviderView {
  readonly code: ProviderCode;
  readonly names: readonly string[];
  readonly ttl: number;
}

/** From the host that keeps DNS. */
export interface DnsStatus {
  readonly hostname: string;
  readonly names: readonly NameStatus[];
  /** By hostname: how long a router that has failed repeatedly must still be ready before it returns. */
  readonly dampedMs: Readonly<Record<string, number>>;
  /** By the name of a router that no record lists: how long resolvers may still have its address. */
  readonly cachedMs: Readonly<Record<string, number>>;
}

export interface NameStatus {
  readonly name: string;
  readonly provider: ProviderCode;
  /** The addresses of routers that the provider lists. Null: it has not answered yet. */
  readonly listed: readonly string[] | null;
  /** Those of linked sites. They are removed if their site is lost. */
  readonly ofSites?: readonly { readonly address: string; readonly site: string }[];
  /** Its apps run in another site, so this one keeps its routers out of the name. */
  readonly isStandby?: true;
  /** The other addresses of the name. They are never changed. */
  readonly foreign: readonly string[];
  /** The provider lists what it should, and that follows from the present settings. */
  readonly isCurrent: boolean;
  readonly problem: string | null;
}

/** POST /v1/ingress/dns */
export interface DnsPlan {
  readonly changes: readonly {
    readonly name: string;
    readonly added: readonly string[];
    readonly kept: readonly string[];
    readonly removed: readonly string[];
    readonly foreign: readonly string[];
    readonly isStandby?: true;
    /** The routers join other addresses, although no app of this site has that domain. */
    readonly isUnserved?: true;
  }[];
  /** The names that the provider had before, and that are no longer kept. */
  readonly dropped: readonly string[];
}

/** Why the provider may not route the address to this router, which has it. Null: it does, or there is no hook. */
export function hookDelay({ floating }: RouterView, ip: string): string | null {
  const result = floating?.hasHook ? floating.hookResults[ip] : null;
  return result === null ? null : result === undefined ? 'has not ended yet' : `fails (${result})`;
}

export function holdersOf(routers: readonly RouterView[], ip: string): readonly string[] {
  return routers.filter(({ holds }) => holds?.includes(ip)).map(({ hostname }) => hostname);
}

/** What the host on duty has seen last. */
export interface IngressFacts {
  readonly routers: readonly RouterView[];
  readonly addresses: readonly string[];
  readonly dns: DnsStatus | null;
}

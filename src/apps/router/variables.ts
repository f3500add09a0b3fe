import type { JsonObject } from '../../base/json.ts';
import { doorAddress, fallbackAddresses, repeatableSource } from '../../lithos/doors/api.ts';
import { anyDomain } from './names.ts';
import type { NginxFeatures } from './nginx.ts';
import { locationsOf, type Routing, type Server } from './routing.ts';

export interface RouterFacts {
  readonly features: NginxFeatures;
  /** The name of the file with certificate and key, by domain. */
  readonly certificates: Readonly<Record<string, string>>;
  /** Of the ACME account. */
  readonly thumbprint: string | null;
}

const unknownNames: Server = { domain: anyDomain, tls: 'off', redirect: null, locations: [] };

/** `machine.router` of templates. */
export function routerVariables(routing: Routing, { features, certificates, thumbprint }: RouterFacts): JsonObject {
  const hasDefault = routing.servers.some(({ domain }) => domain === anyDomain);
  const files = new Map(Object.entries(certificates));
  const doors = new Set(locationsOf(routing).flatMap(({ door }) => door ?? []));
  return {
    ...features,
    version: routing.version,
    thumbprint,
    addresses: {
      first: doorAddress,
      second: fallbackAddresses[0],
      third: fallbackAddresses[1],
      repeatable: repeatableSource,
    },
    doors: [...doors].sort((a, b) => a - b),
    servers: [...(hasDefault ? [] : [unknownNames]), ...routing.servers].map(({ domain, redirect, locations }) => ({
      domain,
      is_default: domain === anyDomain,
      certificate: files.get(domain) ?? null,
      redirect: redirect && { ...redirect, has_certificate: files.has(redirect.domain) },
      apps: [...new Set(locations.map(({ app }) => app))],
      has_root: locations.some(({ prefix }) => prefix === ''),
      locations,
    })),
  };
}

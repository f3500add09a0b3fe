// Decides about the addresses of linked sites in the same names. Each site keeps its own, and removes those of a lost one.
import { isDeepStrictEqual } from 'node:util';
import type { DatacentersView } from '../../../datacenters/api.ts';
import type { SiteDns } from '../../../datacenters/report.ts';
import type { SiteAddress } from '../records.ts';

export interface LinkedSite extends SiteDns {
  readonly name: string;
  /** Its report is current, so it has a leader that keeps its addresses. */
  readonly isHeard: boolean;
}

export interface Links {
  /** Null: this site has no links. */
  readonly self: string | null;
  readonly sites: readonly LinkedSite[];
}

export interface Observations {
  readonly links: Links;
  readonly recorded: ReadonlyMap<string, SiteAddress>;
}

/** Sites send something every 5 s. */
const heardMs = 7_500;
const failingMs = 6_000;
/**
 * Two sites that are cut off from each other must not remove each other at the same moment. So they take turns by the
 * time of day. A turn is longer than the time between two surveys, and the rest of its half is left for probe and provider.
 */
const turns = { periodMs: 12_000, lengthMs: 3_500 };

export function linksOf({ self, sites }: Pick<DatacentersView, 'self' | 'sites'>): Links {
  return {
    self,
    sites: sites.flatMap(({ name, state, age_ms: ageMs, figures }) => {
      const isHeard = state === 'reachable' && ageMs !== null && ageMs < heardMs;
      return state === 'here' ? [] : { name, isHeard, addresses: [], names: [], ...figures?.dns };
    }),
  };
}

/** A new leader does not know a site until it hears it. */
export function unheardAddresses({ links, recorded }: Observations): readonly string[] {
  return [...recorded].flatMap(([ip, { site }]) =>
    links.self === null || links.sites.some(({ name, isHeard }) => name === site && isHeard) ? [] : ip,
  );
}

/** The addresses that a site claims in other words than the records have. `listed` are those that any name has. */
export function claimedAddresses(
  { links, recorded }: Observations,
  listed: readonly string[],
): ReadonlyMap<string, SiteAddress> {
  const claims = links.sites.flatMap(({ name: site, isHeard, addresses, names }) =>
    isHeard ? addresses.map((ip) => [ip, { site, names }] as const) : [],
  );
  return new Map(
    [...new Map(claims)].filter(([ip, claim]) => listed.includes(ip) && !isDeepStrictEqual(recorded.get(ip), claim)),
  );
}

/** Those that their site has given up, and those of an unknown site that no name has any more. */
export function releasedAddresses(
  { links, recorded }: Observations,
  listed: readonly string[] | null,
): readonly string[] {
  return [...recorded].flatMap(([ip, each]) => {
    const site = links.sites.find(({ name }) => name === each.site);
    const isGone = site === undefined ? listed?.includes(ip) === false : site.isHeard && !site.addresses.includes(ip);
    return links.self === null || isGone ? ip : [];
  });
}

/** Those that may be removed now. `failingSince` has the addresses of unheard sites at which no router serves. */
export function lostAddresses(
  { links, recorded }: Observations,
  failingSince: ReadonlyMap<string, number>,
  { startMs, nowMs }: { readonly startMs: number; readonly nowMs: number },
): readonly string[] {
  return [...failingSince].flatMap(([ip, sinceMs]) => {
    const offsetMs = (links.self ?? '') < (recorded.get(ip)?.site ?? '') ? 0 : turns.periodMs / 2;
    // Only the starts of the surveys are regular. Their ends could miss every turn.
    return nowMs - sinceMs >= failingMs && (startMs + offsetMs) % turns.periodMs < turns.lengthMs ? ip : [];
  });
}

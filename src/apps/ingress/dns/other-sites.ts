// Decides about the addresses of linked sites in the same names. Each site keeps its own, and removes those of a lost one.
import type { DatacentersView } from '../../../datacenters/api.ts';

export interface LinkedSite {
  readonly name: string;
  /** It has a leader, which keeps its addresses. */
  readonly isHeard: boolean;
  /** Of its routers, as it has reported them. */
  readonly addresses: readonly string[];
}

export interface Links {
  /** Null: this site has no links. */
  readonly self: string | null;
  readonly sites: readonly LinkedSite[];
}

export interface Sightings {
  readonly links: Links;
  /** By address: the site whose router has answered there. */
  readonly recorded: ReadonlyMap<string, string>;
  /** The addresses in all names that no own router has. Null: none has been read yet. */
  readonly listed: readonly string[] | null;
}

/** Sites send something every 5 s. */
const heardMs = 7_500;
/** Two sites that are cut off from each other must not remove each other at the same moment. */
const failingMs = { earlierName: 9_000, laterName: 15_000 };

export function linksOf({ self, sites }: Pick<DatacentersView, 'self' | 'sites'>): Links {
  return {
    self,
    sites: sites.flatMap(({ name, state, link, figures }) =>
      link === null
        ? []
        : { name, isHeard: state === 'reachable' && link.silent_ms < heardMs, addresses: figures?.routers ?? [] },
    ),
  };
}

/** A new leader does not know a site until it hears it. */
export function unheardAddresses({ links, recorded }: Pick<Sightings, 'links' | 'recorded'>): readonly string[] {
  return [...recorded].flatMap(([ip, site]) =>
    links.self === null || links.sites.some(({ name, isHeard }) => name === site && isHeard) ? [] : ip,
  );
}

/** The listed addresses that a site claims, and that are not recorded as its own yet. */
export function claimedAddresses({ links, recorded, listed }: Sightings): ReadonlyMap<string, string> {
  const claims = links.sites.flatMap(({ name, isHeard, addresses }) =>
    isHeard ? addresses.map((ip) => [ip, name] as const) : [],
  );
  return new Map(claims.filter(([ip]) => listed?.includes(ip) && !recorded.has(ip)));
}

/** A site keeps an address while it is listed, because its host may be gone before the record is. */
export function releasedAddresses({ links, recorded, listed }: Sightings): readonly string[] {
  return [...recorded].flatMap(([ip, name]) => {
    const site = links.sites.find((each) => each.name === name);
    const isGivenUp = site === undefined || (site.isHeard && !site.addresses.includes(ip));
    return links.self === null || (isGivenUp && listed !== null && !listed.includes(ip)) ? ip : [];
  });
}

/** `failingSince` has the addresses of unheard sites at which no router has answered since then. */
export function lostAddresses(
  { links, recorded }: Pick<Sightings, 'links' | 'recorded'>,
  failingSince: ReadonlyMap<string, number>,
  nowMs: number,
): readonly string[] {
  return [...failingSince].flatMap(([ip, sinceMs]) => {
    const isEarlier = (links.self ?? '') < (recorded.get(ip) ?? '');
    return nowMs - sinceMs >= (isEarlier ? failingMs.earlierName : failingMs.laterName) ? ip : [];
  });
}

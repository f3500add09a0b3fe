// The shared records of ingress.

import { createHash } from 'node:crypto';
import type { FloatingAddress } from '../../lithos/floating/api.ts';
import type { Records } from '../certificates/catalog.ts';
import { drillOf } from '../model/drill.ts';
import type { ProviderView } from './api.ts';

export const kinds = {
  /** By address: a FloatingAddress. */
  floating: 'ingress-address',
  /** By code: a Provider. */
  provider: 'ingress-dns',
  /** By machine id: the addresses that an administrator has given for a router. */
  given: 'ingress-router',
  /** By address: the hostname of its router. It is written before the address enters DNS, and removed after it has left. */
  owned: 'ingress-owned',
  /** By address: a SiteAddress. */
  ofSite: 'ingress-site',
  /** By address: when a record expires that had a longer TTL before the cluster took it over. */
  cached: 'ingress-cached',
} as const;

export interface Provider extends ProviderView {
  /** Its variables, as JSON. */
  readonly sealed: string;
}

/** A router of a linked site has answered at this address. */
export type SiteAddress = {
  readonly site: string;
  /** The site puts the address back into these names when it returns. */
  readonly names: readonly string[];
};

export interface IngressSettings {
  readonly floating: readonly FloatingAddress[];
  readonly providers: readonly Provider[];
  readonly given: ReadonlyMap<string, readonly string[]>;
  readonly owned: ReadonlyMap<string, string>;
  readonly ofSites: ReadonlyMap<string, SiteAddress>;
  readonly cachedUntil: ReadonlyMap<string, number>;
}

/** A drill has the records of its original, but must not take its visitors. */
export function readSettings(all: Pick<Records, 'all'>): IngressSettings {
  const records = drillOf(all) ? { all: () => new Map() } : all;
  return {
    floating: [...records.all(kinds.floating).values()] as FloatingAddress[],
    providers: [...records.all(kinds.provider).values()] as unknown as Provider[],
    given: records.all(kinds.given) as IngressSettings['given'],
    owned: records.all(kinds.owned) as IngressSettings['owned'],
    ofSites: records.all(kinds.ofSite) as IngressSettings['ofSites'],
    cachedUntil: records.all(kinds.cached) as IngressSettings['cachedUntil'],
  };
}

export function isUsed({ floating, providers }: IngressSettings): boolean {
  return floating.length + providers.length > 0;
}

/** The id follows from the address, so two hosts that add different ones at the same time rarely choose the same. */
export function newFloatingAddress(ip: string, others: readonly FloatingAddress[], random: Buffer): FloatingAddress {
  let id = (createHash('sha256').update(ip).digest().readUInt16BE() % 255) + 1;
  while (others.some((each) => each.id === id)) id = (id % 255) + 1;
  return { ip, id, password: random.toString('base64').replace(/[+/]/g, '0').slice(0, 8) };
}

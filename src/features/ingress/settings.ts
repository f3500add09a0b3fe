// What the shared records of ingress say.

import { createHash } from 'node:crypto';
import { drillOf } from '../../apps/model/drill.ts';
import type { Records } from '../../apps/model/records.ts';
import type { FloatingAddress } from '../../lithos/floating/api.ts';
import {
  cachedRecords,
  dnsProviderRecords,
  floatingRecords,
  givenRecords,
  ownedRecords,
  type Provider,
  type SiteAddress,
  siteAddressRecords,
} from './records.ts';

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
    floating: [...floatingRecords.all(records).values()],
    providers: [...dnsProviderRecords.all(records).values()],
    given: givenRecords.all(records),
    owned: ownedRecords.all(records),
    ofSites: siteAddressRecords.all(records),
    cachedUntil: cachedRecords.all(records),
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

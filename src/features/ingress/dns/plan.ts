// Decides which records a name should have.

import { isIPv4 } from 'node:net';
import { scopeOf } from '../../../apps/model/address-scope.ts';
import type { RouterView } from '../api.ts';
import type { RouterHealth } from './router-health.ts';

export interface DnsRecord {
  readonly address: string;
  /** In seconds. Null: resolvers never see this record, because a CDN answers for the name. */
  readonly ttl: number | null;
  /** As the provider needs it. */
  readonly id?: string;
}

export interface Choice {
  /** The addresses of the best routers that there are. */
  readonly serving: readonly string[];
  /** These stay if they are listed. */
  readonly undecided: readonly string[];
}

export interface Change {
  /** All records of routers that the name has afterwards. */
  readonly wanted: readonly DnsRecord[];
  /** Those of them that are new. */
  readonly added: readonly DnsRecord[];
  /** Those of them that get another TTL. */
  readonly retimed: readonly DnsRecord[];
  readonly removed: readonly DnsRecord[];
  readonly foreign: readonly DnsRecord[];
}

type Router = Pick<RouterView, 'readiness' | 'addresses'> & Pick<RouterHealth, 'state'>;

/** A router that flaps, or else a drained one, is better than none. */
export function choiceOf(routers: readonly Router[]): Choice {
  const addressesOf = (isMeant: (router: Router) => boolean): readonly string[] =>
    routers.filter(isMeant).flatMap(({ addresses }) => addresses);
  const tiers = [
    addressesOf(({ state }) => state === 'in'),
    addressesOf(({ readiness }) => readiness === 'ready'),
    addressesOf(({ readiness }) => readiness === 'drained'),
  ];
  const best = tiers.find(({ length }) => length > 0) ?? [];
  return {
    // IPv6 is no substitute for IPv4, so that comes from the best routers which have it.
    serving: [
      ...new Set([...best, ...(tiers.map((tier) => tier.filter(isIPv4)).find(({ length }) => length > 0) ?? [])]),
    ],
    undecided: addressesOf(({ state }) => state === 'unknown'),
  };
}

/** From a single probe of each router. */
export function firstChoice(routers: readonly RouterView[]): Choice {
  return choiceOf(routers.map((router) => ({ ...router, state: router.readiness === 'ready' ? 'in' : 'out' })));
}

/** All addresses of the routers, and the former ones that may still be listed. */
export function ownedAddresses(
  routers: readonly Pick<RouterView, 'hostname' | 'known'>[],
  recorded: ReadonlyMap<string, string>,
): ReadonlyMap<string, string> {
  return new Map([
    ...recorded,
    ...routers.flatMap(({ hostname, known }) => known.map((ip) => [ip, hostname] as const)),
  ]);
}

/** A private address is no successor for a public one. Throws if the routers have nothing else. */
export function checkScope(name: string, records: readonly DnsRecord[], { serving }: Choice): void {
  const listed = records.find(({ address }) => scopeOf(address) === 'public')?.address;
  if (listed === undefined || serving.length === 0 || serving.some((ip) => scopeOf(ip) === 'public')) return;
  throw new Error(
    `${name} resolves to the public address ${listed}, but only private ones are known for the routers. Give theirs: stellwerk ingress router HOST IP`,
  );
}

export interface Aim {
  readonly choice: Choice;
  /** The addresses that may be removed. */
  readonly owned: ReadonlyMap<string, unknown>;
  /** Those of linked sites. */
  readonly ofSites?: ReadonlyMap<string, unknown>;
  readonly ttl: number;
}

export function changeOf(records: readonly DnsRecord[], { choice, owned, ofSites, ttl }: Aim): Change {
  const own = records.filter(({ address }) => owned.has(address));
  const foreign = records.filter((record) => !own.includes(record));
  // Without any AAAA record, most visitors use IPv4. Without any A record, many have no address.
  const hasSuccessor = (address: string): boolean => choice.serving.some((ip) => isIPv4(ip) || !isIPv4(address));
  const staying = own.map(({ address }) => address).filter((ip) => choice.undecided.includes(ip) || !hasSuccessor(ip));
  const wanted = [...new Set([...choice.serving, ...staying])].map((address): DnsRecord => {
    const listed = own.find((record) => record.address === address);
    // All records of one type share their TTL, so that of a foreign one must stay.
    const alike = foreign.filter((record) => isIPv4(record.address) === isIPv4(address));
    const shared = alike.find((record) => !ofSites?.has(record.address));
    // Sites agree on the shortest one. Otherwise each would keep that of the other.
    const agreed = Math.min(ttl, ...alike.map((record) => record.ttl ?? ttl));
    const isProxied = (listed === undefined ? records : [listed]).some((record) => record.ttl === null);
    return { ...listed, address, ttl: isProxied ? null : (shared?.ttl ?? agreed) };
  });
  const listedOf = ({ address }: DnsRecord): DnsRecord | undefined => own.find((record) => record.address === address);
  return {
    wanted,
    added: wanted.filter((record) => listedOf(record) === undefined),
    retimed: wanted.filter((record) => (listedOf(record) ?? record).ttl !== record.ttl),
    removed: own.filter(({ address }) => !wanted.some((record) => record.address === address)),
    foreign,
  };
}

/**
 * `withdrawn`: its apps run in another site. `unsure`: they are stopped since a recovery, so the name stays as it is.
 * `unconfirmed`: they run here, unless their standby has taken them over. Without a leader, the site never finds out.
 * `unknown`: the name may belong to a release that has not arrived in this standby.
 */
export type Stance = 'serving' | 'withdrawn' | 'unsure' | 'unconfirmed' | 'unknown';

/** A name that lists this site already does not wait for a release. */
export function stanceIn(stance: Stance, records: readonly DnsRecord[], owned: Aim['owned']): Stance {
  return stance === 'unknown' && records.some(({ address }) => owned.has(address)) ? 'serving' : stance;
}

export function mayAdd(stance: Stance): boolean {
  return stance === 'serving' || stance === 'unconfirmed';
}

/** Whether the site enters the name only when its apps run here. `own` are its addresses in the name. */
export function staysOut(stance: Stance, own: readonly unknown[]): boolean {
  return stance === 'withdrawn' || (!mayAdd(stance) && own.length === 0);
}

export function changeIn(stance: Stance, records: readonly DnsRecord[], aim: Aim): Change {
  if (stance === 'serving') return changeOf(records, aim);
  if (stance === 'unconfirmed') return unconfirmedChangeOf(records, aim);
  const change = withdrawalOf(records, aim.owned);
  return stance === 'withdrawn' ? change : { ...change, wanted: [...change.wanted, ...change.removed], removed: [] };
}

/** Another address may be that of a standby which has taken over. The site then removes its lost routers, but adds none. */
function unconfirmedChangeOf(records: readonly DnsRecord[], aim: Aim): Change {
  const listed = records.map(({ address }) => address);
  if (listed.every((ip) => aim.owned.has(ip))) return changeOf(records, aim);
  const serving = aim.choice.serving.filter((ip) => listed.includes(ip));
  return changeOf(records, { ...aim, choice: { ...aim.choice, serving } });
}

/** A standby leaves a name once that has another address, which is then that of the active site. It never enters it. */
export function withdrawalOf(records: readonly DnsRecord[], owned: Aim['owned']): Change {
  const own = records.filter(({ address }) => owned.has(address));
  const foreign = records.filter((record) => !own.includes(record));
  const removed = own.filter(({ address }) => foreign.some((other) => isIPv4(other.address) || !isIPv4(address)));
  return { wanted: own.filter((record) => !removed.includes(record)), added: [], retimed: [], removed, foreign };
}

/** A provider may round a TTL, so only the addresses count. */
export function changesAddresses({ added, removed }: Change): boolean {
  return added.length + removed.length > 0;
}

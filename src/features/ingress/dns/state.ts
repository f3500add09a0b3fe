// What the host on duty knows about each name, and what follows from that.
import { isDeepStrictEqual } from 'node:util';
import type { DnsStatus, NameStatus, RouterView } from '../api.ts';
import type { Provider } from '../records.ts';
import type { IngressSettings } from '../settings.ts';
import {
  type Change,
  type Choice,
  changeIn,
  changeOf,
  changesAddresses,
  choiceOf,
  type DnsRecord,
  ownedAddresses,
  type Stance,
  stanceIn,
  staysOut,
} from './plan.ts';
import { type RouterHealth, remainingHoldMs, unknownHealth } from './router-health.ts';
import { noOtherSites, type OtherSites } from './site-watch.ts';

export interface Name {
  /** Tells it from the same name with former settings, whose requests may still be answered. */
  readonly id: number;
  readonly name: string;
  readonly provider: Provider;
  /** As the provider has last listed them. */
  readonly records: readonly DnsRecord[] | null;
  /** Until when resolvers may have an address that is no longer listed. */
  readonly cachedUntil: ReadonlyMap<string, number>;
  /** The same for an address that the last host on duty may have removed. */
  readonly earlierUntil: number;
  /** A site that is not heard has changed the name, so it is alive. Its addresses stay until then. */
  readonly sparedUntil: number;
  /** The addresses of the sites that were not heard when `records` were read. */
  readonly unheard: readonly string[];
  readonly dueAtMs: number;
  readonly failures: number;
  readonly problem: string | null;
  /** The attempt that is under way. `written` is the change that the next listing must show. */
  readonly attempt: { readonly isRepeat: boolean; readonly written: Change | null } | null;
}

export interface State {
  readonly healthByHost: ReadonlyMap<string, RouterHealth>;
  readonly routers: readonly RouterView[];
  readonly others: OtherSites;
  readonly names: readonly Name[];
  readonly nextId: number;
}

export interface Env {
  readonly nowMs: number;
  readonly shared: IngressSettings;
  readonly hasDuty: boolean;
  readonly stanceOf: (name: string) => Stance;
}

export const initialState: State = { healthByHost: new Map(), routers: [], others: noOtherSites, names: [], nextId: 0 };

/** New settings of a provider begin anew. */
export function withSettings(state: State, { providers }: IngressSettings): State {
  let { nextId } = state;
  const fresh = { records: null, earlierUntil: 0, sparedUntil: 0, dueAtMs: 0, failures: 0, problem: null };
  const names = providers.flatMap((provider) =>
    provider.names.map((name) => {
      const known = state.names.find((each) => each.name === name && isDeepStrictEqual(each.provider, provider));
      return known ?? { id: nextId++, name, provider, cachedUntil: new Map(), unheard: [], attempt: null, ...fresh };
    }),
  );
  return { ...state, names, nextId };
}

export function lists(records: readonly DnsRecord[] | null, ip: string): boolean {
  return records?.some(({ address }) => address === ip) === true;
}

export function choiceIn({ routers, healthByHost }: State): Choice {
  return choiceOf(routers.map((each) => ({ ...each, ...(healthByHost.get(each.hostname) ?? unknownHealth) })));
}

/** By address: the linked site that keeps it in this name. */
function sitesIn({ ofSites }: IngressSettings, name: string): ReadonlyMap<string, string> {
  return new Map([...ofSites].flatMap(([ip, { site, names }]) => (names.includes(name) ? [[ip, site] as const] : [])));
}

export function stanceFor({ routers }: State, { name, records }: Name, env: Env): Stance {
  return stanceIn(env.stanceOf(name), records ?? [], ownedAddresses(routers, env.shared.owned));
}

export function changeFor(state: State, entry: Name, env: Env): Change {
  const [stance, listed] = [stanceFor(state, entry, env), entry.records ?? []];
  const own = {
    choice: choiceIn(state),
    owned: ownedAddresses(state.routers, env.shared.owned),
    ttl: entry.provider.ttl,
  };
  if (stance !== 'serving') return changeIn(stance, listed, own);
  const ofSites = sitesIn(env.shared, entry.name);
  const lost = [...ofSites].filter(([ip]) => env.nowMs >= entry.sparedUntil && state.others.lost.includes(ip));
  return changeOf(listed, { ...own, owned: new Map([...lost, ...own.owned]), ofSites });
}

export function isCurrent(state: State, entry: Name, env: Env): boolean {
  return entry.records !== null && entry.problem === null && !changesAddresses(changeFor(state, entry, env));
}

function nameStatus(state: State, entry: Name, env: Env): NameStatus {
  const owned = ownedAddresses(state.routers, env.shared.owned);
  const addresses = entry.records?.map(({ address }) => address).sort();
  const listed = addresses?.filter((ip) => owned.has(ip)) ?? null;
  const rest = addresses?.filter((ip) => !owned.has(ip)) ?? [];
  const sites = sitesIn(env.shared, entry.name);
  const ofSites = rest.flatMap((address) => {
    const site = sites.get(address);
    return site === undefined ? [] : { address, site };
  });
  return {
    name: entry.name,
    provider: entry.provider.code,
    listed,
    foreign: rest.filter((ip) => !sites.has(ip)),
    ...(ofSites.length > 0 && { ofSites }),
    ...(staysOut(env.stanceOf(entry.name), listed ?? []) && { isStandby: true }),
    isCurrent: isCurrent(state, entry, env),
    problem: entry.problem,
  };
}

/** Null: a name lists the router, or may. */
function cachedMs({ names }: State, { known: addresses }: RouterView, env: Env): number | null {
  if (names.some(({ records: all }) => all?.some(({ address }) => addresses.includes(address)) ?? true)) return null;
  const ends = names.flatMap(({ cachedUntil, earlierUntil }) =>
    addresses.map((ip) => Math.max(cachedUntil.get(ip) ?? 0, earlierUntil)),
  );
  return Math.max(env.nowMs, ...addresses.map((ip) => env.shared.cachedUntil.get(ip) ?? 0), ...ends) - env.nowMs;
}

export function statusOf(state: State, env: Env): Omit<DnsStatus, 'hostname'> {
  const damped = [...state.healthByHost].filter(([, each]) => each.state === 'out' && each.readySinceMs !== null);
  const cached = state.routers.map((router) => [router.hostname, cachedMs(state, router, env)] as const);
  return {
    names: state.names.map((entry) => nameStatus(state, entry, env)),
    dampedMs: Object.fromEntries(damped.map(([hostname, each]) => [hostname, remainingHoldMs(each, env.nowMs)])),
    cachedMs: Object.fromEntries(cached.flatMap(([hostname, ms]) => (ms === null ? [] : [[hostname, ms]]))),
  };
}

export function otherAddresses({ routers, names }: State, shared: IngressSettings): readonly string[] | null {
  const owned = ownedAddresses(routers, shared.owned);
  const listed = names.flatMap((each) => each.records?.map(({ address }) => address) ?? []);
  // A name that cannot be read must not keep a lost site in the other names.
  const isKnown = listed.length > 0 || names.every((each) => each.records !== null);
  return isKnown ? [...new Set(listed)].filter((ip) => !owned.has(ip)) : null;
}

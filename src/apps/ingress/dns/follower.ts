// Keeps the records of all names on the ready routers. Only the host on duty has a follower.

import { isDeepStrictEqual } from 'node:util';
import { backoffMs } from '../../../base/backoff.ts';
import { errorText } from '../../../base/error-text.ts';
import { repeater } from '../../../base/repeater.ts';
import type { Records } from '../../certificates/catalog.ts';
import type { DnsStatus, NameStatus, RouterView } from '../api.ts';
import { type IngressSettings, kinds, type Provider } from '../settings.ts';
import {
  type Change,
  type Choice,
  changeIn,
  changeOf,
  changesAddresses,
  checkScope,
  choiceOf,
  type DnsRecord,
  mayAdd,
  ownedAddresses,
  type Stance,
  stanceIn,
  staysOut,
} from './plan.ts';
import type { OpenProvider, Zones } from './provider.ts';
import { noOtherSites, type OtherSites } from './site-watch.ts';
import { noStanding, remainingHoldMs, type Standing, standingAfter } from './standing.ts';

export interface FollowerOptions {
  readonly hostname: string;
  readonly records: Pick<Records, 'setWithoutMajority'>;
  readonly shared: () => IngressSettings;
  readonly open: OpenProvider;
  readonly hasDuty: () => boolean;
  /** Default: `serving` for all names. */
  readonly stanceOf?: (name: string) => Stance;
  readonly log: (line: string) => void;
  readonly nowMs?: () => number;
}

export interface DnsFollower {
  /** Takes the result of a survey, and the routers that gossip has lost. */
  see(routers: readonly RouterView[], lost: readonly string[], others?: OtherSites): void;
  /** The addresses in all names that no router of this cluster has. Null: none has been read yet. */
  otherAddresses(): readonly string[] | null;
  status(): DnsStatus;
  stop(): void;
}

interface Name {
  readonly name: string;
  readonly provider: Provider;
  /** As the provider has last listed them. */
  records: readonly DnsRecord[] | null;
  /** Until when resolvers may have an address that is no longer listed. */
  readonly cachedUntil: Map<string, number>;
  /** The same for an address that the last host on duty may have removed. */
  earlierUntil: number;
  /** A site that is not heard has changed the name, so it is alive. Its addresses stay until then. */
  sparedUntil: number;
  /** The addresses of the sites that were not heard when `records` were read. */
  unheard: readonly string[];
  dueAtMs: number;
  failures: number;
  problem: string | null;
  isBusy: boolean;
}

/** Somebody may change the records by hand. */
const auditMs = 60_000;
/** A site that is cut off from this one may remove its addresses. Cloudflare allows four requests a second. */
const doubtfulAuditMs = 15_000;
const sparedMs = 600_000;
const retries = { firstMs: 2_000, maxMs: 30_000 };

export function dnsFollower(options: FollowerOptions): DnsFollower {
  const { shared, records, log, nowMs = Date.now, stanceOf = () => 'serving' } = options;
  const opened = new WeakMap<Provider, Zones>();
  let standings = new Map<string, Standing>();
  let routers: readonly RouterView[] = [];
  let names: readonly Name[] = [];
  let others = noOtherSites;
  let isStopped = false;

  function choice(): Choice {
    return choiceOf(routers.map((each) => ({ ...each, ...(standings.get(each.hostname) ?? noStanding) })));
  }

  /** By address: the linked site that keeps it in this name. */
  function sitesIn(name: string): ReadonlyMap<string, string> {
    return new Map(
      [...shared().ofSites].flatMap(([ip, { site, names }]) => (names.includes(name) ? [[ip, site] as const] : [])),
    );
  }

  function stanceFor(name: string, listed: readonly DnsRecord[]): Stance {
    return stanceIn(stanceOf(name), listed, ownedAddresses(routers, shared().owned));
  }

  function changeFor({ name, provider, sparedUntil }: Name, listed: readonly DnsRecord[]): Change {
    const stance = stanceFor(name, listed);
    if (stance !== 'serving')
      return changeIn(stance, listed, {
        choice: choice(),
        owned: ownedAddresses(routers, shared().owned),
        ttl: provider.ttl,
      });
    const ofSites = sitesIn(name);
    const lost = [...ofSites].filter(([ip]) => nowMs() >= sparedUntil && others.lost.includes(ip));
    const owned = new Map([...lost, ...ownedAddresses(routers, shared().owned)]);
    return changeOf(listed, { choice: choice(), owned, ofSites, ttl: provider.ttl });
  }

  /** Whether a site that is not heard has put its address back, or has removed one that serves here. */
  function isContested({ unheard }: Name, before: readonly DnsRecord[], listed: readonly DnsRecord[]): boolean {
    const has = (all: readonly DnsRecord[], ip: string): boolean => all.some(({ address }) => address === ip);
    return (
      others.unheard.some((ip) => unheard.includes(ip) && !has(before, ip) && has(listed, ip)) ||
      (others.isDoubtful && choice().serving.some((ip) => has(before, ip) && !has(listed, ip)))
    );
  }

  function isCurrent(entry: Name): boolean {
    return entry.records !== null && entry.problem === null && !changesAddresses(changeFor(entry, entry.records));
  }

  /** New settings of a provider begin anew. */
  function currentNames(): readonly Name[] {
    names = shared().providers.flatMap((provider) =>
      provider.names.map((name) => {
        const known = names.find((each) => each.name === name && isDeepStrictEqual(each.provider, provider));
        const fresh = {
          records: null,
          earlierUntil: 0,
          sparedUntil: 0,
          dueAtMs: 0,
          failures: 0,
          problem: null,
          isBusy: false,
        };
        return known ?? { name, provider, cachedUntil: new Map(), unheard: [], ...fresh };
      }),
    );
    return names;
  }

  async function read(entry: Name, zones: Zones): Promise<readonly DnsRecord[]> {
    const [before, listed] = [entry.records, await zones.read(entry.name)];
    const expiryOf = (all: readonly DnsRecord[]): number =>
      nowMs() + 1000 * Math.max(0, ...all.map(({ ttl }) => ttl ?? 0));
    if (before === null) entry.earlierUntil = expiryOf(listed);
    else if (isContested(entry, before, listed)) entry.sparedUntil = nowMs() + sparedMs;
    entry.unheard = others.unheard;
    for (const { address } of before ?? []) {
      if (!listed.some((each) => each.address === address)) entry.cachedUntil.set(address, expiryOf(before ?? []));
    }
    entry.records = listed;
    // The next host on duty cannot see that the TTL was longer.
    const formerExpiry = expiryOf(before ?? []);
    const longer = (formerExpiry > expiryOf(listed) + 1000 ? (before ?? []) : [])
      .filter(({ address }) => formerExpiry > (shared().cachedUntil.get(address) ?? 0))
      .map(({ address }) => [`${kinds.cached}/${address}`, formerExpiry]);
    if (longer.length > 0) await records.setWithoutMajority(Object.fromEntries(longer));
    return listed;
  }

  /** Returns whether it has written. */
  async function follow(entry: Name): Promise<boolean> {
    const zones = opened.get(entry.provider) ?? (await options.open(entry.provider));
    opened.set(entry.provider, zones);
    const before = await read(entry, zones);
    if (mayAdd(stanceFor(entry.name, before))) checkScope(entry.name, before, choice());
    const change = changeFor(entry, before);
    if (!changesAddresses(change) && change.retimed.length === 0) return false;
    if (isStopped || !options.hasDuty() || !currentNames().includes(entry)) return false;
    await zones.write(entry.name, change);
    const listed = (await read(entry, zones)).map(({ address }) => address);
    const isDone =
      change.added.every(({ address }) => listed.includes(address)) &&
      !change.removed.some(({ address }) => listed.includes(address));
    if (!isDone) throw new Error(`the provider has accepted a change, but lists ${listed.join(', ') || 'no address'}`);
    if (changesAddresses(change)) log(`DNS: ${entry.name} leads to ${listed.join(', ')}`);
    return true;
  }

  /** A provider that hangs must not delay the names of another one. */
  async function attempt(entry: Name): Promise<void> {
    entry.isBusy = true;
    const problem = await follow(entry)
      // Another site may have removed the addresses of this one at the same moment.
      .then((hasWritten) => hasWritten && changesAddresses(changeFor(entry, entry.records ?? [])) && follow(entry))
      .then(() => null, errorText);
    if (problem !== null && problem !== entry.problem) log(`DNS: ${entry.name}: ${problem}`);
    entry.failures = problem === null ? 0 : entry.failures + 1;
    const pauseMs = others.isDoubtful ? doubtfulAuditMs : auditMs;
    entry.dueAtMs = nowMs() + (problem === null ? pauseMs : backoffMs(retries, entry.failures));
    Object.assign(entry, { problem, isBusy: false });
  }

  /** An address stays owned until no name lists it, because its host may be gone by then. */
  async function recordOwners(): Promise<void> {
    const recorded = shared().owned;
    const present = new Map(
      routers.flatMap(({ hostname, addresses }) => addresses.map((ip) => [ip, hostname] as const)),
    );
    const mayBeListed = (ip: string): boolean =>
      names.some((each) => each.isBusy || !isCurrent(each) || each.records?.some(({ address }) => address === ip));
    const changes = [
      ...[...present].filter(([ip, hostname]) => recorded.get(ip) !== hostname),
      ...[...recorded.keys()].filter((ip) => !present.has(ip) && !mayBeListed(ip)).map((ip) => [ip, null] as const),
    ];
    if (changes.length === 0) return;
    await records.setWithoutMajority(Object.fromEntries(changes.map(([ip, owner]) => [`${kinds.owned}/${ip}`, owner])));
  }

  const loop = repeater(
    async () => {
      if (currentNames().length === 0) return null;
      // A full disk must not keep a lost router in DNS.
      const [recorded] = await Promise.allSettled([recordOwners()]);
      for (const entry of currentNames()) {
        // The active site enters the name at any moment, and this one should then leave it.
        const isLeaving =
          stanceOf(entry.name) === 'withdrawn' && changeFor(entry, entry.records ?? []).wanted.length > 0;
        const isDue = nowMs() >= entry.dueAtMs || (entry.problem === null && (isLeaving || !isCurrent(entry)));
        if (isDue && !entry.isBusy) void attempt(entry);
      }
      if (recorded.status === 'rejected') throw recorded.reason;
      return null;
    },
    (problem) => log(`DNS: ${problem}`),
  );

  function nameStatus(entry: Name): NameStatus {
    const owned = ownedAddresses(routers, shared().owned);
    const addresses = entry.records?.map(({ address }) => address).sort();
    const listed = addresses?.filter((ip) => owned.has(ip)) ?? null;
    const rest = addresses?.filter((ip) => !owned.has(ip)) ?? [];
    const sites = sitesIn(entry.name);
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
      ...(staysOut(stanceOf(entry.name), listed ?? []) && { isStandby: true }),
      isCurrent: isCurrent(entry),
      problem: entry.problem,
    };
  }

  /** Null: a name lists the router, or may. */
  function cachedMs({ known: addresses }: RouterView): number | null {
    if (names.some(({ records: all }) => all?.some(({ address }) => addresses.includes(address)) ?? true)) return null;
    const ends = names.flatMap(({ cachedUntil, earlierUntil }) =>
      addresses.map((ip) => Math.max(cachedUntil.get(ip) ?? 0, earlierUntil)),
    );
    return Math.max(nowMs(), ...addresses.map((ip) => shared().cachedUntil.get(ip) ?? 0), ...ends) - nowMs();
  }

  return {
    see(given, lost, sites = noOtherSites) {
      const hasNews = sites.isDoubtful !== others.isDoubtful || sites.reported.join() !== others.reported.join();
      for (const entry of names) {
        if (hasNews && entry.problem === null) entry.dueAtMs = 0;
        if (!sites.isDoubtful) entry.sparedUntil = 0;
      }
      [routers, others] = [given, sites];
      standings = new Map(
        given.map(({ hostname, readiness }) => [
          hostname,
          standingAfter(standings.get(hostname) ?? noStanding, { readiness, isLost: lost.includes(hostname) }, nowMs()),
        ]),
      );
      loop.wake();
    },
    otherAddresses() {
      const owned = ownedAddresses(routers, shared().owned);
      const listed = currentNames().flatMap((each) => each.records?.map(({ address }) => address) ?? []);
      // A name that cannot be read must not keep a lost site in the other names.
      const isKnown = listed.length > 0 || names.every((each) => each.records !== null);
      return isKnown ? [...new Set(listed)].filter((ip) => !owned.has(ip)) : null;
    },
    status() {
      const damped = [...standings].filter(([, each]) => each.state === 'out' && each.readySinceMs !== null);
      const all = currentNames().map(nameStatus);
      const cached = routers.map((router) => [router.hostname, cachedMs(router)] as const);
      return {
        hostname: options.hostname,
        names: all,
        dampedMs: Object.fromEntries(damped.map(([hostname, each]) => [hostname, remainingHoldMs(each, nowMs())])),
        cachedMs: Object.fromEntries(cached.flatMap(([hostname, ms]) => (ms === null ? [] : [[hostname, ms]]))),
      };
    },
    stop() {
      isStopped = true;
      loop.stop();
    },
  };
}

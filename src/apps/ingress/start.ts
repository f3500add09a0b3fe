// Ingress as a part of the agent. Without a floating address or a DNS provider, it has no timer.

import { isDeepStrictEqual } from 'node:util';
import { repeater } from '../../base/repeater.ts';
import type { Route } from '../../http/route.ts';
import type { FloatingTable } from '../../lithos/floating/api.ts';
import type { TreeClient } from '../../lithos/tree/client.ts';
import type { Records } from '../certificates/catalog.ts';
import { drillOf } from '../model/drill.ts';
import type { HostSettings } from '../model/host-settings.ts';
import type { AppsState } from '../model/state.ts';
import { anyDomain } from '../router/names.ts';
import { readinessAt } from '../router/readiness.ts';
import type { DnsStatus, RouterView } from './api.ts';
import { type DnsFollower, dnsFollower } from './dns/follower.ts';
import { providerOpener } from './dns/open.ts';
import { isOnDuty } from './duty.ts';
import { interfaceAddresses, probeMs, type RouterReport } from './report.ts';
import { type RouterHost, routerViews } from './routers.ts';
import { ingressRoutes } from './routes.ts';
import { isUsed, kinds, readSettings } from './settings.ts';
import { type SurveyOptions, survey } from './survey.ts';

export interface IngressOptions extends Pick<SurveyOptions, 'peers' | 'http'> {
  readonly records: Records;
  readonly tree: () => Pick<TreeClient, 'floating' | 'putFloating'>;
  readonly settings: () => HostSettings | null;
  readonly state: () => AppsState | null;
  /** The names of the router's sites. */
  readonly sites: () => readonly string[];
  /** These take a machine id. */
  readonly isDrained: (id: string) => boolean;
  readonly isRemoved: (id: string) => boolean;
  readonly configDir: string;
  /** Reports a new schedule and new settings. Returns a function that unsubscribes. */
  readonly onChange: (listener: () => void) => () => void;
  readonly log: (line: string) => void;
}

/** What the host on duty has seen last. */
export interface IngressFacts {
  readonly routers: readonly RouterView[];
  readonly addresses: readonly string[];
  readonly dns: DnsStatus | null;
}

export interface Ingress {
  readonly routes: readonly Route[];
  facts(): IngressFacts | null;
  stop(): void;
}

const surveyMs = 3_000;
/** A tree that could not store the table forgets it at a restart. */
const repeatMs = 10_000;

export function startIngress(options: IngressOptions): Ingress {
  const { peers, records, state, settings, log } = options;
  const open = providerOpener(options.configDir);
  const asking = { ...options, ownReport };
  let shared = readSettings(records);
  let isDrill = drillOf(records) !== undefined;
  let follower: DnsFollower | null = null;
  let seen: Omit<IngressFacts, 'dns'> | null = null;
  let ledAtMs = performance.now();
  let sent: FloatingTable | null = null;

  function routers(): readonly RouterHost[] {
    return Object.entries(state()?.hosts ?? {}).flatMap(([hostname, { id = '', address, router: port }]) =>
      port === undefined || options.isRemoved(id)
        ? []
        : { hostname, id, address, port, isDrained: options.isDrained(id) },
    );
  }

  async function ownReport(): Promise<RouterReport> {
    const port = settings()?.router?.http;
    const isIdle = options.sites().length === 0;
    const [readiness, floating] = await Promise.all([
      port === undefined ? ('down' as const) : isIdle ? ('ready' as const) : readinessAt('127.0.0.1', port, probeMs),
      treeStatus().catch(() => null),
    ]);
    return { readiness, floating, addresses: interfaceAddresses(), dns: follower?.status() ?? null };
  }

  async function treeStatus(): Promise<RouterReport['floating']> {
    return options.tree().floating();
  }

  /** Null: the tree keeps what it has, because this agent lacks the knowledge. */
  function floatingTable(): FloatingTable | null {
    if (settings() === null || !records.isComplete(kinds.floating)) return null;
    const isWanted = !isDrill && settings()?.router !== undefined && !options.isRemoved(peers.self.id);
    if (!isWanted || shared.floating.length === 0)
      return { addresses: [], own: '0.0.0.0', peers: [], port: null, isDrained: false };
    const all = routers();
    const own = all.find(({ id }) => id === peers.self.id);
    if (own === undefined) return null;
    return {
      addresses: shared.floating,
      own: own.address,
      // A replacement may have got the address of a lost host.
      peers: [...new Set(all.map(({ address }) => address))].filter((address) => address !== own.address).sort(),
      port: options.sites().length === 0 ? null : own.port,
      isDrained: own.isDrained,
    };
  }

  const feeder = repeater(async () => {
    const table = floatingTable();
    sent = table;
    if (table === null) return null;
    const isEmpty = table.addresses.length === 0;
    // Other problems report a tree that is down or old.
    const isTaken = await (async () => options.tree().putFloating(table))().then(
      () => true,
      () => false,
    );
    return isEmpty && isTaken ? null : isTaken || isEmpty ? repeatMs : surveyMs;
  }, log);

  function hasDuty(): boolean {
    const { role } = peers.leadership();
    if (role !== 'none') ledAtMs = performance.now();
    const scheduled = Object.keys(state()?.hosts ?? {}).length;
    if (isDrill || scheduled === 0 || options.isRemoved(peers.self.id)) return false;
    const members = peers.members();
    return isOnDuty({ id: peers.self.id, role, leaderlessMs: performance.now() - ledAtMs, members, scheduled });
  }

  function rest(): void {
    follower?.stop();
    follower = null;
  }

  const watcher = repeater(async () => {
    const startMs = performance.now();
    if (!isUsed(shared) || !hasDuty()) {
      rest();
      seen = null;
      return isUsed(shared) ? 1_000 : null;
    }
    const observed = await survey(asking, routers());
    seen = { routers: routerViews(observed, shared), addresses: shared.floating.map(({ ip }) => ip) };
    if (shared.providers.length === 0) rest();
    else follower ??= dnsFollower({ ...options, hostname: peers.self.hostname, shared: () => shared, open, hasDuty });
    const heard = [peers.self, ...peers.members().filter(({ liveness }) => liveness !== 'dead')];
    const lost = observed.filter(({ id }) => !heard.some((each) => each.id === id)).map(({ hostname }) => hostname);
    follower?.see(seen.routers, lost);
    return Math.max(0, startMs + surveyMs - performance.now());
  }, log);

  function feed(): void {
    if (!isDeepStrictEqual(floatingTable(), sent)) feeder.wake();
  }

  const unsubscribers = [
    options.onChange(feed),
    records.onChange(() => {
      const wasUsed = isUsed(shared);
      [shared, isDrill] = [readSettings(records), drillOf(records) !== undefined];
      feed();
      if (wasUsed !== isUsed(shared)) watcher.wake();
    }),
  ];
  feed();
  watcher.wake();

  return {
    routes: ingressRoutes({
      ...{ ...asking, routers, open },
      shared: () => shared,
      domains: () => options.sites().filter((name) => name !== anyDomain),
      publicKey: () => settings()?.secrets_key ?? null,
    }),
    facts: () => seen && { ...seen, dns: follower?.status() ?? null },
    stop() {
      for (const unsubscribe of unsubscribers) unsubscribe();
      feeder.stop();
      watcher.stop();
      rest();
    },
  };
}

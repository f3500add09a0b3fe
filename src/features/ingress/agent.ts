// Ingress as a part of the agent. Without a floating address or a DNS provider, it has no timer.

import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { anyDomain } from '../../apps/model/domain-names.ts';
import type { HostSettings } from '../../apps/model/host-settings.ts';
import type { Records } from '../../apps/model/records.ts';
import type { AppsState } from '../../apps/model/state.ts';
import { type Readiness, readinessAt } from '../../apps/router/readiness.ts';
import { repeater } from '../../base/repeater.ts';
import type { DatacentersView } from '../../datacenters/api.ts';
import type { SiteDns } from '../../datacenters/report.ts';
import type { Route } from '../../http/route.ts';
import type { TreeClient } from '../../lithos/tree/client.ts';
import { isOnDuty } from './agent/duty.ts';
import { entryOf } from './agent/entry.ts';
import { tableFeeder } from './agent/floating-table.ts';
import { interfaceAddresses, probeMs } from './agent/report.ts';
import { ingressRoutes, type RouteOptions } from './agent/routes.ts';
import { probeAsker, type SurveyOptions, survey } from './agent/survey.ts';
import type { IngressFacts } from './api.ts';
import { type DnsFollower, dnsFollower, type FollowerOptions } from './dns/follower.ts';
import { dnsHookOf, providerOpener } from './dns/open.ts';
import { linksOf } from './dns/other-sites.ts';
import { siteWatch } from './dns/site-watch.ts';
import type { RouterReport } from './messages.ts';
import { floatingRecords } from './records.ts';
import { type RouterHost, routerViews } from './routers.ts';
import { isUsed, readSettings } from './settings.ts';

export interface IngressOptions
  extends Pick<SurveyOptions, 'peers' | 'http'>,
    Pick<FollowerOptions, 'stanceOf'>,
    Pick<RouteOptions, 'isUsedByCertificates'> {
  readonly records: Records;
  readonly tree: () => Pick<TreeClient, 'floating' | 'putFloating' | 'probeVrrp'>;
  readonly settings: () => HostSettings | null;
  readonly state: () => AppsState | null;
  /** The names of the router's sites. */
  readonly sites: () => readonly string[];
  /** These take a machine id. */
  readonly isDrained: (id: string) => boolean;
  readonly isRemoved: (id: string) => boolean;
  /** Whether the doors of a host answer whose agent is silent. */
  readonly isServing: (hostname: string) => boolean;
  readonly links: () => Promise<DatacentersView>;
  readonly configDir: string;
  /** Reports a new schedule and new settings. Returns a function that unsubscribes. */
  readonly onChange: (listener: () => void) => () => void;
  readonly log: (line: string) => void;
}

export interface Ingress {
  readonly routes: readonly Route[];
  facts(): IngressFacts | null;
  /** For linked sites. */
  dns(): SiteDns;
  stop(): void;
}

const surveyMs = 3_000;

export function startIngress(options: IngressOptions): Ingress {
  const { peers, records, state, settings, log } = options;
  const open = providerOpener(options.configDir);
  const ownProbe: SurveyOptions['ownProbe'] = async (probe) => options.tree().probeVrrp(probe);
  const asking = { ...options, ownReport, ownProbe, askRouter };
  let shared = readSettings(records);
  /** A removed address stays on the host until the tree has taken it off. */
  const floated = new Set(shared.floating.map(({ ip }) => ip));
  let follower: DnsFollower | null = null;
  let watchSites = newSiteWatch();
  let seen: Omit<IngressFacts, 'dns'> | null = null;
  let ledAtMs = performance.now();

  function routers(): readonly RouterHost[] {
    return Object.entries(state()?.hosts ?? {}).flatMap(([hostname, { id = '', address, router: port }]) =>
      port === undefined || options.isRemoved(id)
        ? []
        : { hostname, id, address, port, isDrained: options.isDrained(id) },
    );
  }

  /** Without sites, nginx does not run. */
  const isIdle = (): boolean => state() !== null && options.sites().length === 0;

  async function askRouter({ hostname, address, port }: RouterHost): Promise<Readiness> {
    return isIdle() ? (options.isServing(hostname) ? 'ready' : 'down') : readinessAt(address, port, probeMs);
  }

  async function ownReport(): Promise<RouterReport> {
    const port = settings()?.router?.http;
    const ofTree = (async () => options.tree().floating())().catch(() => null);
    const [readiness, floating] = await Promise.all([
      port === undefined ? ('down' as const) : isIdle() ? ('ready' as const) : readinessAt('127.0.0.1', port, probeMs),
      Promise.race([ofTree, sleep(probeMs, null, { ref: false })]),
    ]);
    const all = interfaceAddresses();
    return {
      ...{ readiness, dns: follower?.status() ?? null },
      floating: floating && { ...floating, obstacle: floating.obstacle ?? feeder.obstacle() },
      addresses: all.filter((ip) => !floated.has(ip)),
      holds: all.filter((ip) => floated.has(ip)),
      hasDnsHook: existsSync(dnsHookOf(options.configDir)),
    };
  }

  const feeder = tableFeeder({
    ...{ id: peers.self.id, routers, log },
    addresses() {
      const host = settings();
      if (host === null || !records.isComplete(floatingRecords.kind)) return null;
      return host.router === undefined || options.isRemoved(peers.self.id) ? [] : shared.floating;
    },
    hasSites: () => !isIdle(),
    async entry(own, isKnown) {
      const others = (): ReturnType<typeof survey> =>
        survey(
          asking,
          routers().filter(({ id }) => id !== own.id),
        );
      return entryOf({ own, isKnown, others, status: await options.tree().floating(), ask: probeAsker(asking) });
    },
    put: async (table) => options.tree().putFloating(table),
  });

  function hasDuty(): boolean {
    const { role } = peers.leadership();
    if (role !== 'none') ledAtMs = performance.now();
    const scheduled = Object.keys(state()?.hosts ?? {}).length;
    if (scheduled === 0 || options.isRemoved(peers.self.id)) return false;
    const members = peers.members();
    return isOnDuty({ id: peers.self.id, role, leaderlessMs: performance.now() - ledAtMs, members, scheduled });
  }

  function newSiteWatch(): ReturnType<typeof siteWatch> {
    return siteWatch({
      ...{ records, log, shared: () => shared },
      links: async () => linksOf(await options.links()),
      ask: (ip) => readinessAt(ip, routers()[0]?.port ?? 80, probeMs),
    });
  }

  function rest(): void {
    if (follower !== null) watchSites = newSiteWatch();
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
    const [observed, others] = await Promise.all([
      survey(asking, routers()),
      follower ? watchSites(follower.otherAddresses()) : undefined,
    ]);
    seen = { routers: routerViews(observed, shared), addresses: shared.floating.map(({ ip }) => ip) };
    if (shared.providers.length === 0) rest();
    else follower ??= dnsFollower({ ...options, hostname: peers.self.hostname, shared: () => shared, open, hasDuty });
    const heard = [peers.self, ...peers.members().filter(({ liveness }) => liveness !== 'dead')];
    const lost = observed.filter(({ id }) => !heard.some((each) => each.id === id)).map(({ hostname }) => hostname);
    follower?.see(seen.routers, lost, others);
    return Math.max(0, startMs + surveyMs - performance.now());
  }, log);

  const unsubscribers = [
    options.onChange(feeder.follow),
    records.onChange(() => {
      const wasUsed = isUsed(shared);
      shared = readSettings(records);
      for (const { ip } of shared.floating) floated.add(ip);
      feeder.follow();
      if (wasUsed !== isUsed(shared)) watcher.wake();
    }),
  ];
  feeder.follow();
  watcher.wake();

  return {
    routes: ingressRoutes({
      ...{ ...asking, routers, open },
      isUsedByCertificates: options.isUsedByCertificates,
      shared: () => shared,
      domains: () => options.sites().filter((name) => name !== anyDomain),
      publicKey: () => settings()?.secrets_key ?? null,
    }),
    facts: () => seen && { ...seen, dns: follower?.status() ?? null },
    dns: () => ({
      addresses: [...shared.owned.keys()].sort(),
      names: shared.providers.flatMap(({ names }) => names).sort(),
    }),
    stop() {
      for (const unsubscribe of unsubscribers) unsubscribe();
      feeder.stop();
      watcher.stop();
      rest();
    },
  };
}

import type { Env } from '../base/env.ts';
import type { LinkConfig } from './config.ts';
import type { Hello, Message, Pulse } from './messages.ts';
import type { ByName, Output, Report, SiteFigures } from './report.ts';

/**
 * The state of the node that keeps the links of its site: the leader, or the living node with the lowest id while there
 * is none. step.ts changes it in place. All times are on this node's monotonic clock.
 */
export interface Links {
  readonly config: LinkConfig;
  readonly self: Self;
  readonly startedMs: number;
  /** The time of day at `startedMs`. */
  readonly startedWallMs: number;
  readonly targets: Map<string, Target>;
  readonly connections: Map<string, Connection>;
  readonly sites: Map<string, Site>;
  facts: OwnFacts;
  /** Null until a round has succeeded. No report is sent before, because it would end all requests. */
  output: { readonly value: Output; readonly atMs: number } | null;
  attempts: number;
  reports: number;
  /** When another site last used our name. */
  nameTakenMs: number | null;
}

export interface Self {
  readonly site: string;
  readonly node: string;
  readonly session: string;
  readonly version: string;
}

export interface OwnFacts {
  readonly leads: boolean;
  /** Ids of the other nodes of this site. */
  readonly members: ReadonlySet<string>;
  readonly figures: SiteFigures;
  /** The sites that the schedule names. A new leader knows them before it hears from them. */
  readonly expected: readonly string[];
  readonly forgotten: readonly string[];
}

/** An address to dial. */
export interface Target {
  /** Null: it has never answered. */
  site: string | null;
  connection: string | null;
  failures: number;
  dueMs: number;
  problem: string | null;
}

export interface Connection {
  /** Null: the other side has dialled. */
  readonly target: string | null;
  readonly attempt: number;
  readonly openedMs: number;
  isConnected: boolean;
  hello: Hello | null;
  /** Null before the first message after the hello. */
  pulse: Pulse | null;
  report: { readonly number: number; readonly value: Report } | null;
  receivedMs: number;
  sentMs: number;
  /** Number of the last report sent. */
  sentReport: number;
}

export interface Site {
  version: string | null;
  /** When a message last proved that both sides hear each other; initially the start of these links. */
  heardMs: number;
  hasSpoken: boolean;
  /** When it last heard us, as far as we know. */
  heardUsMs: number | null;
  leaderlessMs: number | null;
  incompatibleMs: number | null;
  rttMs: number | null;
  /** Its clock minus ours. */
  skewMs: number | null;
  /** It prefers another leader of our site. */
  isOutvoted: boolean;
  witness: { readonly heard: ByName<number>; readonly atMs: number } | null;
  report: { readonly session: string; readonly number: number; readonly value: Report; readonly atMs: number } | null;
  readonly outgoing: Outgoing;
  isSilent: boolean;
  /** Times of the last hour at which it fell silent. */
  silences: readonly number[];
  allSilences: number;
  /** What the scheduler was last told to look at. */
  news: string;
}

/** Our reports to one site. */
export interface Outgoing {
  /** The newest one that the limits have let pass. */
  released: Composed | null;
  releasedMs: number;
  waiting: (Composed & { readonly sinceMs: number }) | null;
  budget: { readonly bytes: number; readonly atMs: number };
  problem: string | null;
}

export interface Composed {
  readonly number: number;
  readonly value: Report;
  readonly text: string;
  /** Text of its requests and grants. */
  readonly deals: string;
}

export type LinkEvent =
  | { readonly kind: 'tick' }
  | { readonly kind: 'facts'; readonly facts: OwnFacts }
  | { readonly kind: 'output'; readonly output: Output }
  | { readonly kind: 'targets'; readonly targets: readonly string[] }
  /** The TLS handshake is complete. A new id means that the other side has dialled. */
  | { readonly kind: 'connected'; readonly connection: string }
  | { readonly kind: 'message'; readonly connection: string; readonly message: Message }
  /** `isRefused`: because of the key. */
  | { readonly kind: 'closed'; readonly connection: string; readonly reason: string; readonly isRefused: boolean };

export type LinkEffect =
  | { readonly kind: 'dial'; readonly connection: string; readonly target: string }
  | { readonly kind: 'send'; readonly connection: string; readonly message: Message }
  /** No event follows for this connection. */
  | { readonly kind: 'close'; readonly connection: string }
  /** The state, a request or a grant of another site has changed. */
  | { readonly kind: 'changed' };

export type SiteState = 'reachable' | 'leaderless' | 'silent' | 'incompatible';

export function startLinks(config: LinkConfig, self: Self, facts: OwnFacts, { nowMs, wallMs }: Env): Links {
  return {
    config,
    self,
    startedMs: nowMs,
    startedWallMs: wallMs,
    targets: new Map(),
    connections: new Map(),
    sites: new Map(),
    facts,
    output: null,
    attempts: 0,
    reports: 0,
    nameTakenMs: null,
  };
}

export function siteOf({ sites, startedMs, config }: Links, name: string): Site {
  const site: Site = sites.get(name) ?? {
    version: null,
    heardMs: startedMs,
    hasSpoken: false,
    heardUsMs: null,
    leaderlessMs: null,
    incompatibleMs: null,
    rttMs: null,
    skewMs: null,
    isOutvoted: false,
    witness: null,
    report: null,
    outgoing: {
      released: null,
      releasedMs: Number.NEGATIVE_INFINITY,
      waiting: null,
      budget: { bytes: config.reportBytes.saved, atMs: startedMs },
      problem: null,
    },
    isSilent: true,
    silences: [],
    allSilences: 0,
    news: '',
  };
  sites.set(name, site);
  return site;
}

export function stateOf(site: Site, config: LinkConfig, nowMs: number): SiteState {
  if (site.hasSpoken && nowMs - site.heardMs < config.silentMs)
    return nowMs - (site.leaderlessMs ?? nowMs) >= config.leaderlessMs ? 'leaderless' : 'reachable';
  return site.incompatibleMs !== null && nowMs - site.incompatibleMs < config.incompatibleMs
    ? 'incompatible'
    : 'silent';
}

/** The requests whose lease has not ended. */
export function requestsOf({ report, heardMs }: Site, nowMs: number): Report['requests'] {
  const all = Object.entries(report?.value.requests ?? {});
  return Object.fromEntries(all.filter(([, { lease_ms }]) => nowMs - heardMs < lease_ms));
}

export function connectionsTo({ connections }: Links, site: string): readonly (readonly [string, Connection])[] {
  return [...connections].filter(([, { hello }]) => hello?.site === site);
}

import type { Answer } from '../../http/endpoint.ts';
import { askPeer } from '../../http/peers/ask-peer.ts';
import type { Dataset } from '../query/dataset.ts';
import { evaluate } from '../query/evaluate.ts';
import { checkRules, type Rule } from '../query/rule.ts';
import type { Cantal } from '../shell.ts';
import type { Source, Values } from './api.ts';
import { remoteContract } from './contract.ts';
import { filtersOf, type WantedFilter } from './filter.ts';
import type { Mirror } from './mirror.ts';
import { type PeerPost, pull } from './pull.ts';
import type { PeerLink } from './state.ts';
import type { Streams } from './streams.ts';

/** What queries over the cluster need to know about it. The agent implements this. */
export interface ClusterView {
  readonly self: { readonly id: string };
  /** Only the other nodes. */
  members(): readonly ClusterMember[];
}

export interface ClusterMember {
  /** 32 hex digits. */
  readonly id: string;
  /** "ip:port" of the node's agent. */
  readonly addr: string;
  readonly hostname: string;
  readonly name: string;
  /** Milliseconds since the epoch. */
  readonly knownSince: number;
  readonly lastReportDirect: number | null;
  readonly liveness: 'alive' | 'suspect' | 'dead';
  /** Whether it holds connections to the other nodes for queries. */
  readonly hasRemote?: boolean;
}

export interface ByHost {
  /** Host id → rule id → dataset, including this host. */
  readonly byHost: Readonly<Record<string, Values>>;
  /** Ids of hosts that are not dead, but did not answer in time. */
  readonly missing: readonly string[];
  /** Last known data of hosts that do not answer; null for the time since then. */
  readonly kept: Readonly<Record<string, Values>>;
  /** For each host in `byHost` and `kept`. */
  readonly sources: Readonly<Record<string, Source>>;
}

export interface ByHostOptions {
  readonly cantal: Pick<Cantal, 'query' | 'scanAgeMs'>;
  readonly cluster: ClusterView;
  readonly http: PeerPost;
  /** Null: every query is sent to every host. */
  readonly streams: Streams | null;
  /** This node's scan interval. */
  readonly intervalMs: number;
}

/** The rules are invalid or request too much. */
export class RefusedQuery extends Error {
  readonly path: string;

  constructor(path: string, reason: string) {
    super(`${path}: ${reason}`);
    this.name = 'RefusedQuery';
    this.path = path;
  }
}

/** If the newest message of a stream is older than this many scan intervals, the host is asked directly. */
const freshPeriods = 3;
const minFreshMs = 2_000;

/** Rejects with a RefusedQuery if the rules cannot be answered at all. Hosts that fail are only listed as missing. */
export async function queryByHost(
  { cantal, cluster, http, streams, intervalMs }: ByHostOptions,
  rules: Readonly<Record<string, unknown>>,
  deadlineMs: number,
): Promise<ByHost> {
  const own = cantal.query(rules);
  if (own.kind === 'refused') throw new RefusedQuery(own.path, own.reason);
  const checked = checkRules(rules);
  if (checked.kind === 'bad') throw new RefusedQuery(checked.path, checked.reason);
  const filters = streams === null ? null : filtersOf(rules, checked.value, intervalMs);
  if (filters !== null && filters.size > 0) streams?.ask(distinct(filters));

  const byHost = new Map<string, Values>([[cluster.self.id, own.values]]);
  const sources = new Map<string, Source>([[cluster.self.id, { from: 'own', age_ms: ageOfOwn(cantal) }]]);
  const members = cluster.members();
  const asked: ClusterMember[] = [];
  for (const member of members) {
    if (member.liveness === 'dead') continue;
    const answer = filters === null || streams === null ? null : fromStream(streams, member.id, checked.value, filters);
    if (answer === null) asked.push(member);
    else {
      byHost.set(member.id, answer.values);
      sources.set(member.id, answer.source);
    }
  }
  const answers = await pull(asked, {
    deadlineMs,
    ask: (request) => askPeer(http, remoteContract, 'POST /v1/peer/query', { ...request, body: { rules } }),
  });
  for (const [id, answer] of answers) {
    if (!hasEachRule(answer.values, checked.value)) continue;
    byHost.set(id, answer.values);
    sources.set(id, { from: 'asked', age_ms: ageIn(answer) });
  }
  const kept = new Map<string, Values>();
  for (const { id } of filters === null ? [] : members) {
    if (byHost.has(id)) continue;
    const answer = streams === null || filters === null ? null : fromMirror(streams, id, checked.value, filters);
    if (answer === null) continue;
    kept.set(id, answer.values);
    sources.set(id, answer.source);
  }
  return {
    byHost: Object.fromEntries(byHost),
    missing: asked.map(({ id }) => id).filter((id) => !byHost.has(id)),
    kept: Object.fromEntries(kept),
    sources: Object.fromEntries(sources),
  };
}

function distinct(filters: ReadonlyMap<string, WantedFilter>): readonly WantedFilter[] {
  const byId = new Map<string, WantedFilter>();
  for (const filter of filters.values()) {
    const known = byId.get(filter.id);
    if (known === undefined || known.samples < filter.samples) byId.set(filter.id, filter);
  }
  return [...byId.values()];
}

interface Answered {
  readonly values: Values;
  readonly source: Source;
}

type Filters = ReadonlyMap<string, WantedFilter>;
type Rules = ReadonlyMap<string, Rule>;

/** Returns null if there is no stream, or if its data is too old or does not reach back far enough for all rules. */
function fromStream(streams: Streams, id: string, rules: Rules, filters: Filters): Answered | null {
  const peer = streams.state().peers.get(id);
  if (peer === undefined || peer.link.kind !== 'open' || peer.beacon === null || peer.beaconMs === null) return null;
  const { beacon, beaconMs } = peer;
  if (streams.nowMs() - beaconMs > Math.max(minFreshMs, freshPeriods * beacon.interval)) return null;
  const mirrorOf = (filter: string, rule: Rule): Mirror | null => {
    const mirror = streams.live(peer, filter);
    if (mirror === null || !mirror.covers(rule)) return null;
    // The beacon arrives before the data of its scan, so the data may be one scan behind.
    const newest = mirror.newest();
    const late = newest !== null && beacon.scan_time - newest > freshPeriods * beacon.interval;
    return late ? null : mirror;
  };
  const values = valuesOf(rules, filters, mirrorOf, (mirror) => mirror.source(beacon.scan_time, null));
  return values === null ? null : { values, source: { from: 'stream', age_ms: ageOf(peer, streams) } };
}

/** Filled up with nulls until now, on the peer's clock as far as it is known. */
function fromMirror(streams: Streams, id: string, rules: Rules, filters: Filters): Answered | null {
  const peer = streams.state().peers.get(id);
  if (peer?.beacon === undefined || peer.beacon === null || peer.beaconMs === null) return null;
  const { beacon } = peer;
  const nowMs = beacon.current_time + (streams.nowMs() - peer.beaconMs);
  const until = { nowMs, intervalMs: Math.max(1, beacon.interval) };
  const values = valuesOf(
    rules,
    filters,
    (filter) => streams.kept(id, filter),
    (mirror) => mirror.source(beacon.scan_time, until),
  );
  return values === null ? null : { values, source: { from: 'mirror', age_ms: ageOf(peer, streams) } };
}

function valuesOf(
  rules: Rules,
  filters: Filters,
  mirrorOf: (filter: string, rule: Rule) => Mirror | null,
  sourceOf: (mirror: Mirror) => ReturnType<Mirror['source']>,
): Values | null {
  const values: [string, Dataset][] = [];
  for (const [id, rule] of rules) {
    const filter = filters.get(id);
    const mirror = filter === undefined ? null : mirrorOf(filter.id, rule);
    if (mirror === null) return null;
    const evaluated = evaluate(new Map([[id, rule]]), sourceOf(mirror));
    const dataset = evaluated.kind === 'values' ? evaluated.values[id] : undefined;
    if (dataset === undefined) return null;
    values.push([id, dataset]);
  }
  return Object.fromEntries(values);
}

/** The age of the peer's newest scan: its age when reported, plus the time since then. */
function ageOf({ beacon, beaconMs }: PeerLink, streams: Pick<Streams, 'nowMs'>): number | null {
  if (beacon === null || beaconMs === null) return null;
  return Math.max(0, Math.round(streams.nowMs() - beaconMs + beacon.current_time - beacon.scan_time));
}

export function ageOfOwn(cantal: Pick<Cantal, 'scanAgeMs'>): number | null {
  const ageMs = cantal.scanAgeMs();
  return Number.isFinite(ageMs) ? Math.round(ageMs) : null;
}

/** Whether a peer has answered exactly these rules. */
export function hasEachRule(answers: object, rules: Rules): boolean {
  const ids = Object.keys(answers);
  return ids.length === rules.size && ids.every((id) => rules.has(id));
}

/** Returns null if the reply lacks the times. */
export function ageIn({
  scan_time: scan,
  current_time: current,
}: Omit<Answer<'POST /v1/peer/query'>, 'values'>): number | null {
  return scan === undefined || current === undefined ? null : Math.max(0, Math.round(current - scan));
}

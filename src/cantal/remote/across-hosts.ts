import { askPeer } from '../../http/peers/ask-peer.ts';
import type { Cantal } from '../shell.ts';
import type { ClusterAnswer } from './api.ts';
import { ageIn, ageOfOwn, type ClusterMember, type ClusterView, hasEachRule, RefusedQuery } from './by-host.ts';
import { answerPart, type ClusterQuery, continued, windowOf } from './cluster-query.ts';
import { remoteContract } from './contract.ts';
import { type Folded, foldParts, type Part } from './fold.ts';
import type { PeerParts } from './messages.ts';
import { type PeerPost, pull } from './pull.ts';
import { type HostFacts, selects } from './select.ts';
import type { Streams } from './streams.ts';

export interface AcrossHostsOptions {
  readonly cantal: Pick<Cantal, 'moment' | 'scanAgeMs'>;
  readonly cluster: ClusterView;
  readonly http: PeerPost;
  /** Used for the labels of hosts, which beacons contain. */
  readonly streams: Streams | null;
  readonly self: HostFacts;
}

/** Labels change only with a restart, so a host with other labels is queried again after this time. */
const labelsKeptMs = 60_000;
/** For queries of open pages. The closed buckets of each query are kept while it is repeated. */
const maxKeptQueries = 16;
const partsKeptMs = 180_000;

type Labels = HostFacts['labels'];
/** Rule → the first requested bucket. */
type Since = Readonly<Record<string, number>>;
type PeerReply =
  | {
      readonly kind: 'parts';
      readonly parts: ReadonlyMap<string, Part>;
      readonly ageMs: number | null;
      readonly labels: Labels;
      /** Changes when the host's clock was set; null: the host does not report it. */
      readonly clock: string | null;
    }
  | { readonly kind: 'left-out'; readonly labels: Labels }
  | { readonly kind: 'refused'; readonly reason: string; readonly labels: Labels };

interface KeptHost {
  readonly clock: string | null;
  /** By rule. */
  readonly parts: ReadonlyMap<string, Part>;
}

interface KeptQuery {
  usedMs: number;
  readonly hosts: Map<string, KeptHost>;
}

/**
 * Sends the query to the hosts, which compute their parts, and combines these. A repeated query requests only the
 * buckets that may have changed. Hosts that the query cannot select, judged by their known labels, are not asked.
 */
export function acrossHosts({ cantal, cluster, http, streams, self }: AcrossHostsOptions) {
  const labels = new Map<string, { readonly labels: Labels; readonly atMs: number }>();
  const kept = new Map<string, KeptQuery>();

  const labelsOf = (id: string): Labels | null => {
    const known = labels.get(id);
    if (known !== undefined && performance.now() - known.atMs < labelsKeptMs) return known.labels;
    const peer = streams?.state().peers.get(id);
    return peer?.link.kind === 'open' ? (peer.beacon?.labels ?? null) : null;
  };
  const mayBeMeant = (query: ClusterQuery, { id, hostname, name }: ClusterMember): boolean => {
    const known = labelsOf(id);
    return known === null || selects(query.selector, { id, hostname, name, labels: known });
  };
  const keptOf = (query: ClusterQuery): KeptQuery => {
    const now = performance.now();
    for (const [key, { usedMs }] of kept) if (now - usedMs > partsKeptMs) kept.delete(key);
    const key = JSON.stringify([query.raw.rules, query.raw.fold]);
    const found = kept.get(key) ?? { usedMs: now, hosts: new Map() };
    found.usedMs = now;
    // Moves the entry to the end, so that the first one is the least recently used.
    kept.delete(key);
    kept.set(key, found);
    const [oldest] = kept.keys();
    if (kept.size > maxKeptQueries && oldest !== undefined) kept.delete(oldest);
    return found;
  };

  return async (query: ClusterQuery, deadlineMs: number): Promise<ClusterAnswer> => {
    const moment = cantal.moment();
    const own = answerPart(query, self, moment);
    if (own.kind === 'refused') throw new RefusedQuery(own.path, own.reason);
    const alive = cluster.members().filter(({ liveness }) => liveness !== 'dead');
    const asked = alive.filter((member) => mayBeMeant(query, member));
    const known = keptOf(query);

    const replies = new Map<string, PeerReply>();
    const endMs = performance.now() + deadlineMs;
    /**
     * Returns the hosts whose clocks were set since the last query, because their known buckets are no longer valid.
     */
    const askAll = async (members: readonly ClusterMember[]): Promise<readonly ClusterMember[]> => {
      // Hosts with the same known buckets get the same request.
      const bodies = new Map<string, { readonly since: Since; readonly hosts: ClusterMember[] }>();
      for (const member of members) {
        const since = sinceOf(query, known.hosts.get(member.id)?.parts);
        const key = JSON.stringify(since);
        const same = bodies.get(key) ?? { since, hosts: [] };
        same.hosts.push(member);
        bodies.set(key, same);
      }
      const again: ClusterMember[] = [];
      const rounds = [...bodies.values()].map(async ({ since, hosts }) => {
        const body = { ...query.raw, since };
        const answers = await pull(hosts, {
          deadlineMs: Math.max(1, endMs - performance.now()),
          ask: async (request) =>
            replyOf(await askPeer(http, remoteContract, 'POST /v1/peer/fold', { ...request, body }), query),
        });
        for (const member of hosts) {
          const reply = answers.get(member.id);
          if (reply === undefined) continue;
          labels.set(member.id, { labels: reply.labels, atMs: performance.now() });
          const before = known.hosts.get(member.id);
          if (reply.kind !== 'parts') replies.set(member.id, reply);
          else if (before !== undefined && (before.clock !== reply.clock || isBehind(reply.parts, since))) {
            known.hosts.delete(member.id);
            again.push(member);
          } else {
            const parts = joined(query, before?.parts, reply.parts, since);
            known.hosts.set(member.id, { clock: reply.clock, parts });
            replies.set(member.id, { ...reply, parts });
          }
        }
      });
      await Promise.all(rounds);
      return again;
    };
    const again = await askAll(asked);
    if (again.length > 0) await askAll(again);
    for (const id of known.hosts.keys()) if (!alive.some((member) => member.id === id)) known.hosts.delete(id);

    const all = new Map<string, ReadonlyMap<string, Part>>();
    const sources: [string, ClusterAnswer['sources'][string]][] = [];
    if (own.kind === 'parts') {
      all.set(self.id, own.parts);
      sources.push([self.id, { from: 'own', age_ms: ageOfOwn(cantal) }]);
    }
    const refused: [string, string][] = [];
    for (const [id, reply] of replies) {
      if (reply.kind === 'parts') {
        all.set(id, reply.parts);
        sources.push([id, { from: 'asked', age_ms: reply.ageMs }]);
      } else if (reply.kind === 'refused') refused.push([id, reply.reason]);
    }
    const folded = [...query.rules.keys()].map((rule): [string, Folded] => [
      rule,
      foldParts(
        [...all.values()].flatMap((parts) => parts.get(rule) ?? []),
        query.fold,
        Date.now(),
      ),
    ]);
    const out = [...replies.values()].filter(({ kind }) => kind === 'left-out').length;
    return {
      values: Object.fromEntries(folded.map(([rule, { dataset }]) => [rule, dataset])),
      hosts_per_bucket: Object.fromEntries(folded.map(([rule, { hosts }]) => [rule, hosts])),
      sources: Object.fromEntries(sources),
      missing: asked.map(({ id }) => id).filter((id) => !replies.has(id)),
      refused: Object.fromEntries(refused),
      left_out: out + alive.length - asked.length + (own.kind === 'left-out' ? 1 : 0),
    };
  };
}

/** Combines the known buckets of a host with the new ones. */
function joined(
  query: ClusterQuery,
  known: ReadonlyMap<string, Part> | undefined,
  told: ReadonlyMap<string, Part>,
  since: Since,
): ReadonlyMap<string, Part> {
  return new Map(
    [...told].map(([rule, part]): [string, Part] => {
      const before = known?.get(rule);
      const checked = query.rules.get(rule);
      const window = checked === undefined ? null : windowOf(checked, query.fold);
      const from = since[rule];
      return before === undefined || window === null || from === undefined
        ? [rule, part]
        : [rule, continued(before, part, from, window)];
    }),
  );
}

function isBehind(parts: ReadonlyMap<string, Part>, since: Since): boolean {
  return [...parts].some(([rule, part]) => part.kind === 'series' && part.newest < (since[rule] ?? 0));
}

/** The newest bucket may have been incomplete, so it is requested again. */
function sinceOf(query: ClusterQuery, known: ReadonlyMap<string, Part> | undefined): Since {
  const since: [string, number][] = [];
  for (const [id, rule] of query.rules) {
    const part = known?.get(id);
    if (part?.kind === 'series' && part.groups.length > 0 && windowOf(rule, query.fold) !== null) {
      since.push([id, part.newest]);
    }
  }
  return Object.fromEntries(since);
}

function replyOf(reply: PeerParts, query: ClusterQuery): PeerReply | null {
  const { labels } = reply;
  if ('selected' in reply) return { kind: 'left-out', labels };
  if ('refused' in reply) return { kind: 'refused', reason: reply.refused, labels };
  if (!hasEachRule(reply.parts, query.rules)) return null;
  const parts = new Map(Object.entries(reply.parts));
  return { kind: 'parts', parts, ageMs: ageIn(reply), labels, clock: reply.clock ?? null };
}

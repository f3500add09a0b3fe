import { knownSize, neededVotes, peersAreFresh, visibleSize } from './election/quorum.ts';
import type { Role } from './election/state.ts';
import { addressesOf } from './gossip/addresses.ts';
import type { GossipConfig } from './gossip/config.ts';
import { mayRest } from './gossip/rest.ts';
import type { GossipState, Peer } from './gossip/state.ts';
import { type Leadership, leadershipOf } from './leadership.ts';
import type { Liveness, NodeRecord, ScheduleStamp, Trouble } from './member.ts';
import { isLoneLeader, type NodeState } from './node.ts';

/** The state of a node for the API. Times are durations in milliseconds unless stated otherwise. */

/** Another node as verwalter and cantal see it; see Member in src/verwalter/ports.ts. */
export interface Member {
  /** 32 hex digits. */
  readonly id: string;
  /** "ip:port" of its agent, for HTTP and UDP. */
  readonly addr: string;
  readonly hostname: string;
  readonly name: string;
  readonly version: string;
  /** Milliseconds since the epoch. */
  readonly knownSince: number;
  /** Time of its last direct packet in milliseconds since the epoch; null: never. */
  readonly lastReportDirect: number | null;
  readonly liveness: Liveness;
  readonly schedule: ScheduleStamp | null;
  readonly errors: number;
  /** It holds connections to the other nodes, for queries about the whole cluster. */
  readonly hasRemote: boolean;
  /** As in NodeRecord. */
  readonly sync?: string | undefined;
  readonly trouble?: Trouble;
}

/** `epochMs` converts times of the monotonic clock to milliseconds since the epoch. */
export function memberOf(peer: Peer, epochMs: number): Member {
  const { id, hostname, name, version, liveness, schedule, errors, trouble } = peer.record;
  const { addr, knownSinceMs, lastReportDirectMs } = peer;
  return {
    id,
    addr,
    hostname,
    name,
    version,
    knownSince: Math.round(knownSinceMs + epochMs),
    lastReportDirect: lastReportDirectMs === null ? null : Math.round(lastReportDirectMs + epochMs),
    liveness,
    schedule,
    errors,
    hasRemote: peer.record.hasRemote === true,
    sync: peer.record.sync,
    ...(trouble && { trouble }),
  };
}

/** How long the node has been silent, as shown by the API of cantal. */
export type Freshness = 'fresh' | 'prefail' | 'stale' | 'failing';

export interface PeerView extends Member {
  /** The first one is the address to which packets are sent. */
  readonly addresses: readonly string[];
  readonly incarnation: number;
  readonly freshness: Freshness;
  /** Time since the last sign of life, received directly or through others. */
  readonly silentMs: number;
  /** `at` is in milliseconds since the epoch, also in the fields below. */
  readonly lastProbe: { readonly at: number; readonly addr: string } | null;
  readonly lastProbeAgoMs: number | null;
  readonly probesSent: number;
  readonly pingsReceived: number;
  readonly pongsReceived: number;
  readonly roundtrip: { readonly at: number; readonly addr: string; readonly ms: number } | null;
  readonly roundtripMs: number | null;
  /** The newest round-trip time that another node measured. */
  readonly hearsayRoundtrip: { readonly at: number; readonly ms: number } | null;
  /** Its own measurements, and when it reported them. */
  readonly report: { readonly at: number; readonly peers: number; readonly scanMs: number | null } | null;
  /** Its clock minus ours. */
  readonly skewMs: number | null;
  readonly suspectedBy: readonly string[];
}

export function peerView(peer: Peer, gossip: GossipState, nowMs: number, epochMs: number): PeerView {
  const silentMs = Math.max(0, Math.round(nowMs - peer.lastSignMs));
  // In a cluster that may rest, a long silence of a living peer is normal.
  const isUnsuspected = mayRest(gossip) && peer.record.liveness === 'alive';
  const { lastProbe, roundtrip, hearsayRoundtrip, report } = peer;
  const at = (ms: number): number => Math.round(ms + epochMs);
  return {
    ...memberOf(peer, epochMs),
    addresses: addressesOf(peer),
    incarnation: peer.record.incarnation,
    freshness: isUnsuspected ? 'fresh' : freshness(gossip.config, silentMs),
    silentMs,
    lastProbe: lastProbe === null ? null : { at: at(lastProbe.atMs), addr: lastProbe.addr },
    lastProbeAgoMs: lastProbe === null ? null : Math.round(nowMs - lastProbe.atMs),
    probesSent: peer.probesSent,
    pingsReceived: peer.pingsReceived,
    pongsReceived: peer.pongsReceived,
    roundtrip: roundtrip === null ? null : { at: at(roundtrip.atMs), addr: roundtrip.addr, ms: roundtrip.tookMs },
    roundtripMs: roundtrip?.tookMs ?? null,
    hearsayRoundtrip: hearsayRoundtrip === null ? null : { at: at(hearsayRoundtrip.atMs), ms: hearsayRoundtrip.tookMs },
    report: report === null ? null : { at: at(report.atMs), peers: report.peers, scanMs: report.scanMs },
    // Rounding can produce -0, which JSON does not have.
    skewMs: peer.skewMs === null ? null : peer.skewMs + 0,
    suspectedBy: peer.suspicion?.accusers ?? [],
  };
}

export function freshness(config: GossipConfig, silentMs: number): Freshness {
  if (silentMs < config.preFailMs) return 'fresh';
  if (silentMs < config.staleMs) return 'prefail';
  return silentMs < config.failMs ? 'stale' : 'failing';
}

export interface GossipView {
  readonly self: NodeRecord;
  readonly counts: Readonly<Record<Liveness, number>>;
  /** Local health of Lifeguard: 0 is healthy. A higher value delays suspicions against others. */
  readonly health: number;
  readonly probesInFlight: number;
  readonly relaying: number;
  /** Number of nodes with news that is still being sent. */
  readonly rumours: number;
  readonly joins: readonly {
    readonly addr: string;
    readonly seed: boolean;
    readonly attempts: number;
    readonly nextInMs: number;
  }[];
}

export function gossipView({ gossip }: NodeState, nowMs: number): GossipView {
  const counts = { alive: 0, suspect: 0, dead: 0 };
  for (const peer of gossip.peers.values()) counts[peer.record.liveness] += 1;
  return {
    self: gossip.self,
    counts,
    health: gossip.health,
    probesInFlight: gossip.probes.size,
    relaying: gossip.relays.size,
    rumours: gossip.rumours.size,
    joins: [...gossip.joins.values()].map(({ addr, seed, attempts, nextMs }) => ({
      addr,
      seed,
      attempts,
      nextInMs: Math.round(nextMs - nowMs),
    })),
  };
}

export interface ElectionView {
  readonly leadership: Leadership;
  /** Id of the leader, as far as this node knows; null: none. */
  readonly leaderId: string | null;
  readonly epoch: number;
  readonly state: Role['kind'];
  /** Time until the current state ends by itself, or until the leader's next heartbeat. */
  readonly endsInMs: number;
  /** The candidate for whom this node has voted; during an own election, itself. */
  readonly votedFor: string | null;
  readonly votes: readonly string[];
  readonly needed: number;
  readonly known: number;
  readonly visible: number;
  readonly peersAreFresh: boolean;
  readonly allowMinority: boolean;
  readonly minCluster: number;
  readonly expectedPeers: number | null;
  /** The node only votes and follows. */
  readonly neverLead: boolean;
  /** False: the node has no working scheduler and does not stand for election. */
  readonly willing: boolean;
  /** True: this node was removed from the cluster. It neither votes nor leads. */
  readonly forgotten: boolean;
  readonly counts: NodeState['election']['counts'];
  /** The fields below have the names of the original verwalter. Times are in milliseconds since the epoch. */
  readonly is_leader: boolean;
  readonly is_stable: boolean;
  readonly leader: string | null;
  readonly promoting: string | null;
  readonly num_votes_for_me: number | null;
  readonly needed_votes: number;
  readonly deadline: number;
  readonly debug_force_leader: boolean;
}

export function electionView({ election, gossip }: NodeState, nowMs: number, wallMs: number): ElectionView {
  const { role, id, config } = election;
  const voted = votedFor(role, id);
  const leadership = leadershipOf(election);
  const leaderId = leadership.role === 'leader' ? id : leadership.role === 'follower' ? leadership.leaderId : null;
  // A lone leader sleeps through its timers.
  const isAlone = isLoneLeader({ election, gossip });
  const ends = Math.max(
    isAlone ? nowMs : Number.NEGATIVE_INFINITY,
    role.kind === 'leader' ? role.nextPingMs : role.deadlineMs,
  );
  return {
    leadership,
    leaderId,
    epoch: election.epoch,
    state: role.kind,
    endsInMs: Math.round(ends - nowMs),
    votedFor: votedFor(role, id),
    votes: votesOf(role),
    needed: neededVotes(election, nowMs),
    known: knownSize(election, nowMs),
    visible: visibleSize(election),
    peersAreFresh: isAlone || peersAreFresh(election, nowMs),
    allowMinority: election.config.allowMinority,
    minCluster: config.minCluster,
    expectedPeers: config.expectedPeers,
    neverLead: config.neverLead,
    willing: election.willing,
    forgotten: election.forgotten.ids.has(id),
    counts: election.counts,
    is_leader: role.kind === 'leader',
    is_stable: leaderId !== null,
    leader: leaderId,
    promoting: leaderId === null ? voted : null,
    num_votes_for_me: role.kind === 'electing' || role.kind === 'leader' ? role.votes.size : null,
    needed_votes: neededVotes(election, nowMs),
    deadline: Math.round(ends - nowMs + wallMs),
    debug_force_leader: config.forceLeader,
  };
}

function votedFor(role: Role, self: string): string | null {
  switch (role.kind) {
    case 'voted':
      return role.peer;
    case 'electing':
    case 'leader':
      return self;
    case 'starting':
    case 'asking':
    case 'follower':
      return null;
    default:
      return role satisfies never;
  }
}

function votesOf(role: Role): readonly string[] {
  switch (role.kind) {
    case 'asking':
      return [...role.grants];
    case 'electing':
    case 'leader':
      return [...role.votes];
    case 'starting':
    case 'voted':
    case 'follower':
      return [];
    default:
      return role satisfies never;
  }
}

import type { Env } from '../base/env.ts';
import type { ElectionConfig } from './election/config.ts';
import type { ElectionMessage } from './election/message.ts';
import { type ElectionState, electionWakeMs, startElection, type Voter } from './election/state.ts';
import { type ElectionEvent, stepElection } from './election/step.ts';
import type { Forgotten } from './forgotten.ts';
import type { GossipConfig } from './gossip/config.ts';
import type { Report } from './gossip/message.ts';
import { type GossipState, startGossip } from './gossip/state.ts';
import { type GossipEvent, stepGossip } from './gossip/step.ts';
import { leadershipOf } from './leadership.ts';
import { type Announcement, type NodeRecord, type ScheduleStamp, sameStamp } from './member.ts';
import type { Packet } from './packet.ts';

/**
 * Gossip and election of one node as a single state machine. The shell runs it on sockets, and the simulator runs
 * thousands of them.
 */
export interface NodeState {
  readonly gossip: GossipState;
  readonly election: ElectionState;
  /** When the election next gets the list of known nodes. */
  readonly nextPeersMs: number;
}

export interface NodeOptions {
  readonly self: Omit<NodeRecord, 'incarnation' | 'liveness' | 'schedule' | 'errors'>;
  /** Differs between any two starts of this node. */
  readonly life: number;
  readonly seeds: readonly string[];
  readonly gossip: GossipConfig;
  readonly election: ElectionConfig;
}

export type NodeEvent =
  | { readonly kind: 'tick' }
  /** An authentic packet. `from` is the signed sender, `addr` the address from which it came. */
  | { readonly kind: 'packet'; readonly from: string; readonly addr: string; readonly packet: Packet }
  | ({ readonly kind: 'announce' } & Announcement)
  | { readonly kind: 'add-host'; readonly addr: string }
  /** This node's own addresses have changed. */
  | { readonly kind: 'addresses'; readonly addr: string; readonly otherAddrs: readonly string[] }
  /** A scan has finished and took `tookMs`. */
  | { readonly kind: 'scanned'; readonly tookMs: number }
  | { readonly kind: 'remote'; readonly on: boolean }
  | { readonly kind: 'sync'; readonly sync: string | null }
  /** Whether the program that uses the cluster could do a leader's work. */
  | { readonly kind: 'willing'; readonly willing: boolean }
  /** Nodes were removed from the cluster, or taken back. The list contains perhaps this node. */
  | { readonly kind: 'forgotten'; readonly forgotten: Forgotten };

export type NodeEffect =
  | { readonly kind: 'send'; readonly addr: string; readonly packet: Packet }
  /** The membership, the leader or the stamp of a node has changed. */
  | { readonly kind: 'changed' }
  /** An election packet of a node that gossip does not know. It is not counted as a vote and not answered. */
  | { readonly kind: 'unknown-sender'; readonly id: string }
  /** The node `id` does not know that it was removed, or that others were. It must be told. */
  | { readonly kind: 'outdated'; readonly id: string; readonly addr: string }
  /** A node reports another name than before. */
  | { readonly kind: 'renamed'; readonly id: string; readonly from: string; readonly to: string };

export interface NodeStep {
  readonly state: NodeState;
  readonly effects: readonly NodeEffect[];
}

/** How often the election gets the list of peers while gossip runs. The election works only with a recent list. */
const peersRefreshMs = 1_000;

export function startNode(options: NodeOptions, env: Env): NodeState {
  const self: NodeRecord = { ...options.self, incarnation: 0, liveness: 'alive', schedule: null, errors: 0 };
  // The quorum of a minority counts the nodes that were heard directly, so it needs all probes.
  const gossip = options.election.allowMinority ? { ...options.gossip, restAfterMs: null } : options.gossip;
  return {
    gossip: startGossip(gossip, self, options.seeds, env),
    election: startElection(options.election, self.id, options.life, env),
    nextPeersMs: env.nowMs,
  };
}

/** When a tick is due if no event arrives before. */
export function nodeWakeMs(state: NodeState): number {
  return Math.min(state.gossip.wakeMs, electionWakeMs(state.election), state.nextPeersMs);
}

/** Longer than the pause between scans, each of which causes a step anyway. */
const lonelyPauseMs = 5_000;

export function isLoneLeader({ gossip, election }: Pick<NodeState, 'gossip' | 'election'>): boolean {
  return election.role.kind === 'leader' && gossip.peers.size + election.peers.size === 0;
}

/** Like `nodeWakeMs`. But the only node of a cluster has nobody to probe or to ping, so only its joins must be on time. */
export function nodeSleepsUntilMs(state: NodeState, nowMs: number): number {
  if (!isLoneLeader(state)) return nodeWakeMs(state);
  return Math.min(nowMs + lonelyPauseMs, ...[...state.gossip.joins.values()].map(({ nextMs }) => nextMs));
}

export function stepNode(state: NodeState, event: NodeEvent, env: Env): NodeStep {
  const run: Run = { env, gossip: state.gossip, election: state.election, out: [], changed: false };
  let { nextPeersMs } = state;
  const renewPeers = (): void => {
    nextPeersMs = env.nowMs + peersRefreshMs;
    runElection(run, { kind: 'peers', peers: votersOf(run.gossip) });
  };
  // The election runs first. After a long suspend it must notice that its list of peers is old, before the list is
  // renewed. A leader that nobody has missed yet has no reason to step down.
  if (nextPeersMs <= env.nowMs && isUnmissedLeader(run.election, env.nowMs)) renewPeers();
  if (electionWakeMs(run.election) <= env.nowMs) runElection(run, { kind: 'tick' });
  if (run.gossip.wakeMs <= env.nowMs) runGossip(run, { kind: 'tick' });
  switch (event.kind) {
    case 'tick':
      break;
    case 'packet':
      receive(run, event.from, event.addr, event.packet);
      break;
    case 'announce':
      runGossip(run, event);
      runElection(run, event);
      break;
    case 'willing':
      runElection(run, event);
      break;
    case 'forgotten':
      runGossip(run, event);
      runElection(run, event);
      // Its own removal changes what a node says of itself.
      run.changed = true;
      break;
    case 'remote':
    case 'sync':
    case 'add-host':
    case 'addresses':
    case 'scanned':
      runGossip(run, event);
      break;
    default:
      event satisfies never;
  }
  if (run.changed || nextPeersMs <= env.nowMs) renewPeers();
  if (leadershipChanged(state.election, run.election)) run.changed = true;
  const effects: NodeEffect[] = run.changed ? [...run.out, { kind: 'changed' }] : run.out;
  return { state: { gossip: run.gossip, election: run.election, nextPeersMs }, effects };
}

/** Whether this node leads, and no follower can have given up on it since its last ping. */
function isUnmissedLeader({ role, config }: ElectionState, nowMs: number): boolean {
  if (role.kind !== 'leader') return false;
  return nowMs - (role.nextPingMs - config.heartbeatMs) < config.intervalMs[0];
}

interface Run {
  readonly env: Env;
  gossip: GossipState;
  election: ElectionState;
  readonly out: NodeEffect[];
  changed: boolean;
}

function receive(run: Run, from: string, addr: string, packet: Packet): void {
  if (run.gossip.forgotten.has(from)) {
    run.out.push({ kind: 'outdated', id: from, addr });
    return;
  }
  switch (packet.channel) {
    case 'gossip':
      runGossip(run, { kind: 'packet', addr, packet });
      return;
    case 'election':
      if (!run.gossip.peers.has(from)) {
        run.out.push({ kind: 'unknown-sender', id: from });
        return;
      }
      runGossip(run, { kind: 'heard', id: from, ...toldIn(packet.message) });
      runElection(run, { kind: 'packet', from, message: packet.message });
      return;
    default:
      packet satisfies never;
  }
}

function toldIn(message: ElectionMessage): { schedule: ScheduleStamp | null; errors: number | null } {
  switch (message.kind) {
    case 'ping':
    case 'vote':
      return { schedule: message.schedule, errors: null };
    case 'pong':
      return { schedule: message.schedule, errors: message.errors };
    case 'ask':
    case 'grant':
    case 'current':
      return { schedule: null, errors: null };
    default:
      return message satisfies never;
  }
}

function runGossip(run: Run, event: GossipEvent): void {
  const { state, effects } = stepGossip(run.gossip, event, run.env);
  run.gossip = state;
  const report: Report = { peers: state.live, scanMs: state.scanMs };
  for (const effect of effects) {
    switch (effect.kind) {
      case 'changed':
        run.changed = true;
        break;
      case 'renamed':
        run.out.push(effect);
        break;
      case 'send': {
        const { addr, message } = effect;
        run.out.push({ kind: 'send', addr, packet: { channel: 'gossip', me: state.self, report, message } });
        break;
      }
      default:
        effect satisfies never;
    }
  }
}

function runElection(run: Run, event: ElectionEvent): void {
  const { state, effects } = stepElection(run.election, event, run.env);
  run.election = state;
  for (const effect of effects) {
    const peer = run.gossip.peers.get(effect.kind === 'send' ? effect.to : effect.id);
    if (peer === undefined) continue;
    const { addr } = peer;
    if (effect.kind === 'outdated') run.out.push({ ...effect, addr });
    else run.out.push({ kind: 'send', addr, packet: { channel: 'election', message: effect.message } });
  }
}

function votersOf(gossip: GossipState): ReadonlyMap<string, Voter> {
  const voters = new Map<string, Voter>();
  for (const [id, peer] of gossip.peers) {
    voters.set(id, { id, lastReportDirectMs: peer.lastReportDirectMs, visible: peer.record.liveness !== 'dead' });
  }
  return voters;
}

function leadershipChanged(before: ElectionState, after: ElectionState): boolean {
  if (before.role === after.role && before.epoch === after.epoch) return false;
  const a = leadershipOf(before);
  const b = leadershipOf(after);
  if (a.role !== b.role || a.epoch !== b.epoch) return true;
  return (
    a.role === 'follower' && b.role === 'follower' && (a.leaderId !== b.leaderId || !sameStamp(a.schedule, b.schedule))
  );
}

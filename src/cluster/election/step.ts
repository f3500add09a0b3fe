import type { Env } from '../../base/env.ts';
import { uniform } from '../../base/env.ts';
import type { Forgotten } from '../forgotten.ts';
import type { ScheduleStamp } from '../member.ts';
import { sameStamp } from '../member.ts';
import type { ElectionMessage } from './message.ts';
import { holdsQuorum, mayLead, neededVotes, peersAreFresh } from './quorum.ts';
import { canVote, type ElectionState, electionWakeMs, isForgotten, type Role, type Voter } from './state.ts';

/**
 * The leader election as a pure state machine. It avoids unnecessary elections and leaders in a minority:
 *
 * A node asks for pre-votes (`asking`) before it starts an election, and raises the epoch only if a quorum would vote
 * for it. A candidate whose time is over asks again. Otherwise a node that is cut off would keep raising its epoch, and
 * depose the leader when it returns.
 *
 * If two leaders of the same epoch meet, or a leader learns of a later epoch without a leader, it starts an election at
 * once, because its followers would refuse pre-votes.
 *
 * A leader that hears no quorum steps down, so that a minority has no leader.
 */
export type ElectionEvent =
  | { readonly kind: 'tick' }
  | { readonly kind: 'peers'; readonly peers: ReadonlyMap<string, Voter> }
  /** The caller has authenticated the packet and checked that the sender is known. */
  | { readonly kind: 'packet'; readonly from: string; readonly message: ElectionMessage }
  | { readonly kind: 'announce'; readonly schedule: ScheduleStamp | null; readonly errors: number }
  /** Whether this node could do a leader's work. With forceLeader it leads anyway. */
  | { readonly kind: 'willing'; readonly willing: boolean }
  /** Nodes were removed from the cluster, or taken back. */
  | { readonly kind: 'forgotten'; readonly forgotten: Forgotten };

export type ElectionEffect =
  | { readonly kind: 'send'; readonly to: string; readonly message: ElectionMessage }
  /** The candidate `id` gets no vote because it does not know all removed nodes. */
  | { readonly kind: 'outdated'; readonly id: string };

export interface ElectionStep {
  readonly state: ElectionState;
  readonly effects: readonly ElectionEffect[];
}

interface Draft {
  state: ElectionState;
  readonly env: Env;
  readonly effects: ElectionEffect[];
}

export function stepElection(state: ElectionState, event: ElectionEvent, env: Env): ElectionStep {
  const draft: Draft = { state, env, effects: [] };
  // Timers run before the event is handled. A process that was suspended must not count a vote after its deadline, and
  // must not answer as a leader if its term is over.
  if (event.kind !== 'peers') timers(draft);
  switch (event.kind) {
    case 'tick':
      break;
    case 'peers':
      change(draft, { peers: event.peers, peersMs: env.nowMs });
      break;
    case 'packet':
      receive(draft, event.from, event.message);
      break;
    case 'announce':
      announce(draft, event.schedule, event.errors);
      break;
    case 'willing':
      change(draft, { willing: event.willing });
      // The others notice within an election interval, as after a crash.
      if (draft.state.role.kind === 'leader' && !event.willing && !state.config.forceLeader) restart(draft);
      break;
    case 'forgotten':
      change(draft, { forgotten: event.forgotten, forgottenMs: env.nowMs });
      if (isForgotten(draft.state)) restart(draft);
      break;
    default:
      event satisfies never;
  }
  return { state: draft.state, effects: draft.effects };
}

function timers(draft: Draft): void {
  const { state, env } = draft;
  if (electionWakeMs(state) > env.nowMs) return;
  const { role, config } = state;
  const resends = (role.kind === 'asking' || role.kind === 'electing') && role.deadlineMs > env.nowMs;
  if (resends) {
    resend(draft, role);
    return;
  }
  // While the only node of a cluster is stalled, no other one can take its place.
  const leadsAlone = role.kind === 'leader' && state.peers.size === 0;
  if (!config.forceLeader && !leadsAlone && !peersAreFresh(state, env.nowMs)) {
    restart(draft);
    return;
  }
  switch (role.kind) {
    case 'starting':
      if (config.forceLeader) lead(draft, state.epoch + 1, new Set([state.id]));
      else ask(draft, state.epoch + 1);
      return;
    case 'asking':
      ask(draft, role.asked);
      return;
    case 'electing':
    case 'voted':
    case 'follower':
      ask(draft, state.epoch + 1);
      return;
    case 'leader':
      heartbeat(draft, role);
      return;
    default:
      role satisfies never;
  }
}

function heartbeat(draft: Draft, role: Extract<Role, { kind: 'leader' }>): void {
  const { state, env } = draft;
  const { config } = state;
  // At the start of a term, the votes replace the first lease. They may be as old as the longest candidacy.
  const settled = env.nowMs - role.sinceMs >= config.leaseMs - config.candidateMs[1];
  const lost = settled && !holdsQuorum(state, role.heardMs, env.nowMs);
  if (!config.forceLeader && (lost || !mayLead(state))) {
    count(draft, 'steppedDown');
    if (mayLead(state)) ask(draft, state.epoch + 1);
    else restart(draft);
    return;
  }
  become(draft, { ...role, nextPingMs: env.nowMs + config.heartbeatMs });
  broadcast(draft, { kind: 'ping', epoch: state.epoch, schedule: role.schedule });
}

function receive(draft: Draft, from: string, message: ElectionMessage): void {
  if (from === draft.state.id || !draft.state.peers.has(from) || isForgotten(draft.state)) return;
  switch (message.kind) {
    case 'ping':
      onPing(draft, from, message.epoch, message.schedule);
      return;
    case 'pong':
      onPong(draft, from, message.epoch);
      return;
    case 'vote':
      onVote(draft, from, message);
      return;
    case 'ask':
      onAsk(draft, from, message);
      return;
    case 'grant':
      onGrant(draft, from, message);
      return;
    case 'current':
      onCurrent(draft, message.epoch, message.leader);
      return;
    default:
      message satisfies never;
  }
}

function onPing(draft: Draft, from: string, epoch: number, schedule: ScheduleStamp | null): void {
  const { state } = draft;
  if (epoch < state.epoch) {
    tellCurrent(draft, from);
    return;
  }
  if (state.role.kind === 'leader') {
    if (state.config.forceLeader) return;
    // Two partitions have met. Neither leader may continue in this epoch, because both have led in it.
    if (epoch === state.epoch) {
      elect(draft, epoch + 1);
      return;
    }
  }
  follow(draft, from, epoch, schedule);
  change(draft, { leaderHeardMs: draft.env.nowMs });
  const { schedule: own, errors } = draft.state;
  send(draft, from, { kind: 'pong', epoch, schedule: own, errors });
}

function onPong(draft: Draft, from: string, epoch: number): void {
  const { state, env } = draft;
  if (epoch < state.epoch) return;
  const { role } = state;
  if (epoch === state.epoch && role.kind === 'leader') {
    become(draft, { ...role, heardMs: new Map(role.heardMs).set(from, env.nowMs) });
    return;
  }
  // The sender believes that this node leads, which is wrong. If this node has no working leader either, it starts an
  // election.
  if (state.config.forceLeader || role.kind === 'starting' || role.kind === 'asking' || hearsLeader(state, env)) return;
  ask(draft, epoch + 1);
}

function onVote(draft: Draft, from: string, message: Extract<ElectionMessage, { kind: 'vote' }>): void {
  const { state, env } = draft;
  const { role } = state;
  const candidature = message.target === from;
  if (message.epoch < state.epoch) {
    if (candidature) tellCurrent(draft, from);
    return;
  }
  if (message.epoch > state.epoch) {
    if (!candidature || state.config.forceLeader || !canVote(state, env.nowMs)) return;
    if (isOutdated(draft, from, message)) return;
    const deadlineMs = env.nowMs + uniform(env, ...state.config.intervalMs);
    if (role.kind === 'leader') count(draft, 'steppedDown');
    become(draft, { kind: 'voted', peer: from, life: message.life, sinceMs: env.nowMs, deadlineMs }, message.epoch);
    confirm(draft, from, message.life);
    return;
  }
  if (role.kind === 'electing' && message.target === state.id && message.life === state.life) {
    const votes = new Set(role.votes).add(from);
    if (votes.size >= Math.max(role.needed, neededVotes(state, env.nowMs)) && mayLead(state)) {
      lead(draft, state.epoch, votes);
    } else {
      become(draft, { ...role, votes });
    }
    return;
  }
  // The candidate has not received our vote. Repeating it is not a second vote.
  if (role.kind === 'voted' && candidature && role.peer === from && role.life === message.life) {
    confirm(draft, from, message.life);
  }
}

function onAsk(draft: Draft, from: string, message: Extract<ElectionMessage, { kind: 'ask' }>): void {
  const { epoch, life } = message;
  const { state, env } = draft;
  const { role } = state;
  if (role.kind === 'leader') {
    // A leader answers a pre-vote request with a ping.
    send(draft, from, { kind: 'ping', epoch: state.epoch, schedule: role.schedule });
    return;
  }
  if (epoch <= state.epoch || hearsLeader(state, env)) {
    tellCurrent(draft, from);
    return;
  }
  if (!canVote(state, env.nowMs)) return;
  if (role.kind === 'voted' && env.nowMs - role.sinceMs < state.config.settleMs) return;
  if (isOutdated(draft, from, message)) return;
  send(draft, from, { kind: 'grant', epoch, life });
}

/** Whether the candidate does not know all removed nodes, and so may count them and their votes. */
function isOutdated(draft: Draft, from: string, { forgotten }: { readonly forgotten?: number }): boolean {
  if (forgotten === undefined || forgotten >= draft.state.forgotten.version) return false;
  draft.effects.push({ kind: 'outdated', id: from });
  return true;
}

function onGrant(draft: Draft, from: string, message: Extract<ElectionMessage, { kind: 'grant' }>): void {
  const { state, env } = draft;
  const { role } = state;
  if (role.kind !== 'asking' || role.asked !== message.epoch || message.life !== state.life) return;
  const grants = new Set(role.grants).add(from);
  if (grants.size >= Math.max(role.needed, neededVotes(state, env.nowMs))) elect(draft, role.asked);
  else become(draft, { ...role, grants });
}

function onCurrent(draft: Draft, epoch: number, leader: string | null): void {
  const { state } = draft;
  const { role } = state;
  if (epoch <= state.epoch || state.config.forceLeader) return;
  if (leader !== null && leader !== state.id && state.peers.has(leader)) {
    if (role.kind === 'leader') count(draft, 'steppedDown');
    follow(draft, leader, epoch, null);
    change(draft, { leaderHeardMs: null });
    return;
  }
  switch (role.kind) {
    case 'leader':
      // This node has a quorum that hears it, so its election is the fastest way to a common epoch.
      elect(draft, epoch + 1);
      return;
    case 'asking':
      if (epoch + 1 > role.asked) become(draft, { ...role, asked: epoch + 1, grants: new Set([state.id]) });
      return;
    case 'electing':
      ask(draft, epoch + 1);
      return;
    case 'starting':
    case 'voted':
    case 'follower':
      return;
    default:
      role satisfies never;
  }
}

function announce(draft: Draft, schedule: ScheduleStamp | null, errors: number): void {
  const { state } = draft;
  const { role } = state;
  const isNew = schedule !== null && !sameStamp(schedule, state.schedule);
  change(draft, { schedule, errors });
  if (role.kind !== 'leader' || !isNew || schedule.origin !== state.id) return;
  become(draft, { ...role, schedule });
  // Tells followers at once, so that they need not wait for the next heartbeat.
  broadcast(draft, { kind: 'ping', epoch: state.epoch, schedule });
}

function ask(draft: Draft, epoch: number): void {
  const { state, env } = draft;
  if (!mayLead(state) || !canVote(state, env.nowMs)) {
    restart(draft);
    return;
  }
  const needed = neededVotes(state, env.nowMs);
  if (needed <= 1) {
    elect(draft, epoch);
    return;
  }
  count(draft, 'asked');
  become(draft, {
    kind: 'asking',
    asked: epoch,
    needed,
    grants: new Set([state.id]),
    resendMs: env.nowMs + state.config.resendMs,
    deadlineMs: env.nowMs + uniform(env, ...state.config.candidateMs),
  });
  broadcast(draft, preVote(state, epoch));
}

function elect(draft: Draft, epoch: number): void {
  const { state, env } = draft;
  if (!mayLead(state) || !canVote(state, env.nowMs)) {
    restart(draft);
    return;
  }
  count(draft, 'elections');
  const needed = neededVotes(state, env.nowMs);
  const votes = new Set([state.id]);
  if (votes.size >= needed) {
    lead(draft, epoch, votes);
    return;
  }
  become(
    draft,
    {
      kind: 'electing',
      needed,
      votes,
      resendMs: env.nowMs + state.config.resendMs,
      deadlineMs: env.nowMs + uniform(env, ...state.config.candidateMs),
    },
    epoch,
  );
  broadcast(draft, candidature(draft.state));
}

function lead(draft: Draft, epoch: number, votes: ReadonlySet<string>): void {
  const { env } = draft;
  count(draft, 'won');
  const heardMs = new Map<string, number>();
  const nextPingMs = env.nowMs + draft.state.config.heartbeatMs;
  become(draft, { kind: 'leader', sinceMs: env.nowMs, nextPingMs, votes, heardMs, schedule: null }, epoch);
  broadcast(draft, { kind: 'ping', epoch, schedule: null });
}

function follow(draft: Draft, leader: string, epoch: number, schedule: ScheduleStamp | null): void {
  const { env, state } = draft;
  const deadlineMs = env.nowMs + uniform(env, ...state.config.intervalMs);
  become(draft, { kind: 'follower', leader, schedule, deadlineMs }, epoch);
}

/** Returns to the initial role. Keeps the epoch, because the votes given in it remain valid. */
function restart(draft: Draft): void {
  const { state, env } = draft;
  if (state.role.kind === 'leader') count(draft, 'steppedDown');
  const delay = state.config.startMs + uniform(env, ...state.config.intervalMs);
  become(draft, { kind: 'starting', deadlineMs: env.nowMs + delay });
}

function resend(draft: Draft, role: Extract<Role, { kind: 'asking' | 'electing' }>): void {
  const { state, env } = draft;
  become(draft, { ...role, resendMs: env.nowMs + state.config.resendMs });
  const answered = role.kind === 'asking' ? role.grants : role.votes;
  const message: ElectionMessage = role.kind === 'asking' ? preVote(state, role.asked) : candidature(state);
  for (const id of state.peers.keys()) if (!answered.has(id)) send(draft, id, message);
}

function preVote({ life, forgotten }: ElectionState, epoch: number): ElectionMessage {
  return { kind: 'ask', epoch, life, forgotten: forgotten.version };
}

function candidature(state: ElectionState): ElectionMessage {
  return {
    kind: 'vote',
    epoch: state.epoch,
    target: state.id,
    life: state.life,
    schedule: state.schedule,
    forgotten: state.forgotten.version,
  };
}

function confirm(draft: Draft, target: string, life: number): void {
  const { epoch, schedule } = draft.state;
  send(draft, target, { kind: 'vote', epoch, target, life, schedule });
}

function tellCurrent(draft: Draft, to: string): void {
  const { state } = draft;
  const { role } = state;
  if (role.kind === 'leader') {
    send(draft, to, { kind: 'ping', epoch: state.epoch, schedule: role.schedule });
    return;
  }
  // Reports only a leader that this node hears itself. Otherwise the nodes of a minority would keep telling each other
  // of a leader that all of them have lost.
  const leader = role.kind === 'follower' && hearsLeader(state, draft.env) ? role.leader : null;
  send(draft, to, { kind: 'current', epoch: state.epoch, leader });
}

/** Whether the leader was heard within the shortest election interval, so that nobody has a reason to replace it. */
function hearsLeader(state: ElectionState, env: Env): boolean {
  const { role, leaderHeardMs, config } = state;
  return role.kind === 'follower' && leaderHeardMs !== null && env.nowMs - leaderHeardMs < config.intervalMs[0];
}

function become(draft: Draft, role: Role, epoch = draft.state.epoch): void {
  draft.state = { ...draft.state, role, epoch };
}

function change(draft: Draft, part: Partial<ElectionState>): void {
  draft.state = { ...draft.state, ...part };
}

function count(draft: Draft, what: keyof ElectionState['counts']): void {
  const { counts } = draft.state;
  draft.state = { ...draft.state, counts: { ...counts, [what]: counts[what] + 1 } };
}

function send(draft: Draft, to: string, message: ElectionMessage): void {
  draft.effects.push({ kind: 'send', to, message });
}

function broadcast(draft: Draft, message: ElectionMessage): void {
  for (const id of draft.state.peers.keys()) send(draft, id, message);
}

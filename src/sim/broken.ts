import { neededVotes } from '../cluster/election/quorum.ts';
import type { Role } from '../cluster/election/state.ts';
import { type NodeState, stepNode } from '../cluster/node.ts';
import { gossipOnly } from './gossip-only.ts';
import type { StepNode } from './model.ts';

/**
 * Copies of the cluster's state machine with one fault each. The simulator's tests check that each fault is detected by
 * the invariant that it violates.
 */

/** Forgets its vote in this epoch when another candidate asks. */
export const votesTwice: StepNode = (state, event, env) => {
  const { role, epoch } = state.election;
  if (event.kind !== 'packet' || event.packet.channel !== 'election') return stepNode(state, event, env);
  const { message } = event.packet;
  const forgets = message.kind === 'vote' && message.target === event.from && message.epoch === epoch;
  if (!forgets || (role.kind !== 'voted' && role.kind !== 'electing')) return stepNode(state, event, env);
  return stepNode(withElection(state, { epoch: epoch - 1 }), event, env);
};

/** Leads as soon as it is a candidate. */
export const leadsWithoutQuorum: StepNode = (state, event, env) => {
  const result = stepNode(state, event, env);
  const { election } = result.state;
  if (election.role.kind !== 'electing' || neededVotes(election, env.nowMs) <= 1) return result;
  const role: Role = {
    kind: 'leader',
    sinceMs: env.nowMs,
    nextPingMs: env.nowMs,
    votes: election.role.votes,
    heardMs: new Map(),
    schedule: null,
  };
  return { ...result, state: withElection(result.state, { role }) };
};

/** Votes right after its start, although it may have voted before the restart. */
export const votesAtOnce: StepNode = (state, event, env) => {
  const patient = state.election.config;
  const hasty = withElection(state, { startedMs: state.election.startedMs - patient.intervalMs[1] });
  const result = stepNode(hasty, event, env);
  return { ...result, state: withElection(result.state, { startedMs: state.election.startedMs }) };
};

/** Renews its lease whatever it hears. */
export const keepsLeading: StepNode = (state, event, env) => {
  const { role, peers } = state.election;
  if (role.kind !== 'leader') return stepNode(state, event, env);
  const heardMs = new Map([...peers.keys()].map((id) => [id, env.nowMs]));
  return stepNode(withElection(state, { role: { ...role, heardMs } }), event, env);
};

/** Follows its first leader for ever. */
export const neverGivesUp: StepNode = (state, event, env) => {
  const { role } = state.election;
  if (role.kind !== 'follower') return stepNode(state, event, env);
  const deadlineMs = env.nowMs + state.election.config.intervalMs[1];
  return stepNode(withElection(state, { role: { ...role, deadlineMs } }), event, env);
};

/** Never asks for votes. */
export const neverAsks: StepNode = (state, event, env) => {
  const result = stepNode(state, event, env);
  const effects = result.effects.filter(
    (effect) => effect.kind !== 'send' || effect.packet.channel !== 'election' || effect.packet.message.kind !== 'ask',
  );
  return { ...result, effects };
};

/** Starts again at the first epoch after each restart of the election. */
export const forgetsItsEpoch: StepNode = (state, event, env) => {
  const result = stepNode(state, event, env);
  const again = result.state.election.role.kind === 'starting' && state.election.role.kind !== 'starting';
  return again ? { ...result, state: withElection(result.state, { epoch: 0 }) } : result;
};

/** Follows nodes that only ask for pre-votes. */
export const followsWhoAsks: StepNode = (state, event, env) => {
  const result = stepNode(state, event, env);
  if (event.kind !== 'packet' || event.packet.channel !== 'election') return result;
  const { message } = event.packet;
  if (message.kind !== 'ask' || message.epoch <= result.state.election.epoch) return result;
  const deadlineMs = env.nowMs + state.election.config.intervalMs[0];
  const role: Role = { kind: 'follower', leader: event.from, schedule: null, deadlineMs };
  return { ...result, state: withElection(result.state, { role, epoch: message.epoch }) };
};

/** Adds itself to its peers when others report it. */
export const meetsItself: StepNode = (state, event, env) => {
  const result = stepNode(state, event, env);
  const { gossip } = result.state;
  const [some] = gossip.peers.values();
  if (some === undefined || gossip.peers === state.gossip.peers) return result;
  const peers = new Map(gossip.peers).set(gossip.self.id, { ...some, record: gossip.self });
  return { ...result, state: { ...result.state, gossip: { ...gossip, peers } } };
};

/** Raises the incarnation of a dead node on its behalf. */
export const speaksForOthers: StepNode = (state, event, env) => {
  const result = stepNode(state, event, env);
  const peers = new Map(result.state.gossip.peers);
  let spoke = false;
  for (const [id, peer] of peers) {
    if (peer.record.liveness !== 'suspect') continue;
    peers.set(id, { ...peer, record: { ...peer.record, liveness: 'alive', incarnation: peer.record.incarnation + 1 } });
    spoke = true;
  }
  if (!spoke) return result;
  return { ...result, state: { ...result.state, gossip: { ...result.state.gossip, peers } } };
};

/** Ignores what others report of it. memberlist had this fault, so clusters did not recover from a mass restart. */
export const neverObjects: StepNode = (state, event, env) => {
  if (event.kind !== 'packet' || event.packet.channel !== 'gossip') return stepNode(state, event, env);
  const { message } = event.packet;
  if (!('news' in message)) return stepNode(state, event, env);
  const news = message.news.filter((rumour) => rumour.id !== state.gossip.self.id);
  return stepNode(state, { ...event, packet: { ...event.packet, message: { ...message, news } } }, env);
};

function withElection(state: NodeState, part: Partial<NodeState['election']>): NodeState {
  return { ...state, election: { ...state.election, ...part } };
}

/** Forgets that other nodes have several addresses. */
export const knowsOneAddress: StepNode = (state, event, env) => {
  if (event.kind !== 'packet' || event.packet.channel !== 'gossip') return gossipOnly.step(state, event, env);
  const { me } = event.packet;
  return gossipOnly.step(state, { ...event, packet: { ...event.packet, me: { ...me, otherAddrs: [] } } }, env);
};

/** Never tells others about the nodes that it knows, so that nodes meet only those they were told to join. */
export const tellsOfNobody: StepNode = (state, event, env) => {
  const result = gossipOnly.step(state, event, env);
  const effects = result.effects.map((effect) => {
    if (effect.kind !== 'send' || effect.packet.channel !== 'gossip') return effect;
    const { message } = effect.packet;
    if (!('news' in message)) return effect;
    const news = message.news.filter(({ id }) => id === state.gossip.self.id);
    return { ...effect, packet: { ...effect.packet, message: { ...message, news } } };
  });
  return { ...result, effects };
};

/** Never pings dead nodes. */
export const leavesTheDead: StepNode = (state, event, env) => {
  const later = { ...state.gossip, nextDeadProbeMs: Number.POSITIVE_INFINITY };
  return gossipOnly.step({ ...state, gossip: later }, event, env);
};

/** Handles reports about others, but not about itself: the fault of memberlist, without an election. */
export const neverRefutes: StepNode = (state, event, env) => {
  if (event.kind !== 'packet' || event.packet.channel !== 'gossip') return gossipOnly.step(state, event, env);
  const { message } = event.packet;
  if (!('news' in message)) return gossipOnly.step(state, event, env);
  const news = message.news.filter((rumour) => rumour.id !== state.gossip.self.id);
  return gossipOnly.step(state, { ...event, packet: { ...event.packet, message: { ...message, news } } }, env);
};

/** Votes for candidates that do not know all removed nodes. */
export const votesForOutdated: StepNode = (state, event, env) => {
  if (event.kind !== 'packet' || event.packet.channel !== 'election') return stepNode(state, event, env);
  const { message } = event.packet;
  if (message.kind !== 'ask' && message.kind !== 'vote') return stepNode(state, event, env);
  const { forgotten: _, ...old } = message;
  return stepNode(state, { ...event, packet: { ...event.packet, message: old } }, env);
};

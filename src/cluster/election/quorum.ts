import type { ElectionConfig } from './config.ts';
import { type ElectionState, isForgotten, type Voter } from './state.ts';

/** The number of votes needed: 1 of 1, 2 of 2, otherwise a majority. */
export function quorum(size: number): number {
  return size <= 2 ? size : Math.floor(size / 2) + 1;
}

/** Number of nodes that count towards the quorum, including this one. */
export function countedSize(state: ElectionState, nowMs: number): number {
  if (state.config.expectedPeers !== null) return state.config.expectedPeers;
  if (!state.config.allowMinority) return knownSize(state, nowMs);
  let size = 1;
  for (const peer of state.peers.values()) if (isReported(state, peer, nowMs)) size += 1;
  return size;
}

/** Number of known nodes, including dead ones, this one, and those known before a restart. */
export function knownSize(state: ElectionState, nowMs: number): number {
  const { config, startedMs, peers, forgotten, forgottenMs } = state;
  const remembered = nowMs - startedMs < config.rememberedMs ? stillRemembered(config, forgotten.ids) : 0;
  const remaining = nowMs - forgottenMs < config.rememberedMs ? (forgotten.remaining ?? 1) : 1;
  return Math.max(peers.size + 1, remembered + 1, remaining);
}

/** Number of nodes known before a restart, without removed ones. */
export function stillRemembered(
  { remembered, rememberedIds }: Pick<ElectionConfig, 'remembered' | 'rememberedIds'>,
  forgotten: ReadonlySet<string>,
): number {
  const removed = rememberedIds === null ? forgotten.size : rememberedIds.filter((id) => forgotten.has(id)).length;
  return Math.max(0, remembered - removed);
}

export function neededVotes(state: ElectionState, nowMs: number): number {
  return quorum(countedSize(state, nowMs));
}

function isReported(state: ElectionState, peer: Voter, nowMs: number): boolean {
  return peer.lastReportDirectMs !== null && nowMs - peer.lastReportDirectMs < state.config.reportedMs;
}

/** Number of nodes that are not considered dead, including this one. */
export function visibleSize(state: ElectionState): number {
  let size = 1;
  for (const peer of state.peers.values()) if (peer.visible) size += 1;
  return size;
}

export function peersAreFresh(state: ElectionState, nowMs: number): boolean {
  return state.peersMs !== null && nowMs - state.peersMs < state.config.peersFreshMs;
}

/** Whether the configuration and the visible nodes allow this node to lead. */
export function mayLead(state: ElectionState): boolean {
  return (
    !isForgotten(state) && !state.config.neverLead && state.willing && visibleSize(state) >= state.config.minCluster
  );
}

/** Whether the leader has heard enough nodes within its lease that no quorum can have formed without it. */
export function holdsQuorum(state: ElectionState, heardMs: ReadonlyMap<string, number>, nowMs: number): boolean {
  let heard = 1;
  for (const [id, at] of heardMs) if (state.peers.has(id) && nowMs - at < state.config.leaseMs) heard += 1;
  return heard >= neededVotes(state, nowMs);
}

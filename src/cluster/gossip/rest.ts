import type { GossipState } from './state.ts';

/**
 * Smaller clusters probe so often that all nodes hear each other within `preFailMs`. Larger ones cannot, and to detect
 * a failure one probe per round is enough at any size.
 */
export function mayRest({ config, live }: GossipState): boolean {
  return config.restAfterMs !== null && live > config.peersPerProbe * config.maxProbesPerRound;
}

/** A resting node probes one peer per round and sends fewer digests. */
export function isResting(state: GossipState, nowMs: number): boolean {
  if (!mayRest(state) || state.suspects.size > 0) return false;
  return state.changedMs === null || nowMs - state.changedMs >= (state.config.restAfterMs ?? 0);
}

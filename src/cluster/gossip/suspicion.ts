import type { GossipConfig } from './config.ts';

/**
 * The timeout of a suspicion (Lifeguard, section IV-B). It is long while only one node suspects, and becomes shorter
 * with each independent accuser, down to a minimum.
 */
export interface Suspicion {
  readonly startedMs: number;
  readonly minMs: number;
  readonly maxMs: number;
  /** Number of further independent accusers that reduce the timeout to the minimum. */
  readonly needed: number;
  /** The first entry is the node that reported the suspicion. */
  readonly accusers: readonly string[];
}

export function suspect(config: GossipConfig, nowMs: number, accuser: string, clusterSize: number): Suspicion {
  const minMs = config.suspicionMult * Math.max(1, Math.log10(clusterSize)) * config.probeIntervalMs;
  // Two nodes of the cluster cannot be further accusers: the suspect and the first accuser.
  const wanted = config.suspicionMult - 2;
  const needed = clusterSize - 2 < wanted ? 0 : wanted;
  return {
    startedMs: nowMs,
    minMs,
    maxMs: needed === 0 ? minMs : minMs * config.suspicionMaxMult,
    needed,
    accusers: [accuser],
  };
}

/** Returns null if this accuser was counted already or is not needed. */
export function confirm(suspicion: Suspicion, accuser: string): Suspicion | null {
  if (suspicion.accusers.length > suspicion.needed || suspicion.accusers.includes(accuser)) return null;
  return { ...suspicion, accusers: [...suspicion.accusers, accuser] };
}

export function deadlineMs(suspicion: Suspicion): number {
  const { startedMs, minMs, maxMs, needed, accusers } = suspicion;
  if (needed === 0) return startedMs + minMs;
  const share = Math.log(accusers.length) / Math.log(needed + 1);
  return startedMs + Math.max(minMs, maxMs - share * (maxMs - minMs));
}

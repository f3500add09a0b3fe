import type { GossipConfig } from './config.ts';

/**
 * The local health of Lifeguard; 0 is healthy. Probes without any answer from relays, and refuted suspicions against
 * this node, indicate a problem of this node. It then takes longer to suspect others.
 */
export function adjusted(config: GossipConfig, health: number, delta: number): number {
  return Math.min(config.maxHealth, Math.max(0, health + delta));
}

export function stretched(health: number, ms: number): number {
  return ms * (health + 1);
}

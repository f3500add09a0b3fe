import { type ElectionConfig, election } from './election/config.ts';
import { type GossipConfig, lan } from './gossip/config.ts';

/** `local`: one host or rack. `lan`: one data centre. `wan`: sites that are up to 400 ms apart (round trip). */
export const networks = ['local', 'lan', 'wan'] as const;
export type NetworkKind = (typeof networks)[number];

const factors: Readonly<Record<NetworkKind, number>> = { local: 0.5, lan: 1, wan: 3 };

export interface Timing {
  readonly gossip: GossipConfig;
  readonly election: ElectionConfig;
}

/**
 * The timing for a kind of network. One factor scales all durations that depend on how fast packets arrive, because the
 * guarantees of the election depend on their ratios. Other durations, such as when a dead node is forgotten, are the same.
 */
export function timingOf(kind: NetworkKind): Timing {
  const factor = factors[kind];
  const range = ([from, below]: readonly [number, number]): [number, number] => [from * factor, below * factor];
  return {
    gossip: {
      ...lan,
      probeIntervalMs: lan.probeIntervalMs * factor,
      probeTimeoutMs: lan.probeTimeoutMs * factor,
      spreadIntervalMs: lan.spreadIntervalMs * factor,
      // A healthy peer is heard directly once per turn, and a turn has the same number of rounds in each network.
      preFailMs: lan.preFailMs * factor,
    },
    election: {
      ...election,
      startMs: election.startMs * factor,
      intervalMs: range(election.intervalMs),
      heartbeatMs: election.heartbeatMs * factor,
      candidateMs: range(election.candidateMs),
      resendMs: election.resendMs * factor,
      leaseMs: election.leaseMs * factor,
      settleMs: election.settleMs * factor,
      reportedMs: election.reportedMs * factor,
    },
  };
}

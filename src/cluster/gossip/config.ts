/** Timing and limits of gossip. All durations are in milliseconds. `lan` is for hosts on a local network. */
export interface GossipConfig {
  readonly probeIntervalMs: number;
  readonly probeTimeoutMs: number;
  /** Each round probes one node for every `peersPerProbe` living peers. */
  readonly peersPerProbe: number;
  readonly maxProbesPerRound: number;
  /** See rest.ts; null: never. */
  readonly restAfterMs: number | null;
  readonly restingSyncIntervalMs: number;
  readonly indirectProbes: number;
  readonly nackShare: number;
  readonly maxHealth: number;
  readonly suspicionMult: number;
  readonly suspicionMaxMult: number;
  readonly spreadIntervalMs: number;
  readonly spreadFanout: number;
  readonly retransmitMult: number;
  readonly newsBudgetBytes: number;
  readonly syncIntervalMs: number;
  readonly digestEntries: number;
  readonly maxPushPackets: number;
  readonly deadProbeIntervalMs: number;
  readonly joinFirstMs: readonly [number, number];
  readonly joinAttempts: number;
  readonly joinMaxMs: number;
  readonly seedRetryMs: number;
  readonly aloneRetryMs: number;
  readonly observationsPerAck: number;
  readonly preFailMs: number;
  readonly staleMs: number;
  readonly failMs: number;
  readonly forgetMs: number;
  readonly collectIntervalMs: number;
}

export const lan: GossipConfig = {
  // One probe a second finds a dead node in a cluster of three within 2 s, at a negligible cost.
  probeIntervalMs: 1_000,
  // A healthy LAN answers within 1 ms. Half of the interval remains for indirect probes.
  probeTimeoutMs: 500,
  // With 20 peers per probe, each peer is heard directly about every 10 s, whatever the size of the cluster. A minority
  // counts nodes heard within 75 s, and 20 s of silence is shown as pre-fail.
  peersPerProbe: 20,
  // Limits the traffic in large clusters.
  maxProbesPerRound: 10,
  // Several digests without news, so that a joining node keeps its pace.
  restAfterMs: 60_000,
  restingSyncIntervalMs: 30_000,
  // SWIM: with 5 % packet loss, three relays reach a living peer in 999 of 1000 attempts.
  indirectProbes: 3,
  // A relay answers "not yet" at 80 % of the timeout, so that the answer arrives before the asking node decides.
  nackShare: 0.8,
  // Lifeguard: a node that has trouble itself takes up to nine times longer to suspect others.
  maxHealth: 8,
  // Gives a suspect time to learn of the suspicion and to refute it: 4 rounds × log10(n).
  suspicionMult: 4,
  // If no other node confirms a suspicion, the fault may be ours, so it lasts six times longer.
  suspicionMaxMult: 6,
  // News that waited for the next probe would be delayed by up to 1 s at every hop. So it is sent five times a second
  // while there is any.
  spreadIntervalMs: 200,
  spreadFanout: 3,
  // Each node sends each piece of news 4 × log10(n + 1) times. This reaches all nodes, even with packet loss.
  retransmitMult: 4,
  // Fits into one Ethernet frame together with authentication and envelope.
  newsBudgetBytes: 1_000,
  // Repairs what gossip has missed. Lost news is delayed by about this long.
  syncIntervalMs: 10_000,
  // With 28 bytes each, a digest stays below 6 KiB.
  digestEntries: 200,
  // The most packets that a new node gets at once. The rest follows after the next digest.
  maxPushPackets: 16,
  // One dead peer every 5 s. Since all nodes on both sides do this, the end of a partition is noticed within seconds.
  deadProbeIntervalMs: 5_000,
  // Delay before the first attempt to reach an introduced host.
  joinFirstMs: [50, 150],
  joinAttempts: 5,
  joinMaxMs: 3_600_000,
  // Configured addresses are retried for ever, as long as no living node has them.
  seedRetryMs: 30_000,
  // A node without living peers retries every address it has ever known, each at least once a minute.
  aloneRetryMs: 60_000,
  // 40 bytes each. They are sent only in acks without news.
  observationsPerAck: 3,
  // Silence after which a peer is shown as pre-fail, stale or failing, and finally forgotten.
  preFailMs: 20_000,
  staleMs: 600_000,
  failMs: 3_600_000,
  forgetMs: 172_800_000,
  collectIntervalMs: 300_000,
};

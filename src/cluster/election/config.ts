/** Timing and limits of the election. All durations are in milliseconds. */
export interface ElectionConfig {
  readonly startMs: number;
  /** A random time in [from, below), chosen anew at each ping and vote. */
  readonly intervalMs: readonly [number, number];
  readonly heartbeatMs: number;
  readonly candidateMs: readonly [number, number];
  readonly resendMs: number;
  readonly leaseMs: number;
  readonly settleMs: number;
  readonly peersFreshMs: number;
  readonly reportedMs: number;
  /** Computes the quorum from the nodes heard directly within `reportedMs` instead of all known nodes. */
  readonly allowMinority: boolean;
  /**
   * Number of other nodes known before a restart. Until `rememberedMs` after the start, the quorum counts at least this
   * many nodes, as it would have without the restart.
   */
  readonly remembered: number;
  /** Their ids, so that removed ones are subtracted; null: only their number is known. */
  readonly rememberedIds: readonly string[] | null;
  readonly rememberedMs: number;
  /** Do not lead while fewer nodes than this are visible, including this one. 0: no limit. */
  readonly minCluster: number;
  /**
   * Size of the whole cluster, including this node, from which the quorum is computed. Null: use the list of known
   * nodes.
   */
  readonly expectedPeers: number | null;
  /** Vote and follow, but never lead. */
  readonly neverLead: boolean;
  /**
   * Lead at once, whatever other nodes say. Only for tests of a single node, because it breaks all guarantees of the
   * protocol.
   */
  readonly forceLeader: boolean;
}

export const election: ElectionConfig = {
  startMs: 5_000,
  intervalMs: [1_600, 4_000],
  heartbeatMs: 500,
  // Random, so that two candidates with equal votes do not tie again.
  candidateMs: [500, 1_000],
  // Requests and votes are repeated to nodes that have not answered. With 5 % packet loss, a candidate in a cluster of
  // three would otherwise wait for its deadline in every tenth election. Three attempts fit into the shortest
  // candidacy.
  resendMs: 150,
  // A leader without a quorum for this long steps down at its next heartbeat. A voter that restarted in the meantime
  // votes again after 4 s at the earliest, which leaves half a second for delayed packets.
  leaseMs: 3_000,
  // After a vote, a node refuses pre-votes for this long, so that the shortest candidacy can finish.
  settleMs: 500,
  peersFreshMs: 1_500,
  reportedMs: 75_000,
  allowMinority: false,
  remembered: 0,
  rememberedIds: null,
  // As long as gossip remembers a silent node (forgetMs in gossip/config.ts).
  rememberedMs: 172_800_000,
  minCluster: 0,
  expectedPeers: null,
  neverLead: false,
  forceLeader: false,
};

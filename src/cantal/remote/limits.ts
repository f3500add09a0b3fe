import { scaled } from '../../base/time-scale.ts';

/** Limits and timing of the connections between agents. */
export const limits = {
  /** The most agents to which one agent connects. */
  maxPeers: 4096,
  maxConnecting: 64,
  handshakeMs: 30_000,
  /** Without any message for this long, the connection counts as broken. */
  silenceMs: 15_000,
  firstDelayMs: [5, 150],
  /** Delay before the next attempt, depending on how the last one ended. */
  retryMs: { timeout: [750, 2_250], refused: [1_000, 2_000], reset: [5, 150] },
  /** How long a subscription is kept after the last query that needed it. */
  keepSubscriptionMs: scaled(180_000),
  cleanMs: scaled(60_000),
  /** For each series of a mirror: 5 minutes at the default interval. */
  maxSamples: 150,
  maxMessageBytes: 1024 * 1024,
  /** The text of a filter must fit into a request of 16 KiB. */
  maxFilterBytes: 15 * 1024,
  /** Filters of one connection, as many as a query may have rules. */
  maxFilters: 100,
  /** Series of one filter. A query that selects more is sent to the peer each time, so that the peer can aggregate. */
  maxSlots: 2_000,
  /** Samples in all mirrors of an agent, with 8 to 16 bytes each. */
  maxMirrored: 8_000_000,
  /** Peers with long scan intervals send beacons this often. */
  beaconMs: 5_000,
} as const;

/** The path at which peers open their streams. */
export const peerStreamPath = '/v1/peer/stream';

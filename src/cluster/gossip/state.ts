import type { Env } from '../../base/env.ts';
import { uniform } from '../../base/env.ts';
import type { NodeRecord } from '../member.ts';
import type { GossipConfig } from './config.ts';
import type { Report } from './message.ts';
import type { Suspicion } from './suspicion.ts';

/** The known data of another node. Times are on the monotonic clock of Env. */
export interface Peer {
  readonly record: NodeRecord;
  /**
   * The address to which packets are sent: where its last direct packet came from, or before that the reported address.
   */
  readonly addr: string;
  /** The address from which another node received its packets, if the node does not report that address. */
  readonly seenAt: string | null;
  readonly knownSinceMs: number;
  /** Time of its last direct packet; null: never. */
  readonly lastReportDirectMs: number | null;
  /** Another packet has counted as its answer to a probe, and it has sent no ack since. */
  readonly isExcused?: boolean;
  /** Last time at which the node was known to be alive, directly or through others. Silence is measured from here. */
  readonly lastSignMs: number;
  readonly lastProbe: { readonly atMs: number; readonly addr: string } | null;
  readonly probesSent: number;
  readonly pingsReceived: number;
  readonly pongsReceived: number;
  readonly roundtrip: { readonly atMs: number; readonly addr: string; readonly tookMs: number } | null;
  /** The newest round-trip time to it that another node reported. */
  readonly hearsayRoundtrip: { readonly atMs: number; readonly tookMs: number } | null;
  /** Its newest measurements, received directly or through others. */
  readonly report: (Report & { readonly atMs: number }) | null;
  /** Its clock minus ours at the last ack. */
  readonly skewMs: number | null;
  /** Set only while it is suspected. */
  readonly suspicion: Suspicion | null;
}

export interface Probe {
  readonly target: string;
  readonly sentMs: number;
  readonly addr: string;
  readonly phase: 'direct' | 'indirect';
  /** End of the phase: then relays are asked, or the target is suspected. */
  readonly deadlineMs: number;
  readonly failMs: number;
  readonly nacksExpected: number;
  readonly nacks: number;
}

/** A ping on behalf of another node. */
export interface Relay {
  readonly askerAddr: string;
  readonly askerSeq: number;
  /** Null: the nack was already sent. */
  readonly nackMs: number | null;
  readonly endMs: number;
}

/** An address at which no known node has been found yet. */
export interface Join {
  readonly addr: string;
  /** From the configuration; retried for ever. */
  readonly seed: boolean;
  readonly attempts: number;
  readonly delayMs: number;
  readonly nextMs: number;
}

export interface GossipState {
  readonly config: GossipConfig;
  readonly self: NodeRecord;
  /** Duration of the newest scan; null: none yet. */
  readonly scanMs: number | null;
  readonly peers: ReadonlyMap<string, Peer>;
  /** Ids of removed nodes. They are never peers, whatever they or others say. */
  readonly forgotten: ReadonlySet<string>;
  /** Sorted ids of all peers, for random choices and digests. */
  readonly roster: readonly string[];
  /** Number of peers that are not dead. */
  readonly live: number;
  /** Ids of suspects, and when each is declared dead unless it is refuted. */
  readonly suspects: ReadonlyMap<string, number>;
  /** Local health of Lifeguard; 0 is healthy. */
  readonly health: number;
  readonly seq: number;
  readonly probes: ReadonlyMap<number, Probe>;
  readonly relays: ReadonlyMap<number, Relay>;
  /** Ids to probe in this turn, in random order, and how many of them were probed. */
  readonly turn: readonly string[];
  readonly turnDone: number;
  /** Ids with news, and how often each was sent. */
  readonly rumours: ReadonlyMap<string, number>;
  readonly joins: ReadonlyMap<string, Join>;
  /** The node to compare views with next, because we have just met. */
  readonly syncWith: string | null;
  readonly nextRoundMs: number;
  readonly nextSpreadMs: number;
  readonly nextSyncMs: number;
  /** When the knowledge of any node last changed; null: never. */
  readonly changedMs: number | null;
  readonly nextDeadProbeMs: number;
  readonly nextCollectMs: number;
  /** When the next step is due if no event arrives before. */
  readonly wakeMs: number;
}

export function startGossip(config: GossipConfig, self: NodeRecord, seeds: readonly string[], env: Env): GossipState {
  const [min, max] = config.joinFirstMs;
  const joins = new Map<string, Join>();
  for (const addr of seeds) {
    if (addr === self.addr || self.otherAddrs.includes(addr)) continue;
    joins.set(addr, { addr, seed: true, attempts: 0, delayMs: max, nextMs: env.nowMs + uniform(env, min, max) });
  }
  return {
    config,
    self,
    scanMs: null,
    peers: new Map(),
    forgotten: new Set(),
    roster: [],
    live: 0,
    suspects: new Map(),
    health: 0,
    seq: 0,
    probes: new Map(),
    relays: new Map(),
    turn: [],
    turnDone: 0,
    rumours: new Map(),
    joins,
    syncWith: null,
    // Random within the interval, so that nodes started together do not probe together.
    nextRoundMs: env.nowMs + uniform(env, 0, config.probeIntervalMs),
    nextSpreadMs: env.nowMs,
    changedMs: null,
    nextSyncMs: env.nowMs + uniform(env, 0.5, 1.5) * config.syncIntervalMs,
    nextDeadProbeMs: env.nowMs + uniform(env, 0, config.deadProbeIntervalMs),
    nextCollectMs: env.nowMs + config.collectIntervalMs,
    wakeMs: env.nowMs,
  };
}

/** The earliest of all timers. */
export function earliestMs(state: Omit<GossipState, 'wakeMs'>): number {
  let wake = Math.min(state.nextRoundMs, state.nextSyncMs, state.nextDeadProbeMs, state.nextCollectMs);
  if (state.rumours.size > 0 && state.live > 0) wake = Math.min(wake, state.nextSpreadMs);
  for (const probe of state.probes.values()) wake = Math.min(wake, probe.deadlineMs);
  for (const relay of state.relays.values()) wake = Math.min(wake, relay.nackMs ?? relay.endMs);
  for (const join of state.joins.values()) wake = Math.min(wake, join.nextMs);
  for (const endMs of state.suspects.values()) wake = Math.min(wake, endMs);
  return wake;
}

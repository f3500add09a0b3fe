import type { Liveness, NodeRecord, Rumour } from '../member.ts';

/** Identifies the version of a member's record, to compare two views without sending them. */
export interface DigestEntry {
  readonly id: string;
  readonly incarnation: number;
  readonly liveness: Liveness;
}

/** A node's measurements. They change with each scan, so the incarnation does not cover them. */
export interface Report {
  /** Number of other nodes that it considers alive. */
  readonly peers: number;
  /** Duration of its newest scan; null: none yet. */
  readonly scanMs: number | null;
}

/** Direct knowledge of a living third node: how long ago it was heard, its measurements, and the round-trip time. */
export interface Observation {
  readonly id: string;
  /** Time since its last packet to the sender. */
  readonly ageMs: number;
  readonly report: Report;
  readonly roundtrip: { readonly ageMs: number; readonly tookMs: number } | null;
}

export type GossipMessage =
  /** `target` null: any node that receives it (used to join). */
  | { readonly kind: 'ping'; readonly seq: number; readonly target: string | null; readonly news: readonly Rumour[] }
  /** `wallMs`: clock of the answering node. */
  | {
      readonly kind: 'ack';
      readonly seq: number;
      readonly wallMs: number;
      readonly news: readonly Rumour[];
      readonly observations: readonly Observation[];
    }
  | {
      readonly kind: 'ping-request';
      readonly seq: number;
      readonly target: string;
      readonly targetAddr: string;
      readonly news: readonly Rumour[];
    }
  /**
   * The relay is alive, but has not heard from the target. This distinguishes a dead target from a node that receives
   * nothing (Lifeguard).
   */
  | { readonly kind: 'nack'; readonly seq: number }
  | { readonly kind: 'news'; readonly news: readonly Rumour[] }
  /** A digest of all ids that the sender knows from `from` (inclusive) up to `to` (exclusive; null: no end). */
  | {
      readonly kind: 'digest';
      readonly from: string;
      readonly to: string | null;
      readonly entries: readonly DigestEntry[];
    }
  | { readonly kind: 'want'; readonly ids: readonly string[] };

/**
 * Every gossip packet contains the sender's own record and measurements, so that it also shows that the sender is
 * alive.
 */
export interface GossipPacket {
  readonly channel: 'gossip';
  readonly me: NodeRecord;
  readonly report: Report;
  readonly message: GossipMessage;
}

import type { WantedFilter } from './filter.ts';
import type { Beacon } from './message.ts';

/**
 * The state of the requesting side; step.ts changes it. Times are on the monotonic clock of Env unless their names
 * contain "wall".
 */

/** An outgoing connection. The number of a socket is never reused. */
export type Link =
  | { readonly kind: 'waiting'; readonly untilMs: number }
  | { readonly kind: 'connecting'; readonly socket: number; readonly sinceMs: number }
  | {
      readonly kind: 'open';
      readonly socket: number;
      readonly heardMs: number;
      /** Filter → number of requested rows. */
      readonly subscribed: ReadonlyMap<string, number>;
      /** Filter → why there is no data: refused by the peer, or no memory left on this node. */
      readonly refused: ReadonlyMap<string, string>;
      /** Whether the peer has identified itself with its first message. */
      readonly known: boolean;
    };

export interface PeerLink {
  readonly id: string;
  readonly addr: string;
  /** Whether gossip considers it alive. */
  readonly alive: boolean;
  readonly link: Link;
  /** How the last attempt ended; null: none has ended. */
  readonly lastAttempt: { readonly wallMs: number; readonly reason: string } | null;
  readonly beacon: Beacon | null;
  readonly beaconMs: number | null;
  /** Time of the last message over any connection. */
  readonly heardMs: number | null;
}

export interface AskedFilter extends WantedFilter {
  readonly askedMs: number;
}

export interface RemoteState {
  /** Empty while the connections are closed. */
  readonly peers: ReadonlyMap<string, PeerLink>;
  readonly members: readonly MemberAddr[];
  readonly wanted: ReadonlyMap<string, AskedFilter>;
  /** When the connections were last requested explicitly; null: never. */
  readonly startedMs: number | null;
  readonly on: boolean;
  readonly nextCleanMs: number;
  readonly nextSocket: number;
}

export interface MemberAddr {
  readonly id: string;
  readonly addr: string;
  readonly alive: boolean;
}

export const initialState: RemoteState = {
  peers: new Map(),
  members: [],
  wanted: new Map(),
  startedMs: null,
  on: false,
  nextCleanMs: Number.POSITIVE_INFINITY,
  nextSocket: 1,
};

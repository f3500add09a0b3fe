import type { Env } from '../../base/env.ts';
import type { GossipMessage } from './message.ts';
import { place } from './sorted.ts';
import type { GossipState, Join, Peer, Probe, Relay } from './state.ts';
import { VersionedMap } from './versioned-map.ts';

export type GossipEffect =
  | { readonly kind: 'send'; readonly addr: string; readonly message: GossipMessage }
  /** The members, their liveness or their reported data have changed. */
  | { readonly kind: 'changed' }
  /** A node reports another name than before. It was renamed, or two machines have the same id. */
  | { readonly kind: 'renamed'; readonly id: string; readonly from: string; readonly to: string };

/** A private copy of the state that a single step may modify. Callers see only immutable values. */
export interface Edit {
  readonly env: Env;
  readonly state: {
    -readonly [K in keyof GossipState]: GossipState[K];
  } & {
    readonly peers: VersionedMap<string, Peer>;
    readonly suspects: VersionedMap<string, number>;
    readonly probes: VersionedMap<number, Probe>;
    readonly relays: VersionedMap<number, Relay>;
    readonly rumours: VersionedMap<string, number>;
    readonly joins: VersionedMap<string, Join>;
  };
  readonly sends: GossipEffect[];
  changed: boolean;
}

export function edit(state: GossipState, env: Env): Edit {
  return {
    env,
    state: {
      ...state,
      peers: VersionedMap.fork(state.peers),
      suspects: VersionedMap.fork(state.suspects),
      probes: VersionedMap.fork(state.probes),
      relays: VersionedMap.fork(state.relays),
      rumours: VersionedMap.fork(state.rumours),
      joins: VersionedMap.fork(state.joins),
    },
    sends: [],
    changed: false,
  };
}

export function send(draft: Edit, addr: string, message: GossipMessage): void {
  draft.sends.push({ kind: 'send', addr, message });
}

export function isLive(peer: Peer): boolean {
  return peer.record.liveness !== 'dead';
}

/**
 * Adds or replaces a peer. All changes must use this function, because it updates the roster and the count of living
 * peers.
 */
export function put(draft: Edit, peer: Peer): void {
  const { state } = draft;
  const { id } = peer.record;
  const held = state.peers.get(id);
  if (held === undefined) {
    const at = place(state.roster, id);
    state.roster = [...state.roster.slice(0, at), id, ...state.roster.slice(at)];
  }
  state.live += (isLive(peer) ? 1 : 0) - (held !== undefined && isLive(held) ? 1 : 0);
  state.peers.set(id, peer);
}

export function remove(draft: Edit, peer: Peer): void {
  const { state } = draft;
  const { id } = peer.record;
  if (!state.peers.delete(id)) return;
  const at = place(state.roster, id);
  state.roster = [...state.roster.slice(0, at), ...state.roster.slice(at + 1)];
  if (isLive(peer)) state.live -= 1;
  state.rumours.delete(id);
  state.suspects.delete(id);
}

/** Number of living nodes, including this one. */
export function liveSize(draft: Edit): number {
  return draft.state.live + 1;
}

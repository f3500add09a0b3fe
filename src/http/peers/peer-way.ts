import { tryParse } from '../../base/schema.ts';
import { offerSchema } from './messages.ts';
import type { PeerTlsMode } from './peer-tls-mode.ts';

/** How this agent connects to another one. */
export type PeerWay =
  | { readonly kind: 'tls' }
  /** Without encryption. `isExpected`: the operator of the other agent has switched TLS off. */
  | { readonly kind: 'clear'; readonly reason: string; readonly isExpected: boolean }
  /** The agent answers, but may not be asked without TLS. */
  | { readonly kind: 'blocked'; readonly reason: string }
  | { readonly kind: 'silent' };

/** What the other agent says without TLS about its TLS port. */
export type PeerOffer =
  /** Signed with the cluster key. */
  | { readonly kind: 'port'; readonly port: number }
  /** Signed with the cluster key. */
  | { readonly kind: 'none'; readonly reason: string; readonly isExpected: boolean }
  /** Not signed, so it proves nothing. */
  | { readonly kind: 'refusal' }
  | { readonly kind: 'silence' };

export interface Attempt {
  readonly mode: Exclude<PeerTlsMode, 'off'>;
  readonly offer: PeerOffer;
  /** Why no connection over TLS was possible; null: it was. */
  readonly failure: string | null;
  /** TLS to this node has worked before. */
  readonly hasWorked: boolean;
}

/**
 * Decides how to connect after an attempt. Whoever controls the network can block the TLS port, but cannot sign an
 * answer. So an agent that says that it has no TLS is believed, and a blocked port leads to a connection without
 * encryption only if TLS has never worked with this node, as in a cluster whose firewall does not know the port yet.
 */
export function chooseWay({ mode, offer, failure, hasWorked }: Attempt): PeerWay {
  if (failure === null) return { kind: 'tls' };
  switch (offer.kind) {
    case 'silence':
      return { kind: 'silent' };
    case 'refusal':
      return { kind: 'blocked', reason: `no connection over TLS: ${failure}` };
    case 'none': {
      const { reason, isExpected } = offer;
      return mode === 'auto'
        ? { kind: 'clear', reason, isExpected }
        : { kind: 'blocked', reason: `${reason}, and --peer-tls required allows nothing else` };
    }
    case 'port': {
      const reason = `no connection to its TLS port ${offer.port}, which a firewall may block: ${failure}`;
      if (mode === 'required') return { kind: 'blocked', reason };
      return hasWorked
        ? { kind: 'blocked', reason: `${reason}; TLS has worked before, so nothing is sent without it` }
        : { kind: 'clear', reason, isExpected: false };
    }
    default:
      return offer satisfies never;
  }
}

/**
 * Reads the offer from a signed answer to GET /status. It names the node, so the answer of
 * another node of the cluster cannot take its place. `id` null: the node at this address is not known yet.
 */
export function offerOf(status: unknown, id: string | null): PeerOffer {
  const told = tryParse(offerSchema, status);
  if (told === undefined || (id !== null && told.id !== id)) return { kind: 'refusal' };
  const { port, problem } = told.peer_tls ?? {};
  if (typeof port === 'number') return { kind: 'port', port };
  return typeof problem === 'string'
    ? { kind: 'none', reason: problem, isExpected: false }
    : { kind: 'none', reason: 'TLS is switched off there (--peer-tls off)', isExpected: true };
}

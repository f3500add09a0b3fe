import { route } from '../../http/implement.ts';
import { askPeer } from '../../http/peers/ask-peer.ts';
import { type JsonReply, json, problem, type Route } from '../../http/route.ts';
import { askMembers, valueOrReason } from '../../verwalter/ask-hosts.ts';
import type { Peers } from '../../verwalter/ports.ts';
import { peersContract as contract } from './contract.ts';
import type { LeaderHttp } from './leader.ts';

export interface RenderEverywhereOptions {
  readonly peers: Pick<Peers, 'self' | 'members'>;
  readonly http: Pick<LeaderHttp, 'postOnce'>;
}

interface Rendered {
  /** By hostname: "ok", or a reason. */
  readonly nodes: Readonly<Record<string, string>>;
  /** Absent: no node has failed. */
  readonly error?: string;
}

/** The request only starts the render and does not wait for it. */
const timeoutMs = 3_000;
const maxBytes = 4096;

/** Asks every other node that gossip has not declared dead to render everything again. This node has already started. */
export async function renderEverywhere({ peers, http }: RenderEverywhereOptions): Promise<JsonReply<Rendered>> {
  const replies = await askMembers(peers.members(), {
    other: ({ addr }) =>
      askPeer(http, contract, 'POST /v1/peer/force_render_all', { addr, timeoutMs, maxBytes, isOnce: true }),
    lostText: 'dead',
  });
  const nodes = [
    [peers.self.hostname, 'ok'] as const,
    ...replies.map((reply) => [reply.host.hostname, valueOrReason(reply)] as const),
  ];
  const failed = nodes.filter(([, words]) => words !== 'ok').map(([hostname, words]) => `${hostname}: ${words}`);
  const answer = { nodes: Object.fromEntries(nodes.sort(([a], [b]) => (a < b ? -1 : 1))) };
  return json(failed.length === 0 ? answer : { ...answer, error: `not on all hosts: ${failed.join('; ')}` });
}

/** The endpoint for render requests from other nodes. */
export function renderPeerRoute(forceRender: () => void): Route {
  return route(contract, 'POST /v1/peer/force_render_all', ({ principal }) => {
    // The signing agent has checked the token. Without a cluster key, anybody could claim to be an agent.
    if (principal !== 'cluster')
      return problem(403, 'agents without a cluster key pass on nothing: ask each host itself');
    forceRender();
    return json('ok' as const);
  });
}

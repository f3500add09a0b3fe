import { type HttpReply, json, problem, type Route } from '../../http/route.ts';
import { askMembers, valueOrReason } from '../../verwalter/ask-hosts.ts';
import type { Peers } from '../../verwalter/ports.ts';
import type { LeaderHttp } from './leader.ts';

export interface RenderEverywhereOptions {
  readonly peers: Pick<Peers, 'self' | 'members'>;
  readonly http: Pick<LeaderHttp, 'postOnce'>;
}

const peerPath = '/v1/peer/force_render_all';
/** The request only starts the render and does not wait for it. */
const timeoutMs = 3_000;
const maxBytes = 4096;

/**
 * Asks every other node that gossip has not declared dead to render everything again. This node has already started.
 * Responds with {"nodes": {HOST: "ok" or a reason}}, plus `error` if any node failed.
 */
export async function renderEverywhere({ peers, http }: RenderEverywhereOptions): Promise<HttpReply> {
  const replies = await askMembers(peers.members(), {
    other: ({ addr }) => http.postOnce(addr, peerPath, {}, timeoutMs, maxBytes).then(() => 'ok'),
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
  return {
    method: 'POST',
    path: peerPath,
    access: 'cluster',
    summary: 'another agent was asked to render all roles of all hosts again',
    handle({ principal }) {
      // The signing agent has checked the token. Without a cluster key, anybody could claim to be an agent.
      if (principal !== 'cluster')
        return problem(403, 'agents without a cluster key pass on nothing: ask each host itself');
      forceRender();
      return json('ok');
    },
  };
}

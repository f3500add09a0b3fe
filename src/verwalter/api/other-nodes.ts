import type { HttpReply, HttpRequest, Reply } from '../../http/route.ts';

/** Operations that the agent provides to verwalter's routes, so that a client can use any node. */
export interface OtherNodes {
  /**
   * Forwards a request for `path` to the leader, which may take `waitMs`. Returns null if this node is the leader,
   * knows no leader, or received the request from a node that considers it the leader.
   */
  askLeader(path: string, request: HttpRequest, waitMs: number): Promise<HttpReply> | null;
  /** Asks all other nodes to render everything again. */
  renderAll(): Promise<HttpReply>;
}

/** Another node has made the reply for the same endpoint, so it is passed on as it is. */
export function relayed(reply: Promise<HttpReply>): Promise<Reply<never>> {
  return reply as Promise<Reply<never>>;
}

import type { HttpReply, HttpRequest } from '../../http/route.ts';

/** What the agent adds to verwalter's routes, so that a client can ask any node. */
export interface OtherNodes {
  /**
   * Has the leader answer a request to `path`, which may take `waitMs`. Null: this node leads itself, knows no leader, or
   * was asked by another node that took it for the leader.
   */
  askLeader(path: string, request: HttpRequest, waitMs: number): Promise<HttpReply> | null;
  /** Has all other nodes render everything again. */
  renderAll(): Promise<HttpReply>;
}

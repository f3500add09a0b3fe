import { type HttpReply, type HttpRequest, json, problem, type Route } from '../http/route.ts';
import type { OtherNodes } from '../verwalter/api/other-nodes.ts';
import type { Peers } from '../verwalter/ports.ts';

/** How one agent asks another; rejects with an error whose `status` is the other's refusal, if it gave one. */
export interface LeaderHttp {
  getJson(addr: string, path: string, timeoutMs: number, maxBytes: number): Promise<unknown>;
  /** Never sends twice. */
  postOnce(addr: string, path: string, body: unknown, timeoutMs: number, maxBytes: number): Promise<unknown>;
}

export interface LeaderOptions {
  readonly peers: Pick<Peers, 'members' | 'leadership'>;
  readonly http: LeaderHttp;
}

const peerPath = '/v1/peer/action';
/** What other agents may pass on. */
const passedPaths: readonly unknown[] = ['/v1/action', '/v1/wait_action', '/v1/guard'];
/** For the way there and back. */
const graceMs = 5_000;
/** An answer of the scheduler; more is no answer to a button. */
const mostBytes = 256 * 1024;

/**
 * Passes requests on to the leader, authenticated as a peer. A page talks to one agent only, and a browser drops the token
 * where a redirect leads to another origin, so a 307 would not do.
 */
export function leaderAsker({ peers, http }: LeaderOptions): OtherNodes['askLeader'] {
  return (path, request, waitMs) => {
    const leadership = peers.leadership();
    if (request.passedOn === true || leadership.role !== 'follower') return null;
    const addr = peers.members().find(({ id }) => id === leadership.leaderId)?.addr;
    if (addr === undefined) return null;
    if (request.method === 'GET')
      return replyOf(http.getJson(addr, path, waitMs + graceMs, mostBytes).then((value) => json(value)));
    const body = {
      path,
      action: request.body,
      principal: request.principal,
      address: request.remoteAddress,
      idempotencyKey: request.idempotencyKey,
      deadline: String(waitMs / 1000),
    };
    return replyOf(http.postOnce(addr, peerPath, body, waitMs + graceMs, mostBytes));
  };
}

/** Where the leader takes what other agents pass on; `routes` answer it. */
export function passedOnRoute(routes: readonly Route[]): Route {
  return {
    method: 'POST',
    path: peerPath,
    access: 'cluster',
    summary: 'actions that other agents pass on to the leader',
    async handle(request) {
      // Whoever signs has looked at a token; on a machine without a key anybody could say so.
      if (request.principal !== 'cluster')
        return problem(403, 'agents without a cluster key pass on no actions: send it to the leader itself');
      const { path, action, ...told } = (request.body ?? {}) as Readonly<Record<string, unknown>>;
      const route = passedPaths.includes(path) ? routes.find((each) => each.path === path) : undefined;
      if (route === undefined || action === undefined) return problem(400, 'the body is {"path": …, "action": JSON}');
      const passed: HttpRequest = {
        ...request,
        path: route.path,
        body: action,
        passedOn: true,
        principal: textOr(told.principal, request.principal),
        remoteAddress: textOr(told.address, request.remoteAddress),
        idempotencyKey: textOr(told.idempotencyKey, request.idempotencyKey),
        deadline: textOr(told.deadline, request.deadline),
      };
      return json(await route.handle(passed));
    },
  };
}

function textOr<T>(value: unknown, otherwise: T): string | T {
  return typeof value === 'string' ? value : otherwise;
}

async function replyOf(asked: Promise<unknown>): Promise<HttpReply> {
  try {
    const reply = await asked;
    if (isReply(reply)) return reply;
    return problem(502, 'the leader’s answer is not understood; do all agents have the same version?');
  } catch (error) {
    const text = `asking the leader: ${error instanceof Error ? error.message : String(error)}`;
    if (error instanceof Error && 'status' in error && typeof error.status === 'number')
      return problem(error.status, text);
    // It may have died with the action; or, if only the way there is cut, still do it.
    return problem(503, `${text}; look at what there is before you repeat it`);
  }
}

function isReply(value: unknown): value is HttpReply {
  return (
    typeof value === 'object' &&
    value !== null &&
    'status' in value &&
    Number.isInteger(value.status) &&
    'json' in value
  );
}

import { describe, expect, it } from 'vitest';
import { type LeaderHttp, leaderAsker, passedOnRoute } from '../../src/agent/peers/leader.ts';
import { appsPolicy } from '../../src/apps/policy/policy.ts';
import { type HttpReply, type HttpRequest, problem, type Route } from '../../src/http/route.ts';
import type { OtherNodes } from '../../src/verwalter/api/other-nodes.ts';
import { verwalterRoutes } from '../../src/verwalter/api/routes.ts';
import type { StatusContext, StatusViewer } from '../../src/verwalter/api/status-view.ts';
import type { Leadership, Member } from '../../src/verwalter/ports.ts';
import type { Verwalter } from '../../src/verwalter/verwalter.ts';

interface Node {
  readonly routes: readonly Route[];
  readonly seen: unknown[];
  readonly senders: unknown[];
}

const addrs = { a: '127.0.0.1:1', b: '127.0.0.2:1' } as const;
type Name = keyof typeof addrs;
/** Node c is not known to the others yet. */
type Leader = Name | 'c' | null;

/** Two nodes with the answers of verwalter's real routes. Requests between them are function calls. */
function cluster(leader: Leader) {
  const nodes = new Map<string, Node>();
  const call = (
    node: Node,
    method: string,
    target: string,
    body?: unknown,
    more: Partial<HttpRequest> = {},
  ): HttpReply | Promise<HttpReply> => {
    for (const route of node.routes) {
      const match = new RegExp(`^${route.path.replace(/:(\w+)/g, '(?<$1>[^/]+)')}$`).exec(target);
      if (route.method !== method || match === null) continue;
      const request = { method, path: target, query: new URLSearchParams(), params: match.groups ?? {}, body };
      const principal = target.startsWith('/v1/peer/') ? 'cluster' : 'token';
      return route.handle({ ...request, remoteAddress: '', principal, ...more } as HttpRequest);
    }
    return problem(404, 'nothing');
  };
  const send = async (method: string, addr: string, path: string, body?: unknown): Promise<unknown> => {
    const node = nodes.get(addr);
    if (node === undefined) throw new Error('connection refused');
    const reply = await call(node, method, path, JSON.parse(JSON.stringify(body ?? null)));
    if (reply.status !== 200 || !('json' in reply)) {
      throw Object.assign(new Error(`answered ${reply.status}`), { status: reply.status });
    }
    return JSON.parse(JSON.stringify(reply.json));
  };
  const http: LeaderHttp = {
    getJson: (addr, path) => send('GET', addr, path),
    postOnce: (addr, path, body) => send('POST', addr, path, body),
  };
  const node = (name: Name): Node => {
    const seen: unknown[] = [];
    const senders: unknown[] = [];
    const leadership: Leadership =
      leader === null
        ? { role: 'none', epoch: 1 }
        : leader === name
          ? { role: 'leader', epoch: 1 }
          : { role: 'follower', epoch: 1, leaderId: leader, schedule: null };
    const verwalter: Pick<Verwalter, 'policy' | 'schedule' | 'act' | 'actionState' | 'decideHeld'> & {
      status(): { phase: string };
    } = {
      status: () => ({ phase: leadership.role === 'leader' ? 'leading' : 'following' }),
      policy: appsPolicy,
      schedule: () => null,
      async act({ value, wait, deadlineMs, sender, idempotencyKey }) {
        if (leadership.role === 'follower') return { leader: addrs[leadership.leaderId as Name] };
        if (leadership.role === 'none') return { status: 503, value: { error: 'no leader' } };
        seen.push(value);
        senders.push({ ...sender, idempotencyKey, deadlineMs, wait });
        return value === 'bad' ? { status: 422, value: { error: 'bad' } } : { status: 200, value: { registered: 7 } };
      },
      actionState: (id) => (id === 7 && leadership.role === 'leader' ? 'pending' : 'unknown'),
      decideHeld(decision, hash) {
        if (leadership.role !== 'leader') return 'nothing is held';
        seen.push({ decision, hash });
        return null;
      },
    };
    const peers = {
      leadership: () => leadership,
      members: () => [{ id: 'a', addr: addrs.a } as Member, { id: 'b', addr: addrs.b } as Member],
    };
    const others: OtherNodes = {
      askLeader: leaderAsker({ peers, http }),
      renderAll: async () => problem(500, 'not part of this test'),
    };
    const own = verwalterRoutes(verwalter as Verwalter, {} as StatusContext, {} as StatusViewer, others);
    const routes = [...own, passedOnRoute(own)];
    const made = { routes, seen, senders };
    nodes.set(addrs[name], made);
    return made;
  };
  const [a, b] = [node('a'), node('b')];
  return { a, b, call, crash: (name: Name) => nodes.delete(addrs[name]) };
}

describe('actions', () => {
  it('reach the leader from whatever node was asked', async () => {
    const { a, b, call } = cluster('a');
    expect(await call(b, 'POST', '/v1/action', { x: 1 })).toEqual({ status: 200, json: { registered: 7 } });
    expect(await call(a, 'POST', '/v1/action', { x: 2 })).toEqual({ status: 200, json: { registered: 7 } });
    expect(a.seen).toEqual([{ x: 1 }, { x: 2 }]);
    expect(await call(b, 'GET', '/v1/action_is_pending/7')).toEqual({ status: 200, json: { pending: true } });
    expect(await call(b, 'GET', '/v1/action_is_pending/8')).toMatchObject({ status: 404 });
  });

  it('bring along who sent them, from where, with which key and deadline', async () => {
    const { a, b, call } = cluster('a');
    const sent = { principal: 'alice', remoteAddress: '10.0.0.7', idempotencyKey: 'k', deadline: '2' };
    await call(b, 'POST', '/v1/wait_action', { x: 1 }, sent);
    await call(b, 'POST', '/v1/wait_action', { x: 1 }, { query: new URLSearchParams('deadline=3') });
    expect(a.senders).toEqual([
      { principal: 'alice', address: '10.0.0.7', idempotencyKey: 'k', deadlineMs: 2_000, wait: true },
      { principal: 'token', address: '', idempotencyKey: null, deadlineMs: 3_000, wait: true },
    ]);
  });

  it('are refused unless the sender has proven to be a peer', async () => {
    const { a, call } = cluster('a');
    const forwarded = { path: '/v1/action', action: 1, principal: 'alice' };
    expect(await call(a, 'POST', '/v1/peer/action', forwarded, { principal: 'loopback' })).toMatchObject({
      status: 403,
    });
    expect(a.seen).toEqual([]);
  });

  it('bring back the refusal of the scheduler', async () => {
    const { b, call } = cluster('a');
    expect(await call(b, 'POST', '/v1/wait_action', 'bad')).toEqual({ status: 422, json: { error: 'bad' } });
  });

  it('say so when there is no leader, or it is gone', async () => {
    const none = cluster(null);
    expect(await none.call(none.b, 'POST', '/v1/action', 1)).toMatchObject({ status: 503 });
    const stranger = cluster('c');
    expect(await stranger.call(stranger.b, 'POST', '/v1/action', 1)).toEqual(
      problem(503, 'no leader is known at the moment; nothing was queued'),
    );
    const crashed = cluster('a');
    crashed.crash('a');
    expect(await crashed.call(crashed.b, 'POST', '/v1/action', 1)).toMatchObject({
      status: 503,
      json: {
        error: 'asking the leader: connection refused; check the current state before you retry',
        code: 'timeout',
      },
    });
  });

  it('include the decision about a held schedule, which only the leader can take', async () => {
    const { a, b, call } = cluster('a');
    const apply = { decision: 'apply', hash: 'x' };
    expect(await call(b, 'POST', '/v1/guard', apply)).toEqual({ status: 200, json: 'ok' });
    expect(await call(a, 'POST', '/v1/guard', apply)).toEqual({ status: 200, json: 'ok' });
    expect(a.seen).toEqual([apply, apply]);
    expect(await call(b, 'POST', '/v1/guard', undefined)).toMatchObject({ status: 400 });
    const none = cluster(null);
    expect(await none.call(none.b, 'POST', '/v1/guard', apply)).toMatchObject({ status: 409 });
    expect(await call(b, 'POST', '/v1/peer/action', { path: '/v1/guard', action: apply })).toMatchObject({
      json: { status: 409 },
    });
  });

  it('are forwarded only once', async () => {
    const { b, call } = cluster('a');
    const forwarded = { path: '/v1/action', action: 1 };
    expect(await call(b, 'POST', '/v1/peer/action', forwarded)).toMatchObject({
      status: 200,
      json: { status: 503, json: { error: expect.stringContaining('no leader') } },
    });
  });

  it('are not forwarded for other paths', async () => {
    const { a, call } = cluster('a');
    expect(await call(a, 'POST', '/v1/peer/action', { path: '/v1/shutdown', action: 1 })).toMatchObject({
      status: 400,
    });
    expect(await call(a, 'POST', '/v1/peer/action', null)).toMatchObject({ status: 400 });
  });
});

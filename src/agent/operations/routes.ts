// The routes of operations. Each host passes them on to the leader, with the rights of their sender.

import { isDeepStrictEqual } from 'node:util';
import * as v from 'valibot';
import { BadInput, parse } from '../../base/schema.ts';
import { type Grant, refusalFor } from '../../http/access/rights.ts';
import { route } from '../../http/implement.ts';
import { askPeer } from '../../http/peers/ask-peer.ts';
import type { PeerClient } from '../../http/peers/peer-http.ts';
import { type JsonReply, json, problem, type Refusal, RequestFailure, type Route } from '../../http/route.ts';
import { followedLeader } from '../../verwalter/leader.ts';
import type { Peers } from '../../verwalter/ports.ts';
import { noLeaderCode, type OperationSummary, type OperationView, type Subject } from './api.ts';
import { operationsContract as contract } from './contract.ts';
import {
  type Call,
  personSchema,
  type Relayed,
  startSchema,
  summarySchema,
  unwrapped,
  viewSchema,
} from './messages.ts';
import type { Runner, RunnerOptions } from './runner.ts';
import { senderOf } from './sender.ts';
import { type Operation, summaryOf } from './state.ts';

export interface RouteOptions extends Pick<RunnerOptions, 'kinds' | 'records' | 'clock' | 'isLeader'> {
  readonly runner: Runner;
  readonly peers: Pick<Peers, 'members' | 'leadership'>;
  readonly http: Pick<PeerClient, 'postJson'>;
  readonly hasKey: boolean;
  /** Lets another host lead for a while. */
  readonly standAside: () => void;
}

type Outcome = JsonReply<OperationSummary | OperationView> | JsonReply<Refusal>;

const [followMs, changeMs] = [3_000, 15_000];
const maxReplyBytes = 1024 * 1024;

export function operationRoutes(options: RouteOptions): readonly Route[] {
  return [
    route(contract, 'GET /v1/operations', () => json({ operations: options.runner.list().map(summaryOf) })),
    route(contract, 'POST /v1/operations', ({ body, raw }) =>
      passOn(options, { ...senderOf(raw), verb: 'start', id: '', from: 0, body }, summarySchema),
    ),
    route(contract, 'GET /v1/operations/:id', ({ params: { id }, query: { from }, raw }) =>
      passOn(options, { ...senderOf(raw), verb: 'follow', id, from }, viewSchema),
    ),
    route(contract, 'POST /v1/operations/:id/cancel', ({ params: { id }, body, raw }) =>
      passOn(options, { ...senderOf(raw), verb: 'cancel', id, from: 0, body }, summarySchema),
    ),
    route(contract, 'POST /v1/peer/operations', async ({ principal, body }) => {
      if (principal !== 'cluster') return problem(403, 'agents without a cluster key pass on no operations');
      return json(options.isLeader() ? await perform(options, body) : null);
    }),
  ];
}

async function passOn<S extends v.GenericSchema>(options: RouteOptions, call: Call, answer: S): Promise<Relayed<S>> {
  const { peers, http, records, isLeader, hasKey } = options;
  if (isLeader()) return unwrapped(answer, await perform(options, call));
  const leader = followedLeader(peers);
  if (leader && !hasKey)
    return problem(409, `agents without a cluster key pass on no operations: ask the leader ${leader.hostname} itself`);
  const addr = leader?.addr;
  const request = { body: call, timeoutMs: call.verb === 'follow' ? followMs : changeMs, maxBytes: maxReplyBytes };
  const reply =
    addr &&
    (await askPeer(http, contract, 'POST /v1/peer/operations', { ...request, addr })
      .then((relayed) => relayed && unwrapped(answer, relayed))
      .catch(() => null));
  if (reply) return reply;
  if (call.verb === 'follow') return unwrapped(answer, await perform(options, call));
  // A host of a minority says so at once.
  if (addr === undefined) await records.refresh();
  return problem(503, 'no leader answers at the moment. See:  stellwerk operations', noLeaderCode);
}

async function perform(options: RouteOptions, call: Call): Promise<Outcome> {
  try {
    if (call.verb === 'start') return await start(options, call);
    const operation = await named(options, call.id);
    const { grant } = call;
    // The errors of a database can quote its rows, so the right to read logs is not enough.
    const refusal = call.verb === 'follow' ? refusalFor(grant, operation.app) : changeRefusal(grant, operation);
    if (refusal !== null) return problem(403, refusal);
    if (call.verb === 'follow') return json(options.runner.view(operation, call.from));
    await options.runner.cancel(call.id, personOf(call));
    return json(summaryOf(await named(options, call.id)));
  } catch (error) {
    if (error instanceof BadInput) return problem(400, error.message);
    if (!(error instanceof RequestFailure)) throw error;
    const others = options.peers.members().filter(({ liveness }) => liveness === 'alive');
    if (call.verb !== 'start' || error.reply.status !== 507 || others.length < 2) return error.reply;
    // A drain must still be possible when the disk of the leader is full, and the others can store it without this host.
    options.standAside();
    return problem(503, `the leader cannot store the operation: ${error.message}`, noLeaderCode);
  }
}

async function named({ runner, records }: RouteOptions, id: string): Promise<Operation> {
  const find = () => runner.list().find((each) => each.id === id);
  const found = find() ?? (await records.refresh().then(find));
  if (found === undefined) throw new RequestFailure(404, `there is no operation ${id}. See:  stellwerk operations`);
  return found;
}

async function start(options: RouteOptions, call: Call): Promise<Outcome> {
  const { kinds, runner, clock } = options;
  const { principal, grant, body } = call;
  const { id, kind: name } = parse(startSchema, body);
  const kind = Object.hasOwn(kinds, name) ? await kinds[name]?.() : undefined;
  if (kind === undefined) return problem(400, `kind: expected one of ${Object.keys(kinds).join(', ')}`);
  const { input } = parse(v.object({ input: kind.input }), body);
  const subject = kind.subject(input);
  const refusal = changeRefusal(grant, subject);
  if (refusal !== null) return problem(403, refusal);
  const wanted: Operation = {
    ...{ id, kind: name, ...subject, title: kind.title(input), input },
    ...{ by: personOf(call), starter: { principal, grant }, startedMs: Math.round(clock.wallMs()) },
    ...{ steps: [], lines: [], from: 0, checkpoint: null, claim: null, activeMs: clock.wallMs() },
    ...{ cancelledBy: null, isCancelled: false, exit: null, error: null, endedMs: null },
  };
  const result = await runner.start(wanted, (running) => (kind.isSame ?? isDeepStrictEqual)(running, input));
  return 'code' in result ? json(result, 409) : json(summaryOf(result));
}

function changeRefusal(grant: Grant, { app }: Subject): string | null {
  if (app !== undefined) return refusalFor(grant, app);
  return grant.role === 'admin' ? null : 'this needs an administrator';
}

/** The token of a host names no person. */
function personOf({ principal, body }: Call): string {
  const { by } = parse(personSchema, body ?? {});
  return principal === 'token' && by !== undefined ? by.slice(0, 64) : principal;
}

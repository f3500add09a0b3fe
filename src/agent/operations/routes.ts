// The routes of operations. Each host passes them on to the leader, with the rights of their sender.
import { isDeepStrictEqual } from 'node:util';
import { errorText } from '../../base/error-text.ts';
import { isObject } from '../../base/json.ts';
import { type Grant, refusalFor } from '../../http/access/rights.ts';
import type { PeerClient } from '../../http/peers/peer-http.ts';
import { failable, type HttpReply, json, problem, RequestFailure, type Route } from '../../http/route.ts';
import { followedLeader } from '../../verwalter/leader.ts';
import type { Peers } from '../../verwalter/ports.ts';
import { noLeaderCode, type OperationsView, operationsPath, type Subject } from './api.ts';
import type { Runner, RunnerOptions } from './runner.ts';
import { bytesOf, maxStateBytes, type Operation, type Starter, summaryOf } from './state.ts';

export interface RouteOptions extends Pick<RunnerOptions, 'kinds' | 'records' | 'clock' | 'isLeader'> {
  readonly runner: Runner;
  readonly peers: Pick<Peers, 'members' | 'leadership'>;
  readonly http: Pick<PeerClient, 'postJson'>;
  readonly hasKey: boolean;
  /** Lets another host lead for a while. */
  readonly standAside: () => void;
}

/** Each can be repeated. */
interface Call extends Starter {
  readonly verb: 'start' | 'follow' | 'cancel';
  readonly id: string;
  readonly from: number;
  readonly body: unknown;
}

const peerPath = '/v1/peer/operations';
const [followMs, changeMs] = [3_000, 15_000];
const maxReplyBytes = 1024 * 1024;

export function operationRoutes(options: RouteOptions): readonly Route[] {
  const route = (verb: Call['verb'], path: string, summary: string): Route => ({
    ...(verb === 'follow' ? { method: 'GET', unshared: true } : { method: 'POST' }),
    path: operationsPath + path,
    access: 'act',
    byRole: true,
    summary,
    handle: failable(async ({ principal, grant, params: { id = '' }, query, body }) => {
      const from = Number(query.get('from') ?? 0);
      if (!Number.isSafeInteger(from) || from < 0) return problem(400, 'from: expected the number of a line');
      if (grant === undefined) return problem(401, 'this needs the token');
      return passOn(options, { verb, principal, grant, id, from, body });
    }),
  });
  return [
    {
      method: 'GET',
      path: operationsPath,
      access: 'read',
      summary: 'the running and the recent long operations',
      handle: () => json({ operations: options.runner.list().map(summaryOf) } satisfies OperationsView),
    },
    route('start', '', '{"id", "kind", "input"} → starts an operation, or names an equal one that runs'),
    route('follow', '/:id', 'the steps, progress, output and result of an operation; ?from=LINE'),
    route('cancel', '/:id/cancel', 'asks an operation to end'),
    {
      method: 'POST',
      path: peerPath,
      access: 'cluster',
      summary: 'requests for operations that other agents pass on to the leader',
      async handle({ principal, body }) {
        if (principal !== 'cluster') return problem(403, 'agents without a cluster key pass on no operations');
        return json(options.isLeader() ? await perform(options, body as Call) : null);
      },
    },
  ];
}

async function passOn(options: RouteOptions, call: Call): Promise<HttpReply> {
  const { peers, http, records, isLeader, hasKey } = options;
  if (isLeader()) return perform(options, call);
  const leader = followedLeader(peers);
  if (leader && !hasKey)
    return problem(409, `agents without a cluster key pass on no operations: ask the leader ${leader.hostname} itself`);
  const addr = leader?.addr;
  const timeoutMs = call.verb === 'follow' ? followMs : changeMs;
  const reply = addr && (await http.postJson(addr, peerPath, call, timeoutMs, maxReplyBytes).catch(() => null));
  if (reply) return reply as HttpReply;
  if (call.verb === 'follow') return perform(options, call);
  // A host of a minority says so at once.
  if (addr === undefined) await records.refresh();
  return json({ error: 'no leader answers at the moment. See:  stellwerk operations', code: noLeaderCode }, 503);
}

async function perform(options: RouteOptions, call: Call): Promise<HttpReply> {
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
    if (!(error instanceof RequestFailure)) throw error;
    const others = options.peers.members().filter(({ liveness }) => liveness === 'alive');
    if (call.verb !== 'start' || error.reply.status !== 507 || others.length < 2) return error.reply;
    // A drain must still be possible when the disk of the leader is full, and the others can store it without this host.
    options.standAside();
    return json({ error: `the leader cannot store the operation: ${error.message}`, code: noLeaderCode }, 503);
  }
}

async function named({ runner, records }: RouteOptions, id: string): Promise<Operation> {
  const find = () => runner.list().find((each) => each.id === id);
  const found = find() ?? (await records.refresh().then(find));
  if (found === undefined) throw new RequestFailure(404, `there is no operation ${id}. See:  stellwerk operations`);
  return found;
}

async function start(options: RouteOptions, call: Call): Promise<HttpReply> {
  const { kinds, runner, clock } = options;
  const { principal, grant, body } = call;
  const { id, kind: name, input: given } = isObject(body) ? body : {};
  if (typeof id !== 'string' || !/^[0-9a-f]{12}$/.test(id)) return problem(400, 'id: expected 12 hex digits');
  const kind = typeof name === 'string' && Object.hasOwn(kinds, name) ? await kinds[name]?.() : undefined;
  if (typeof name !== 'string' || kind === undefined)
    return problem(400, `kind: expected one of ${Object.keys(kinds).join(', ')}`);
  if (!isObject(given) || bytesOf(given) > maxStateBytes)
    return problem(400, `input: expected an object of at most ${maxStateBytes} bytes`);
  let input: unknown;
  try {
    input = JSON.parse(JSON.stringify(kind.read(given)));
  } catch (error) {
    return problem(400, `input: ${errorText(error)}`);
  }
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
  return principal === 'token' && isObject(body) && typeof body.by === 'string' ? body.by.slice(0, 64) : principal;
}

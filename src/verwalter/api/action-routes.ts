import { isDeeper, isObject, type JsonObject } from '../../base/json.ts';
import { covers } from '../../http/access/covered-roles.ts';
import { actionHeader } from '../../http/answers/answer.ts';
import { failable, type HttpReply, type HttpRequest, problem, type Route } from '../../http/route.ts';
import { defaultDeadlineMs, longestDeadlineMs } from '../actions/action-tracker.ts';
import type { Policy } from '../policy.ts';
import type { Verwalter } from '../verwalter.ts';
import type { OtherNodes } from './other-nodes.ts';

const keyPattern = /^[\x21-\x7e]{1,255}$/;

/** An action is a part of the scheduler's input, whose tables may nest 100 levels deep. */
const maxActionNesting = 64;

/** Routes that request actions from the scheduler. */
export function actionRoutes(
  verwalter: Pick<Verwalter, 'act' | 'schedule' | 'policy'> & { status(): { readonly phase: string } },
  others: OtherNodes | null,
): readonly Route[] {
  const action = (path: string, summary: string, wait: boolean): Route => ({
    method: 'POST',
    path,
    access: 'act',
    byRole: true,
    summary,
    handle: failable(async (request) => {
      const { body, principal, remoteAddress: address, idempotencyKey = null } = request;
      if (body === undefined) return problem(415, 'an action is JSON, sent as application/json');
      if (isDeeper(body, maxActionNesting)) {
        return problem(400, `nested too deeply; an action has at most ${maxActionNesting} levels`);
      }
      const { policy } = verwalter;
      const schedule = verwalter.schedule()?.data;
      const refused = roleProblem(request, policy, schedule) ?? policy.refusal(request, schedule);
      if (refused !== null) return problem(403, refused);
      const deadlineMs = deadlineOf(request);
      if (typeof deadlineMs === 'string') return problem(400, deadlineMs);
      if (idempotencyKey !== null && !keyPattern.test(idempotencyKey)) {
        return problem(400, 'Idempotency-Key: 1 to 255 visible ASCII characters');
      }
      const sender = { principal, address };
      const value = policy.actionOf(request, schedule);
      const completed = verwalter.status().phase === 'leading' ? await policy.complete?.(value) : undefined;
      const reply = await verwalter.act({
        value: completed ?? value,
        sent: value,
        wait,
        deadlineMs,
        sender,
        idempotencyKey,
      });
      if (!('leader' in reply)) return replyOf(reply.status, reply.value, reply.id);
      if (others === null) return { status: 307, location: `http://${reply.leader}${path}` };
      return others.askLeader(path, { ...request, body: value }, deadlineMs) ?? noLeader;
    }),
  });
  const more = '?deadline=SECONDS, header Idempotency-Key';
  return [
    action('/v1/action', `queue an action for the scheduler; answers with its id; ${more}`, false),
    action('/v1/wait_action', `queue an action and wait for the scheduler’s answer; ${more}`, true),
  ];
}

const noLeader = problem(503, 'no leader is known at the moment; nothing was queued');

function replyOf(status: number, value: unknown, id: number | undefined): HttpReply {
  return {
    status,
    json: value,
    ...(id === undefined ? {} : { headers: { [actionHeader]: String(id) } }),
  };
}

/** Returns the deadline in ms, or an error text. */
export function deadlineOf({ query, deadline }: Pick<HttpRequest, 'query' | 'deadline'>): number | string {
  const text = query.get('deadline') ?? deadline;
  if (text === undefined) return defaultDeadlineMs;
  const ms = /^\d+(\.\d+)?$/.test(text) ? Number(text) * 1000 : Number.NaN;
  if (ms > 0 && ms <= longestDeadlineMs) return Math.ceil(ms);
  return `deadline: seconds, more than 0 and at most ${longestDeadlineMs / 1000}, not "${text}"`;
}

/** A token limited to certain roles may only send buttons of those roles. */
function roleProblem({ grant, body }: HttpRequest, policy: Policy, schedule: JsonObject | undefined): string | null {
  const allowed = grant?.schedulerRoles ?? null;
  if (allowed === null) return null;
  const may = `you may act on ${allowed.join(', ')} only`;
  if (!isObject(body) || !isObject(body.button) || Object.keys(body).length !== 1) {
    return `${may}: {"button": {"role": …}} and nothing else`;
  }
  const { role } = body.button;
  if (typeof role !== 'string') return may;
  const inherits = policy.mayInheritRights(role, schedule) && allowed.some((each) => covers(each, role));
  return allowed.includes(role) || inherits ? null : may;
}

import { isDeeper, isObject, type Json } from '../../base/json.ts';
import { covers } from '../../http/access/covered-roles.ts';
import { actionHeader } from '../../http/answers/answer.ts';
import { type HttpReply, type HttpRequest, problem, type Route } from '../../http/route.ts';
import { defaultDeadlineMs, longestDeadlineMs } from '../actions/action-desk.ts';
import type { Verwalter } from '../verwalter.ts';
import type { OtherNodes } from './other-nodes.ts';

const keyPattern = /^[\x21-\x7e]{1,255}$/;

/** An action is a part of the scheduler's input, whose tables may nest 100 levels deep. */
const maxActionNesting = 64;

/** Routes that request actions from the scheduler. */
export function actionRoutes(
  verwalter: Pick<Verwalter, 'act' | 'schedule'>,
  others: OtherNodes | null,
): readonly Route[] {
  const action = (path: string, summary: string, wait: boolean): Route => ({
    method: 'POST',
    path,
    access: 'act',
    byRole: true,
    summary,
    async handle(request) {
      const { body, principal, remoteAddress: address, idempotencyKey = null } = request;
      if (body === undefined) return problem(415, 'an action is JSON, sent as application/json');
      if (isDeeper(body, maxActionNesting)) {
        return problem(400, `nested too deeply; an action has at most ${maxActionNesting} levels`);
      }
      const refused =
        roleProblem(request, verwalter.schedule()?.data) ?? adminProblem(request, verwalter.schedule()?.data);
      if (refused !== null) return problem(403, refused);
      const deadlineMs = deadlineOf(request);
      if (typeof deadlineMs === 'string') return problem(400, deadlineMs);
      if (idempotencyKey !== null && !keyPattern.test(idempotencyKey)) {
        return problem(400, 'Idempotency-Key: 1 to 255 visible ASCII characters');
      }
      const sender = { principal, address };
      const value = withSenderRoles(request, verwalter.schedule()?.data);
      const reply = await verwalter.act({ value, wait, deadlineMs, sender, idempotencyKey });
      if (!('leader' in reply)) return replyOf(reply.status, reply.value, reply.id);
      if (others === null) return { status: 307, location: `http://${reply.leader}${path}` };
      return others.askLeader(path, { ...request, body: value }, deadlineMs) ?? noLeader;
    },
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

/** These roles of stellwerk/apps affect all apps. Other schedulers may use the same names for ordinary roles. */
function adminProblem({ grant, body }: HttpRequest, schedule: unknown): string | null {
  const role = isObject(body) && isObject(body.button) ? body.button.role : null;
  if ((role !== 'hosts' && role !== 'router') || grant === undefined || grant.role === 'admin') return null;
  return mayRunApps(schedule) ? `the role ${role} needs an administrator’s token` : null;
}

function mayRunApps(schedule: unknown): boolean {
  return !isObject(schedule) || (isObject(schedule.state) && 'stellwerk/apps' in schedule.state);
}

/**
 * A release can claim addresses of other apps, so stellwerk/apps must know on which apps its sender may act. A limited
 * token cannot send this field itself. The agent that has checked the token adds it, and the leader keeps it.
 */
function withSenderRoles({ grant, body, passedOn }: HttpRequest, schedule: unknown): Json {
  if (passedOn === true || !isObject(body) || !isObject(body.button)) return body as Json;
  const claims = ['deploy', 'plan', 'rollback'].includes(String(body.button.action));
  return claims && mayRunApps(schedule) ? { ...body, sender_roles: grant?.schedulerRoles ?? 'all' } : body;
}

/** A token limited to certain roles may only send buttons of those roles. */
function roleProblem({ grant, body }: HttpRequest, schedule: unknown): string | null {
  const allowed = grant?.schedulerRoles ?? null;
  if (allowed === null) return null;
  const may = `this token may act on ${allowed.join(', ')} only`;
  if (!isObject(body) || !isObject(body.button) || Object.keys(body).length !== 1) {
    return `${may}: {"button": {"role": …}} and nothing else`;
  }
  const { role } = body.button;
  if (typeof role !== 'string') return may;
  return allowed.includes(role) || (mayBeStage(role, schedule) && allowed.some((each) => covers(each, role)))
    ? null
    : may;
}

/** The role `web_admin` of another scheduler is no stage of `web`. */
function mayBeStage(role: string, schedule: unknown): boolean {
  if (!isObject(schedule) || !mayRunApps(schedule)) return false;
  const known = isObject(schedule.roles) ? schedule.roles[role] : undefined;
  return known === undefined || (isObject(known) && known.template === 'stellwerk/app');
}

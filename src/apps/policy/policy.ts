// What verwalter must know about `stellwerk/apps`: when it wakes, what it must keep, and who may send which of its actions.
import { isObject, type Json } from '../../base/json.ts';
import type { HttpRequest } from '../../http/route.ts';
import type { Policy } from '../../verwalter/policy.ts';
import { droppedApps, keepApps } from './dropped.ts';
import { appsLibrary } from './library.ts';

export const appsPolicy: Policy = {
  library: appsLibrary,
  wakeMs({ state }) {
    const apps = isObject(state) ? state['stellwerk/apps'] : undefined;
    return isObject(apps) && typeof apps.wake === 'number' ? apps.wake : undefined;
  },
  dropped: droppedApps,
  keep: keepApps,
  mayInheritRights: mayBeStage,
  refusal: adminProblem,
  actionOf: withSenderRoles,
};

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

/** The role `web_admin` of another scheduler is no stage of `web`. */
function mayBeStage(role: string, schedule: unknown): boolean {
  if (!isObject(schedule) || !mayRunApps(schedule)) return false;
  const known = isObject(schedule.roles) ? schedule.roles[role] : undefined;
  return known === undefined || (isObject(known) && known.template === 'stellwerk/app');
}

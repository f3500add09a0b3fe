import { pathOf } from '../../http/endpoint.ts';
import { route } from '../../http/implement.ts';
import { json, problem, type Route } from '../../http/route.ts';
import { scheduleReplies } from '../schedule/fetch.ts';
import type { Verwalter } from '../verwalter.ts';
import { actionRoutes } from './action-routes.ts';
import { verwalterContract as contract } from './contract.ts';
import { healthRoutes } from './health-routes.ts';
import { type OtherNodes, relayed } from './other-nodes.ts';
import { queryRoutes } from './query-routes.ts';
import { type StatusContext, type StatusViewer, statusViewer } from './status-view.ts';

export function verwalterRoutes(
  verwalter: Verwalter,
  context: StatusContext,
  viewer: StatusViewer = statusViewer(verwalter, context),
  others: OtherNodes | null = null,
): Route[] {
  const scheduleReply = scheduleReplies();
  return [
    route(contract, 'GET /v1/status', () => json(viewer.view())),
    ...healthRoutes(verwalter, viewer, context),
    route(contract, 'GET /v1/schedule', () => {
      const schedule = verwalter.schedule();
      return schedule === null ? problem(404, 'this host knows no schedule yet') : json(schedule);
    }),
    route(contract, 'GET /v1/schedule/:hash', ({ params, query: { since } }) => {
      const schedule = verwalter.scheduleByHash(params.hash);
      if (schedule === null) return problem(404, 'this host does not hold that schedule');
      return json(scheduleReply(schedule, since === undefined ? null : verwalter.scheduleByHash(since)));
    }),
    route(contract, 'GET /v1/scheduler_input', () => {
      const input = verwalter.lastInput();
      return input === null ? problem(404, 'this host has not led a round') : json(input);
    }),
    route(contract, 'GET /v1/scheduler_debug_info', () => {
      const log = verwalter.lastLog();
      if (log === null) return problem(404, 'this host has not led a round');
      return { status: 200, text: log, contentType: 'text/plain; charset=utf-8' };
    }),
    ...queryRoutes(verwalter),
    route(contract, 'GET /v1/render_logs', () => json(verwalter.renderLogNames())),
    route(contract, 'GET /v1/render_log', ({ query }) => ({
      status: 200,
      text: `${verwalter.renderLog(query.role).join('\n')}\n`,
      contentType: 'text/plain; charset=utf-8',
    })),
    route(contract, 'GET /v1/pending_actions', () =>
      json(Object.fromEntries(verwalter.pendingActions().map(({ id, value }) => [String(id), value]))),
    ),
    route(contract, 'GET /v1/action_is_pending/:id', ({ params, raw }) => {
      const asked = others?.askLeader(pathOf('GET /v1/action_is_pending/:id', { params }), raw, 0);
      if (asked) return relayed(asked);
      const what = verwalter.actionState(Number(params.id));
      if (what === 'unknown')
        return problem(404, 'this host holds no such action: it was refused or lost with its leader');
      return json({ pending: what === 'pending' });
    }),
    ...actionRoutes(verwalter, others),
    route(contract, 'POST /v1/guard', ({ body, raw }) => {
      const asked = others?.askLeader(pathOf('POST /v1/guard'), raw, 0);
      if (asked) return relayed(asked);
      const refused = verwalter.decideHeld(body.decision, body.hash);
      return refused === null ? json('ok' as const) : problem(409, refused);
    }),
    route(contract, 'POST /v1/force_render_all', ({ query }) => {
      verwalter.forceRender();
      return others !== null && query.nodes === 'all' ? relayed(others.renderAll()) : json('ok' as const);
    }),
  ];
}

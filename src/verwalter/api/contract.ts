import * as v from 'valibot';
import type { Json, JsonObject } from '../../base/json.ts';
import { anyJson, whole } from '../../base/schema.ts';
import { noJson, numeral, typed } from '../../http/declare.ts';
import type { Contract } from '../../http/endpoint.ts';
import { longestDeadlineMs } from '../actions/action-tracker.ts';
import type { AuditRecord } from '../log/stored.ts';
import type { Explained } from '../schedule/explain.ts';
import type { ScheduleReply } from '../schedule/fetch.ts';
import type { Schedule } from '../schedule/schedule.ts';
import type { StatusView } from './status-view.ts';

const longestDeadlineSeconds = longestDeadlineMs / 1000;
export const deadlineRule = `seconds, more than 0 and at most ${longestDeadlineSeconds}`;
/** The header X-Deadline has the same form as the parameter. */
export const deadlineSeconds = numeral(
  v.pipe(v.number(deadlineRule), v.gtValue(0, deadlineRule), v.maxValue(longestDeadlineSeconds, deadlineRule)),
);

const action = {
  access: 'act',
  byRole: true,
  query: { deadline: v.optional(deadlineSeconds) },
  body: v.pipe(
    v.unknown(),
    v.description('Any JSON that the scheduler understands. Requests with the same header Idempotency-Key act once'),
  ),
} as const;

const ready = {
  access: 'read',
  shows: { confined: 'whole' },
  summary: 'Status 200 if a leader is known and this host has its schedule, 503 otherwise',
  answer: typed<{ readonly ready: true }>(),
} as const;

export const verwalterContract = {
  'GET /v1/status': {
    access: 'read',
    shows: {},
    summary: 'The state of scheduling and rendering on this host',
    answer: typed<StatusView>(),
  },
  'GET /ready': ready,
  'GET /v1/ready': ready,
  'GET /v1/leader-redirect-by-node-name': {
    access: 'read',
    shows: {},
    summary: 'Redirects to the leader’s page by name, and waits up to 65 s for a leader',
    answer: noJson,
  },
  'GET /v1/schedule': {
    access: 'read',
    shows: { confined: 'schedule', hasValues: true },
    summary: 'The last known schedule',
    answer: typed<Schedule>(),
  },
  'GET /v1/schedule/:hash': {
    access: 'read',
    shows: { hasValues: true, ignored: 'since' },
    summary: 'One of the last eight schedules',
    query: {
      since: v.optional(v.pipe(v.string(), v.description('The hash of an earlier schedule, to get a patch for it'))),
    },
    answer: typed<ScheduleReply>(),
  },
  'GET /v1/scheduler_input': {
    access: 'read',
    shows: { hasValues: true },
    summary: 'The input of the last round, on the leader',
    answer: typed<JsonObject>(),
  },
  'GET /v1/scheduler_debug_info': {
    access: 'read',
    shows: {},
    summary: 'The debug log of the last round, on the leader',
    answer: noJson,
  },
  'GET /v1/explain/:role': {
    access: 'read',
    shows: { hasValues: true },
    summary: 'Explains the placement of a role, on the leader also with the metrics that the scheduler used',
    answer: typed<Explained>(),
  },
  'GET /v1/roles_data': {
    access: 'read',
    shows: { hasValues: true },
    summary: 'The roles of this host with their variables',
    answer: typed<{ readonly to_render: JsonObject; readonly all_roles: readonly string[] }>(),
  },
  'POST /v1/query/*path': {
    access: 'read',
    shows: { hasValues: true },
    summary: 'Calls the function query of query.lua with the path and the body',
    body: v.optional(anyJson),
    answer: typed<Json>(),
  },
  'GET /v1/render_logs': {
    access: 'read',
    shows: {},
    summary: 'The roles that have a render log',
    answer: typed<readonly string[]>(),
  },
  'GET /v1/render_log': {
    access: 'read',
    shows: {},
    summary: 'The newest lines of the render log of a role',
    query: { role: v.string() },
    answer: noJson,
  },
  'GET /v1/pending_actions': {
    access: 'read',
    shows: { hasValues: true },
    summary: 'The actions that no round has taken yet, by id',
    answer: typed<JsonObject>(),
  },
  'GET /v1/action_is_pending/:id': {
    access: 'read',
    shows: { confined: 'whole' },
    summary: 'Whether an action still waits; status 404 if it was refused, or lost with a leader',
    answer: v.object({ pending: v.boolean() }),
  },
  'POST /v1/action': {
    ...action,
    summary: 'Queues an action for the scheduler, and answers with its id',
    answer: typed<{ readonly registered: number }>(),
  },
  'POST /v1/wait_action': {
    ...action,
    summary: 'Queues an action, and waits for the scheduler’s answer',
    answer: typed<Json>(),
  },
  'POST /v1/guard': {
    access: 'admin',
    summary: 'Decides about a schedule that would stop too much',
    body: v.object({ decision: v.picklist(['apply', 'discard']), hash: v.string() }),
    answer: typed<'ok'>(),
  },
  'POST /v1/force_render_all': {
    access: 'admin',
    summary: 'Renders all roles of this host again',
    query: { nodes: v.optional(v.pipe(v.string(), v.description('With "all", every host does so'))) },
    answer: typed<'ok' | { readonly nodes: Readonly<Record<string, string>>; readonly error?: string }>(),
  },
  'GET /v1/backups': {
    access: 'read',
    shows: {},
    summary: 'The names of the snapshots of the schedule on this host, the newest of each kind first',
    answer: typed<readonly string[]>(),
  },
  'GET /v1/backup/:name': {
    access: 'read',
    shows: { hasValues: true },
    summary: 'A snapshot of the schedule: as gzip by its name, as JSON by its name without .json.gz',
    answer: typed<Schedule>(),
  },
  'GET /v1/audit': {
    // The handler checks the sender itself.
    access: 'read',
    shows: {},
    unshared: true,
    summary: 'Who changed what on this host, for admins and local users',
    query: {
      from: v.optional(numeral(v.number('expected milliseconds since 1970')), '0'),
      limit: v.optional(numeral(whole(1, 10_000)), '200'),
    },
    answer: typed<{ readonly entries: readonly AuditRecord[]; readonly problem: string | null }>(),
  },
} as const satisfies Contract;

/** Each agent has GET /ready, so cantal's contract declares it for clients. verwalter only makes it stricter. */
type Own = Omit<typeof verwalterContract, 'GET /ready'>;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}

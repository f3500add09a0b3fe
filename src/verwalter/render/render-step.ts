import { type PlannedRole, planRoles, type RoleRecord, type RolesData, retryDelayMs, retryInMs } from './plan.ts';
import type {
  ActiveRole,
  RenderEffect,
  RenderEnv,
  RenderEvent,
  RenderResult,
  RenderRound,
  RenderState,
} from './render-state.ts';
import { nameInSchedule } from './variables.ts';

export interface RenderStep {
  readonly state: RenderState;
  readonly effects: readonly RenderEffect[];
}

/** Prevents a busy loop on a node with an erratic clock. */
const minWaitMs = 100;

/** Runs one round at a time. Events during a round trigger the next one. */
export function renderStep(state: RenderState, event: RenderEvent, env: RenderEnv): RenderStep {
  const { round } = state;
  switch (event.kind) {
    case 'schedule': {
      const next = { ...state, current: event.schedule };
      if (event.schedule.hash === state.current?.hash) return { state: next, effects: [] };
      return begin({ ...next, debug: event.debug, wanted: true }, env);
    }
    case 'recheck':
      return begin({ ...state, wanted: true }, env);
    case 'force':
      return begin({ ...state, wanted: true, forced: true }, env);
    case 'stop':
      return { state: { ...state, stopped: true }, effects: [] };
    case 'roles':
      return round === null ? { state, effects: [] } : planned(state, round, event.told, env);
    case 'roles-failed': {
      const { error } = event;
      const forced = state.forced || (round?.force ?? false);
      return after({ ...state, rolesProblem: error, forced, round: null }, [{ kind: 'changed' }], env);
    }
    case 'looked':
      return round?.active == null ? { state, effects: [] } : looked(state, round, round.active, event, env);
    case 'rendered':
      return round?.active == null ? { state, effects: [] } : rendered(state, round, round.active, event.result, env);
    default:
      return event satisfies never;
  }
}

function begin(state: RenderState, env: RenderEnv, before: readonly RenderEffect[] = []): RenderStep {
  const { current: schedule } = state;
  if (state.round !== null || state.stopped || !state.wanted) return { state, effects: before };
  if (schedule === null) return { state: { ...state, wanted: false }, effects: before };
  const id = env.newId();
  const round: RenderRound = { id, schedule, force: state.forced, hasLog: false, left: [], active: null };
  const next = { ...state, wanted: false, forced: false, deploymentId: id, round };
  const hasNews = state.loggedHash !== schedule.hash && Array.isArray(schedule.data.changes);
  const opened = hasNews ? withLog(next, round) : { state: next, effects: [] };
  const previous = state.rendered?.data ?? null;
  const ask: RenderEffect = { kind: 'ask-roles', id, schedule, previous };
  return { state: opened.state, effects: [...before, { kind: 'begin' }, ...opened.effects, ask] };
}

/** Opens the round's log on first use. */
function withLog(state: RenderState, round: RenderRound): RenderStep {
  if (round.hasLog) return { state, effects: [] };
  const { id, schedule } = round;
  const { hash, origin, data } = schedule;
  const effects: RenderEffect[] = [{ kind: 'open-log', id, text: `schedule ${hash} of ${origin}\n${state.debug}` }];
  if (state.loggedHash !== hash && Array.isArray(data.changes)) {
    effects.push({ kind: 'log-changes', hash, changes: data.changes.map(String) });
  }
  return { state: { ...state, loggedHash: hash, round: { ...round, hasLog: true } }, effects };
}

function planned(state: RenderState, round: RenderRound, told: RolesData | null, env: RenderEnv): RenderStep {
  const left = planRoles(round.schedule.data, nameInSchedule(round.schedule.data, env), state.records.values(), told);
  // Forget roles that are no longer wanted and never ran a command.
  const stay = new Set([...left.map((plan) => plan.role), ...(told?.kept ?? [])]);
  const records = new Map([...state.records].filter(([role]) => stay.has(role)));
  return proceed({ ...state, records, rolesProblem: null, round: { ...round, left } }, [], env);
}

/** Continues with the next role, or ends the round after the last one. */
function proceed(given: RenderState, before: readonly RenderEffect[], env: RenderEnv): RenderStep {
  let state = given;
  const effects = [...before];
  for (;;) {
    const { round } = state;
    if (round === null || state.stopped) return { state: { ...state, round: null }, effects };
    const [plan, ...left] = round.left;
    if (plan === undefined) return finish(state, round, effects, env);
    state = { ...state, round: { ...round, left, active: null } };
    if ('error' in plan) {
      const failed = fail(state, plan.role, '', `error ${plan.error}`, { code: 4, error: plan.error }, env);
      state = failed.state;
      effects.push(...failed.effects);
      continue;
    }
    const before = state.records.get(plan.role) ?? null;
    if (plan.removed && before !== null) state = withRecord(state, { ...before, orphaned: true });
    const active = { plan, fingerprint: null, before };
    state = { ...state, round: { ...round, left, active } };
    return { state, effects: [...effects, { kind: 'look', plan, schedule: round.schedule }] };
  }
}

function looked(
  state: RenderState,
  round: RenderRound,
  { plan, before }: ActiveRole,
  { fingerprint, error }: { readonly fingerprint: string; readonly error: string | null },
  env: RenderEnv,
): RenderStep {
  const { role, template, variables } = plan;
  if (!round.force && !isDue(before, fingerprint, env.nowMs)) return proceed(state, [], env);
  if (error !== null) {
    const failed = fail(state, role, template, fingerprint, { code: 10, error }, env);
    return proceed(failed.state, failed.effects, env);
  }
  const current = { ...round, active: { plan, fingerprint, before } };
  const opened = withLog({ ...state, round: current }, current);
  const line = plan.removed
    ? 'role left this host: rendering it as removed'
    : `rendering schedule ${round.schedule.hash}`;
  const effects: RenderEffect[] = [...opened.effects, { kind: 'open-role', role }, { kind: 'note', role, line }];
  let next = opened.state;
  const known = before ?? { ...freshRecord, role, template, variables };
  if (!env.dryRun && !known.touched) {
    // Persist this before the first command, because from then on the role may need cleanup.
    next = withRecord(next, { ...known, touched: true });
    effects.push({ kind: 'save' });
  }
  const previous = before?.fingerprint == null ? null : before.variables;
  effects.push({ kind: 'render', plan, schedule: round.schedule, id: round.id, previous });
  return { state: next, effects };
}

function rendered(
  state: RenderState,
  round: RenderRound,
  { plan, fingerprint, before }: ActiveRole,
  result: RenderResult,
  env: RenderEnv,
): RenderStep {
  const { role, template, variables } = plan;
  const closed: RenderEffect = { kind: 'close-role' };
  const known = before ?? { ...freshRecord, role, template, variables };
  if (!result.ok) {
    // A template error changes nothing on the node.
    const restored = result.code === 10 && (before !== null || !env.dryRun);
    const from = restored ? withRecord(state, { ...known, orphaned: plan.removed }) : state;
    const failed = fail(from, role, template, fingerprint ?? '', result, env);
    return proceed(failed.state, [...failed.effects, closed], env);
  }
  if (env.dryRun) {
    return proceed(withRecord(state, { ...known, template, variables, fingerprint, failure: null }), [closed], env);
  }
  const note: RenderEffect = { kind: 'note', role, line: plan.removed ? 'removed' : 'rendered' };
  if (plan.removed) {
    const records = new Map(state.records);
    records.delete(role);
    return proceed({ ...state, records, round }, [note, closed], env);
  }
  return proceed(withRecord(state, recordOf(plan, fingerprint)), [note, closed], env);
}

function finish(
  state: RenderState,
  { schedule, hasLog }: RenderRound,
  before: readonly RenderEffect[],
  env: RenderEnv,
): RenderStep {
  const failed = [...state.records.values()].some(({ failure }) => failure !== null);
  const close: readonly RenderEffect[] = hasLog ? [{ kind: 'close-log', failed }] : [];
  const { hash, data } = schedule;
  const next = { ...state, round: null, rendered: { hash, data } };
  return after(next, [...before, { kind: 'save' }, ...close, { kind: 'changed' }], env);
}

/** Starts the next round, or waits to retry failed roles. */
function after(state: RenderState, effects: readonly RenderEffect[], env: RenderEnv): RenderStep {
  if (state.stopped) return { state, effects };
  if (state.wanted) return begin(state, env, effects);
  const waits = [...state.records.values()].flatMap(({ failure }) =>
    failure === null ? [] : [retryInMs(failure, env.nowMs)],
  );
  if (state.rolesProblem !== null) waits.push(retryDelayMs(1));
  if (waits.length === 0) return { state, effects };
  return { state, effects: [...effects, { kind: 'wait', ms: Math.max(minWaitMs, Math.min(...waits)) }] };
}

function isDue(record: RoleRecord | null, fingerprint: string, nowMs: number): boolean {
  const failure = record?.failure;
  if (failure?.fingerprint === fingerprint) return retryInMs(failure, nowMs) === 0;
  return record?.fingerprint !== fingerprint;
}

const freshRecord = { fingerprint: null, orphaned: false, touched: false, failure: null } as const;

function recordOf({ role, template, variables }: PlannedRole, fingerprint: string | null): RoleRecord {
  return {
    role,
    template,
    variables,
    fingerprint,
    orphaned: false,
    touched: true,
    failure: null,
  };
}

function withRecord(state: RenderState, record: RoleRecord): RenderState {
  return {
    ...state,
    records: new Map(state.records).set(record.role, record),
  };
}

function fail(
  state: RenderState,
  role: string,
  template: string,
  fingerprint: string,
  { code, error }: { readonly code: number; readonly error: string },
  { nowMs }: RenderEnv,
): RenderStep {
  const old = state.records.get(role) ?? { ...freshRecord, role, template, variables: {} };
  const count = old.failure?.fingerprint === fingerprint ? old.failure.count + 1 : 1;
  const failure = { code, error, count, fingerprint, retryAtMs: nowMs + retryDelayMs(count) };
  const next = withRecord(state, { ...old, fingerprint: null, failure });
  const note: RenderEffect = { kind: 'note', role, line: `role failed (${code}): ${error}` };
  return { state: { ...next, failures: state.failures + 1 }, effects: [note] };
}

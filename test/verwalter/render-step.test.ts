import { describe, expect, it } from 'vitest';
import { hashJson } from '../../src/base/canonical-json.ts';
import type { JsonObject } from '../../src/base/json.ts';
import {
  initialRenderState,
  type RenderEffect,
  type RenderEvent,
  type RenderState,
} from '../../src/verwalter/render/render-state.ts';
import { renderStep } from '../../src/verwalter/render/render-step.ts';
import type { Schedule } from '../../src/verwalter/schedule/schedule.ts';

const scheduleOf = (roles: JsonObject, more: JsonObject = {}): Schedule => {
  const data = { nodes: { h: { roles } }, ...more };
  return { timestamp: 1, hash: hashJson(data), origin: 'o', data };
};
const web = { web: { template: 't' } };
const failed: RenderEvent = { kind: 'rendered', result: { ok: false, code: 20, error: 'boom' } };
const done: RenderEvent = { kind: 'rendered', result: { ok: true } };
const looked = (fingerprint: string, error: string | null = null): RenderEvent => ({
  kind: 'looked',
  fingerprint,
  error,
});
const told: RenderEvent = { kind: 'roles', told: null };

/** A state machine with a clock. Each event returns a short form of its effects. */
const machine = (start: RenderState = initialRenderState([]), dryRun = false) => {
  let state = start;
  let nowMs = 1_000_000;
  let ids = 0;
  const short = (effect: RenderEffect): string => {
    if ('plan' in effect) return `${effect.kind} ${effect.plan.role}${effect.plan.removed ? ' removed' : ''}`;
    if (effect.kind === 'wait') return `wait ${effect.ms}`;
    if (effect.kind === 'note') return `note ${effect.line}`;
    if (effect.kind === 'close-log') return effect.failed ? 'close-log failed' : 'close-log';
    return effect.kind;
  };
  return {
    state: () => state,
    pass(ms: number) {
      nowMs += ms;
    },
    on(...events: readonly RenderEvent[]): readonly string[] {
      return events.flatMap((event) => {
        const step = renderStep(state, event, { hostname: 'h', nowMs, dryRun, newId: () => `d${++ids}` });
        state = step.state;
        return step.effects.map(short);
      });
    },
  };
};
const schedule = (given: Schedule): RenderEvent => ({ kind: 'schedule', schedule: given, debug: '' });
const ended = ['save', 'close-log', 'changed'];

describe('the render state machine', () => {
  it('renders a role once, and again when its inputs change', () => {
    const { on, state } = machine();
    expect(on(schedule(scheduleOf(web)), told)).toEqual(['begin', 'ask-roles', 'look web']);
    const rendering = ['open-log', 'open-role', expect.stringMatching(/^note rendering schedule/)];
    expect(on(looked('a'))).toEqual([...rendering, 'save', 'render web']);
    expect(state().records.get('web')).toMatchObject({ touched: true, fingerprint: null });
    expect(on(done)).toEqual(['note rendered', 'close-role', ...ended]);
    expect(state()).toMatchObject({ round: null, deploymentId: 'd1', failures: 0 });
    expect(on(schedule(scheduleOf(web)))).toEqual([]);
    expect(on({ kind: 'recheck' }, told, looked('a'))).toEqual(['begin', 'ask-roles', 'look web', 'save', 'changed']);
    expect(on({ kind: 'recheck' }, told, looked('b')).at(-1)).toBe('render web');
    on(done);
    expect(on({ kind: 'force' }, told, looked('b')).at(-1)).toBe('render web');
  });

  it('backs off after each failure, but tries changed inputs immediately', () => {
    const { on, pass, state } = machine();
    on(schedule(scheduleOf(web)), told, looked('a'));
    expect(on(failed)).toEqual([
      'note role failed (20): boom',
      'close-role',
      'save',
      'close-log failed',
      'changed',
      'wait 10000',
    ]);
    pass(5000);
    expect(on({ kind: 'recheck' }, told, looked('a')).slice(-3)).toEqual(['save', 'changed', 'wait 5000']);
    pass(5000);
    expect(on({ kind: 'recheck' }, told, looked('a')).at(-1)).toBe('render web');
    expect(on(failed).at(-1)).toBe('wait 20000');
    expect(on({ kind: 'recheck' }, told, looked('b'), done).slice(-3)).toEqual(ended);
    expect(state()).toMatchObject({ failures: 2 });
    expect(state().records.get('web')?.failure).toBeNull();
  });

  it('takes only the newest schedule that came while it was busy', () => {
    const { on, state } = machine();
    on(schedule(scheduleOf(web)), told, looked('a'));
    expect(on(schedule(scheduleOf({ a: { template: 't' } })), schedule(scheduleOf({ b: { template: 't' } })))).toEqual(
      [],
    );
    expect(on(done).slice(-2)).toEqual(['begin', 'ask-roles']);
    expect(on(told)).toEqual(['look b']);
    expect(state().round?.id).toBe('d2');
  });

  it('removes a role that has left, if its commands ever ran', () => {
    const { on, state } = machine();
    on(schedule(scheduleOf({ ...web, bad: { template: 't' } })), told);
    on(looked('a', 'no such template'), looked('a'), done);
    expect([...state().records.keys()].sort()).toEqual(['bad', 'web']);
    expect(on(schedule(scheduleOf({})), told)).toEqual(['begin', 'ask-roles', 'look web removed']);
    expect([...state().records.keys()]).toEqual(['web']);
    expect(state().records.get('web')?.orphaned).toBe(true);
    on(looked('z'));
    expect(on(done)).toEqual(['note removed', 'close-role', ...ended]);
    expect(state().records.size).toBe(0);
  });

  it('forgets the commands of a role whose template failed before them', () => {
    const { on, state } = machine();
    on(schedule(scheduleOf(web)), told, looked('a'));
    on({ kind: 'rendered', result: { ok: false, code: 10, error: 'x' } });
    expect(state().records.get('web')).toMatchObject({ touched: false, failure: { code: 10, count: 1 } });
  });

  it('keeps rendered roles while the role list is unknown', () => {
    const { on, state } = machine();
    on(schedule(scheduleOf(web)), told, looked('a'), done);
    expect(on({ kind: 'force' }, { kind: 'roles-failed', error: 'query.lua:1: x' })).toEqual([
      ...['begin', 'ask-roles', 'changed', 'wait 10000'],
    ]);
    expect(state()).toMatchObject({ rolesProblem: 'query.lua:1: x', forced: true });
    expect(on({ kind: 'recheck' }, told, looked('a')).at(-1)).toBe('render web');
    expect(state().rolesProblem).toBeNull();
  });

  it('logs the changes of a schedule once, even if nothing is rendered', () => {
    const { on } = machine();
    expect(on(schedule(scheduleOf({}, { changes: ['x'] })), told)).toEqual([
      ...['begin', 'open-log', 'log-changes', 'ask-roles'],
      ...ended,
    ]);
    expect(on({ kind: 'recheck' }, told)).toEqual(['begin', 'ask-roles', 'save', 'changed']);
  });

  it('starts nothing after a stop or without a schedule', () => {
    const { on, state } = machine();
    expect(on({ kind: 'recheck' })).toEqual([]);
    on(schedule(scheduleOf({ ...web, other: { template: 't' } })), told, looked('a'));
    expect(on({ kind: 'stop' }, done)).toEqual(['note rendered', 'close-role']);
    expect(state().round).toBeNull();
    expect(on({ kind: 'force' }, schedule(scheduleOf({})))).toEqual([]);
  });

  it('leaves no trace in a dry run', () => {
    const { on, state } = machine(undefined, true);
    on(schedule(scheduleOf(web)), told);
    expect(on(looked('a'))).not.toContain('save');
    expect(on(done)).toEqual(['close-role', ...ended]);
    expect(state().records.get('web')).toMatchObject({ touched: false, fingerprint: 'a' });
  });
});

import type { Effect, Event, State } from '../verwalter/decide/state.ts';
import { step } from '../verwalter/decide/step.ts';
import type { Schedule } from '../verwalter/schedule/schedule.ts';
import type { Decide } from './scheduler.ts';
import { mergeByStamp } from './scheduler.ts';
import type { StepVerwalter } from './verwalters.ts';

/** Copies of verwalter's state machine with one fault each, as in broken.ts. */

/** Renders any body that comes from the leader's address. */
export const believesBodies: StepVerwalter = (state, event, env) => {
  const { phase } = state;
  if (event.kind !== 'fetched' || phase.kind !== 'following' || phase.wanted === null) return step(state, event, env);
  const data = (event.body as Partial<Schedule>).data ?? {};
  const schedule: Schedule = { ...phase.wanted, data };
  return {
    state: { ...state, lastKnown: schedule, stable: schedule.hash, phase: { ...phase, fetch: null } },
    effects: [{ kind: 'render', schedule }],
  };
};

/** Does not notice that its leader is gone. */
export const missesTheLoss: StepVerwalter = (state, event, env) =>
  event.kind === 'cluster' && event.leadership.role === 'none'
    ? { state: { ...state, leadership: event.leadership, members: event.members }, effects: [] }
    : step(state, event, env);

/** Without a leader, returns to an older schedule that it still has. */
export const goesBackAlone: StepVerwalter = (state, event, env) => {
  const result = step(state, event, env);
  const older = result.state.store.find(({ hash }) => hash !== result.state.lastKnown?.hash);
  if (event.kind !== 'tick' || result.state.leadership.role !== 'none' || older === undefined) return result;
  return { ...result, state: { ...result.state, lastKnown: older } };
};

/** Lists each parent twice. */
export const doublesParents = withRounds((parents) => [...parents, ...parents]);

/** Lists the oldest parent first. */
export const oldestFirst = withRounds((parents) => [...parents].reverse());

function withRounds(change: (parents: readonly Schedule[]) => readonly Schedule[]): StepVerwalter {
  return (state, event, env) => {
    const result = step(state, event, env);
    const effects = result.effects.map(
      (effect): Effect => (effect.kind === 'start-round' ? { ...effect, parents: change(effect.parents) } : effect),
    );
    return { ...result, effects };
  };
}

/** Uses its own clock for stamps, even if that is behind earlier stamps. */
export const stampsByTheClock: StepVerwalter = (state, event, env) => {
  const result = step(state, event, env);
  const { phase } = result.state;
  if (
    phase.kind !== 'leading' ||
    phase.running === null ||
    !result.effects.some(({ kind: type }) => type === 'start-round')
  ) {
    return result;
  }
  const running = { ...phase.running, timestamp: Math.floor(env.wallMs) };
  return { ...result, state: { ...result.state, phase: { ...phase, running } } };
};

/** Reports queued actions as done after a round that did not include them. */
export const answersUnseen: StepVerwalter = (state, event, env) => {
  const result = step(state, event, env);
  const effects = result.effects.map(
    (effect): Effect => (effect.kind === 'start-round' ? { ...effect, actions: [] } : effect),
  );
  return { ...result, effects };
};

/** Drops the queue when it stops leading. */
export const forgetsTheQueue: StepVerwalter = (state, event, env) =>
  step(losesLeadership(state, event) ? { ...state, actions: [] } : state, event, env);

function losesLeadership(state: State, event: Event): boolean {
  return event.kind === 'cluster' && state.leadership.role === 'leader' && event.leadership.role !== 'leader';
}

/** Never requests a body. */
export const neverFetches: StepVerwalter = (state, event, env) => {
  const result = step(state, event, env);
  return { ...result, effects: result.effects.filter(({ kind: type }) => type !== 'fetch') };
};

/** Keeps leading after a partition and ignores the schedules of the other side. */
export const seesNothingApart: StepVerwalter = (state, event, env) => {
  const { phase } = state;
  if (phase.kind !== 'leading') return step(state, event, env);
  return step({ ...state, phase: { ...phase, beganWith: Number.POSITIVE_INFINITY } }, event, env);
};

/** Treats a stamp that gossip reports of the leader as made in the current term. */
export const takesOldStamps: StepVerwalter = (state, event, env) => {
  if (event.kind !== 'cluster' || event.leadership.role !== 'follower') return step(state, event, env);
  const { leaderId } = event.leadership;
  const schedule = event.members.find(({ id }) => id === leaderId)?.schedule ?? null;
  return step(state, { ...event, leadership: { ...event.leadership, schedule } }, env);
};

/** A scheduler that uses only the first parent. */
export const takesTheFirstParent: Decide = (parents, actions, nowMs) =>
  mergeByStamp(parents.slice(0, 1), actions, nowMs);

import { type Effect, type Env, noSuccessMs, type Phase, type State, sitOutMs } from './state.ts';

// Whether this node stands for election.

type Leading = Extract<Phase, { kind: 'leading' }>;

export function mayLead({ loaded, sitsOutUntilMs }: State): boolean {
  return loaded && sitsOutUntilMs === null;
}

/** Returns the effects of a state change on the election. */
export function candidacyEffects(before: State, after: State): readonly Effect[] {
  const allowed = mayLead(after);
  return allowed === mayLead(before) ? [] : [{ kind: 'may-lead', allowed }];
}

/** A leader without a successful round for five minutes steps down, if other nodes exist. */
export function giveWay(state: State, phase: Leading, env: Env): State {
  if (env.nowMs - phase.wellMs < noSuccessMs) return state;
  if (!state.members.some(({ liveness }) => liveness !== 'dead')) return state;
  return sitOut(state, env);
}

export function sitOut(state: State, env: Env): State {
  return { ...state, sitsOutUntilMs: env.nowMs + sitOutMs };
}

export function standAgain(state: State, env: Env): State {
  return state.sitsOutUntilMs !== null && env.nowMs >= state.sitsOutUntilMs
    ? { ...state, sitsOutUntilMs: null }
    : state;
}

export function schedulerLoaded(state: State): State {
  return state.loaded ? state : { ...state, loaded: true };
}

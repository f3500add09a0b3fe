import { askHolders, isThere } from './gather.ts';
import { hurry } from './lead.ts';
import { type Env, type Phase, remember, type State, type Step } from './state.ts';

type Leading = Extract<Phase, { kind: 'leading' }>;

/**
 * Handles a healed partition in which both sides had a leader. The leader with the later epoch continues and merges the
 * other side's schedules. A stamp is always newer than its parents. So a foreign schedule comes from the other side if
 * it is newer than everything this leadership started with. An older one is stale state from a node that was offline,
 * and merging it would restore deleted data.
 */
export function apartStep(before: State, phase: Leading, env: Env): Step {
  const known = new Set([...before.store, ...phase.found, ...phase.parents].map(({ hash }) => hash));
  const holders = new Map<string, string[]>();
  for (const member of before.members) {
    const { schedule, addr } = member;
    if (schedule === null || schedule.origin === before.settings.selfId || known.has(schedule.hash)) continue;
    if (schedule.timestamp <= phase.beganWith || !isThere(member, before, env)) continue;
    holders.set(schedule.hash, [...(holders.get(schedule.hash) ?? []), addr]);
  }
  if (holders.size === 0 && phase.fetches.length === 0 && phase.found.length === 0)
    return { state: withoutFetchError(before), effects: [] };
  const { state, effects, fetches } = askHolders(before, phase, [...holders], known, env);
  // A schedule in the store is not fetched again, even after it has been merged.
  const store = phase.found.reduce(
    (all, schedule) => (all.some(({ hash }) => hash === schedule.hash) ? all : remember(all, schedule)),
    state.store,
  );
  const next: State = { ...state, store, phase: { ...phase, fetches } };
  return { state: phase.found.length > 0 ? hurry(next, 'peers', env) : next, effects };
}

/** A leader that lacks no schedule fetches none, so no later success would end the error. */
function withoutFetchError(state: State): State {
  return state.errors.fetch === null ? state : { ...state, errors: { ...state.errors, fetch: null } };
}

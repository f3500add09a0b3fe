// A host that has lost its schedule must not lead from nothing, because its first round would stop every container.
import { isObject, type JsonObject } from '../../base/json.ts';
import { type Schedule, stampOf } from '../schedule/schedule.ts';
import { type Effect, remember, type State, type Step } from './state.ts';

/** Takes the result of the search on this host. A schedule that has come from a leader meanwhile stays. */
export function searched(state: State, schedule: Schedule | null): Step {
  if (state.loss !== 'searching') return { state, effects: [] };
  if (schedule === null) return { state: { ...state, loss: 'unknown' }, effects: [] };
  const effects: Effect[] = [{ kind: 'persist', schedule }];
  if (state.leadership.role !== 'leader') effects.push({ kind: 'announce', stamp: stampOf(schedule) });
  return {
    state: { ...state, loss: 'replaced', lastKnown: schedule, store: remember(state.store, schedule) },
    effects,
  };
}

/** The parents of a leader that has finished gathering. Null: it must go on waiting. */
export function parentsAfterLoss(state: State, found: readonly Schedule[]): readonly Schedule[] | null {
  const { loss, lastKnown, members } = state;
  if (loss === 'searching') return null;
  if (loss === 'accepted') return found;
  // The copy counts like the lost file. A later schedule from the other side of a partition may lack its apps.
  if (loss === 'replaced' && lastKnown !== null)
    return [lastKnown, ...found.filter(({ hash }) => hash !== lastKnown.hash)];
  // A host that is down counts too, because it would stop its containers when it returns.
  const isLost = loss !== null || members.some(({ trouble }) => trouble === 'schedule-lost');
  return isLost && !knowsCluster(state, found) ? null : found;
}

/** Whether any of these is more than the blank schedule that a new host has made for itself before it joined. */
export function knowsCluster({ settings, lastKnown, members }: State, found: readonly Schedule[]): boolean {
  const hosts = [{ id: settings.selfId, schedule: lastKnown }, ...members];
  return found.some(
    ({ hash, data }) =>
      !isBlank(data) || hosts.some(({ id, schedule }) => schedule?.hash === hash && schedule.origin !== id),
  );
}

/** A host that was set up alone has its router. */
function isBlank({ nodes, roles }: JsonObject): boolean {
  if (!isObject(nodes) || !isObject(roles)) return false;
  return Object.keys(nodes).length <= 1 && Object.keys(roles).every((role) => role === 'router');
}

/** Whether this host leads, and neither it nor a host that it reaches has a schedule. */
export function isStranded({ loss, phase }: State): boolean {
  return loss === 'stranded' && phase.kind === 'gathering';
}

/** The loss ends when a leader has confirmed or made a schedule. */
export function settleLoss(state: State): State {
  if (state.loss !== null && state.stable !== null) return { ...state, loss: null };
  return state.loss === 'stranded' && state.phase.kind !== 'gathering' ? { ...state, loss: 'unknown' } : state;
}

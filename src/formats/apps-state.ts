// The state of `stellwerk/apps` in the schedule. Format 1, of the versions up to 0.5.0, has no field `format`.
import { isObject, type JsonObject } from '../base/json.ts';

/** In `state` of the schedule. */
export const stateKey = 'stellwerk/apps';

/** Whether a scheduler has stored the state of the apps with the number of its format. Also true without such a state. */
export function isConverted(schedule: JsonObject | undefined): boolean {
  const state = isObject(schedule?.state) ? schedule.state[stateKey] : undefined;
  return !isObject(state) || state.format !== undefined;
}

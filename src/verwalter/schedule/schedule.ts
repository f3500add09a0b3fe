import { hashText } from '../../base/canonical-json.ts';
import { errorText } from '../../base/error-text.ts';
import { isDeeper, isObject, type JsonObject } from '../../base/json.ts';
import { requireKnownState } from '../../formats/apps-state.ts';
import { NewerFormat } from '../../formats/table.ts';
import type { ScheduleStamp } from '../ports.ts';
import { scheduleText } from './schedule-text.ts';

/** A schedule as it is sent and stored. */
export interface Schedule extends ScheduleStamp {
  readonly data: JsonObject;
}

/** 10 MiB: followers refuse larger bodies. */
export const maxScheduleBytes = 10 * 1024 * 1024;
/** The next round's input embeds the schedule two levels deep, and Lua tables may nest 100 levels. */
export const maxScheduleNesting = 98;
/** The limit for existing schedules. */
const maxNesting = 200;

export function stampOf({ timestamp, hash, origin }: ScheduleStamp): ScheduleStamp {
  return { timestamp, hash, origin };
}

/** Validates an untrusted body. `expected` is the requested hash. */
export function readSchedule(
  body: unknown,
  expected?: string,
): Schedule | { readonly error: string; readonly cause?: unknown } {
  if (!isObject(body)) return { error: 'not an object' };
  const { timestamp, hash, origin, data } = body;
  if (typeof timestamp !== 'number' || !Number.isSafeInteger(timestamp))
    return { error: 'timestamp: not a whole number' };
  if (typeof hash !== 'string' || !/^[0-9a-f]{64}$/.test(hash)) return { error: 'hash: not 64 hex digits' };
  if (typeof origin !== 'string' || !/^[0-9a-f]{32}$/.test(origin)) return { error: 'origin: not 32 hex digits' };
  if (!isObject(data)) return { error: 'data: not an object' };
  if (isTooDeep(data, 0)) return { error: `data: nested too deeply; expected at most ${maxNesting} levels` };
  if (expected !== undefined && hash !== expected) return { error: `hash: ${hash} where ${expected} was asked for` };
  try {
    if (hashText(scheduleText(data).canonical) !== hash) return { error: 'data: does not have the hash it claims' };
    requireKnownState(data);
  } catch (error) {
    return { error: `data: ${errorText(error)}`, ...(error instanceof NewerFormat && { cause: error }) };
  }
  return { timestamp, hash, origin, data };
}

/** The deepest level at which an object has passed. A schedule shares most of its objects with the last one. */
const passed = new WeakMap<object, number>();
/** That of an app and of a role. */
const sharedLevel = 4;

function isTooDeep(value: unknown, level: number): boolean {
  if (!isObject(value)) return isDeeper(value, maxNesting - level);
  if ((passed.get(value) ?? -1) >= level) return false;
  const fails =
    level < sharedLevel
      ? Object.values(value).some((each) => isTooDeep(each, level + 1))
      : isDeeper(value, maxNesting - level);
  if (!fails) passed.set(value, level);
  return fails;
}

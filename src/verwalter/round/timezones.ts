// `input.timezones`: the offsets of the zones that a schedule asks for. As input they are recorded, so a replay does
// not depend on the time zone data of the machine that runs it.
import { isObject, type JsonObject } from '../../base/json.ts';

/** In milliseconds. It lasts until the next period begins. */
export type Period = { readonly from: number; readonly offset: number };

/** The key in `state` whose field `timezones` has the names as keys. */
export const cronKey = 'stellwerk/cron';

const dayMs = 86_400_000;
/** The periods are computed again after this time, so they never run out. */
const renewMs = 30 * dayMs;
/** Covers the longest time without a 29 February. */
const aheadMs = 9 * 366 * dayMs;
/** No zone keeps an offset for a shorter time. */
const stepMs = 6 * dayMs;

let known = { fromMs: 0, zones: new Map<string, readonly Period[]>() };

/** Undefined: no parent asks for a zone. An unknown zone has no periods. */
export function timezonesFor(parents: readonly JsonObject[], nowMs: number): JsonObject | undefined {
  const names = parents.flatMap(({ state }) => {
    const wishes = isObject(state) && state[cronKey];
    return isObject(wishes) && isObject(wishes.timezones) ? Object.keys(wishes.timezones) : [];
  });
  if (names.length === 0) return undefined;
  // A change shortly before now still decides whether a time is repeated.
  const fromMs = Math.floor(nowMs / renewMs) * renewMs - stepMs;
  const earlier = known.fromMs === fromMs ? known.zones : undefined;
  const zones = new Map(
    names.sort().map((name) => [name, earlier?.get(name) ?? periodsOf(name, fromMs, fromMs + aheadMs)]),
  );
  known = { fromMs, zones };
  return Object.fromEntries(zones);
}

function periodsOf(zone: string, fromMs: number, toMs: number): readonly Period[] {
  const offsetAt = offsetReader(zone);
  if (offsetAt === null) return [];
  let last = { from: fromMs, offset: offsetAt(fromMs) };
  const periods = [last];
  for (let endMs = fromMs + stepMs; endMs <= toMs; endMs += stepMs) {
    if (offsetAt(endMs) === last.offset) continue;
    let [before, after] = [(endMs - stepMs) / 60_000, endMs / 60_000];
    while (after - before > 1) {
      const minute = Math.floor((before + after) / 2);
      if (offsetAt(minute * 60_000) === last.offset) before = minute;
      else after = minute;
    }
    last = { from: after * 60_000, offset: offsetAt(after * 60_000) };
    periods.push(last);
  }
  return periods;
}

function offsetReader(timeZone: string): ((ms: number) => number) | null {
  try {
    const { format } = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
    return (ms) => {
      const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d\d):(\d\d)/.exec(format(ms)) ?? [];
      return (sign === '-' ? -60_000 : 60_000) * (Number(hours) * 60 + Number(minutes));
    };
  } catch {
    return null;
  }
}

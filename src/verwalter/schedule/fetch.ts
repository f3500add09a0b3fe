import { isObject } from '../../base/json.ts';
import { pathOf } from '../../http/endpoint.ts';
import type { Effect, Event } from '../decide/state.ts';
import type { PeerHttp, ScheduleStamp } from '../ports.ts';
import { type Patch, patched, patchOf } from './patch.ts';
import { maxScheduleBytes, type Schedule, stampOf } from './schedule.ts';

const fetchTimeoutMs = 3000;

/** Asks a peer for a schedule, or for its difference from `base`. The outcome is dispatched as an event. */
export async function fetchSchedule(
  http: PeerHttp,
  { request, addr, hash }: Extract<Effect, { kind: 'fetch' }>,
  base: Schedule | null,
  dispatch: (event: Event) => void,
): Promise<void> {
  const get = (path: string): Promise<unknown> => http.getJson(addr, path, fetchTimeoutMs, maxScheduleBytes);
  try {
    // A peer that does not serve schedules by hash may have the wanted one as its current schedule.
    const byHash = pathOf('GET /v1/schedule/:hash', { params: { hash }, query: { since: base?.hash } });
    const body = await get(byHash).catch(() => get(pathOf('GET /v1/schedule')));
    dispatch({ kind: 'fetched', request, body: base === null ? body : completed(body, base) });
  } catch (error) {
    dispatch({ kind: 'fetch-failed', request, error: (error as Error).message });
  }
}

/** The result is as untrusted as the body. */
function completed(body: unknown, base: Schedule): unknown {
  if (!isObject(body) || body.patch === undefined) return body;
  const { patch, ...stamp } = body;
  return { ...stamp, data: patched(base.data, patch as unknown as Patch) };
}

export type ScheduleReply = Schedule | (ScheduleStamp & { readonly patch: Patch });

/** Returns the function that makes the answer to `?since=`. Followers ask for the same patches, so it keeps them. */
export function scheduleReplies(): (schedule: Schedule, base: Schedule | null) => ScheduleReply {
  let known = { hash: '', patches: new Map<string, Patch>() };
  return (schedule, base) => {
    if (base === null) return schedule;
    if (known.hash !== schedule.hash) known = { hash: schedule.hash, patches: new Map() };
    const patch = known.patches.get(base.hash) ?? patchOf(base.data, schedule.data);
    known.patches.set(base.hash, patch);
    return { ...stampOf(schedule), patch };
  };
}

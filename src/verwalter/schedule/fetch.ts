import type { Effect, Event } from '../decide/state.ts';
import type { PeerHttp } from '../ports.ts';
import { maxScheduleBytes } from './schedule.ts';

const fetchTimeoutMs = 3000;

/** Asks a peer for a schedule. The outcome is dispatched as an event. */
export async function fetchSchedule(
  http: PeerHttp,
  { request, addr, hash }: Extract<Effect, { kind: 'fetch' }>,
  dispatch: (event: Event) => void,
): Promise<void> {
  const get = (path: string): Promise<unknown> => http.getJson(addr, path, fetchTimeoutMs, maxScheduleBytes);
  try {
    // A peer that does not serve schedules by hash may have the wanted one as its current schedule.
    const body = await get(`/v1/schedule/${hash}`).catch(() => get('/v1/schedule'));
    dispatch({ kind: 'fetched', request, body });
  } catch (error) {
    dispatch({ kind: 'fetch-failed', request, error: (error as Error).message });
  }
}

import { type Polled, usePoll } from '../cantal/poll.ts';
import { useServes } from '../client/served.ts';
import type { Drained } from './host-rows.ts';

const everyMs = 2_000;

export function useDrained(isNeeded = true): Polled<Drained> {
  return usePoll(useServes('GET /v1/drained') && isNeeded ? 'GET /v1/drained' : null, everyMs);
}

import { usePoll } from '../cantal/poll.ts';
import { useServes } from '../client/served.ts';
import type { Drained } from './host-rows.ts';

const everyMs = 2_000;

export function useDrained(isNeeded = true): ReturnType<typeof usePoll<Drained>> {
  return usePoll<Drained>(useServes('/v1/drained') && isNeeded ? '/v1/drained' : null, everyMs);
}

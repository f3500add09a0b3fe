import type { Stream } from '../../http/route.ts';
import type { Overview } from './api.ts';

/** Matches the scan period. */
const periodMs = 2_000;

/** Streams the overview. It is collected once per period for all clients, and only while there are clients. */
export function liveStream(collect: () => Promise<Overview>): Stream {
  const clients = new Set<(message: unknown) => void>();
  let timer: NodeJS.Timeout | null = null;
  let collecting = false;
  let newest: Overview | null = null;

  const round = async (): Promise<void> => {
    // Skip this update, so that requests to a slow peer do not pile up.
    if (collecting) return;
    collecting = true;
    try {
      newest = await collect();
      for (const send of clients) send(newest);
    } finally {
      collecting = false;
    }
  };

  return {
    path: '/v1/live',
    shows: { confined: 'overview', hasValues: true },
    summary: 'WebSocket: the overview at once and every 2 s',
    open(_query, send) {
      clients.add(send);
      if (newest !== null && timer !== null) send(newest);
      else void round();
      timer ??= setInterval(() => void round(), periodMs);
      return () => {
        clients.delete(send);
        if (clients.size === 0 && timer !== null) {
          clearInterval(timer);
          timer = null;
        }
      };
    },
  };
}

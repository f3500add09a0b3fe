import { useEffect, useState } from 'preact/hooks';
import type { PlotAnswer } from '../client/api.ts';
import { asList } from '../client/json.ts';
import type { PlotData } from './plot-data.ts';
import { emptyPlots, mergePlots, nextSince } from './plot-merge.ts';

/** cantal scans every 2 s. */
const pollMs = 2_000;
const requestTimeoutMs = 5_000;

interface Held {
  readonly declared: string;
  readonly data: PlotData;
}

/**
 * Polls the plots that the schedule declares, if any: first the whole hour, then only new data. Keeps the data while
 * the agent is unreachable.
 */
export function usePlots(live: boolean, declaration: unknown): PlotData {
  const declared = asList(declaration).length === 0 ? '' : JSON.stringify(declaration);
  const [{ declared: heldFor, data }, setHeld] = useState<Held>({ declared, data: emptyPlots });
  const plots = heldFor === declared ? data : emptyPlots;

  useEffect(() => {
    if (!live || declared === '') return;
    let timer: ReturnType<typeof setTimeout> | undefined;
    let gone = false;
    let held = plots;
    const poll = async () => {
      const answer = await fetchPlots(nextSince(held));
      if (gone) return;
      if (answer) {
        held = mergePlots(held, answer);
        setHeld({ declared, data: held });
      }
      timer = setTimeout(poll, pollMs);
    };
    poll();
    return () => {
      gone = true;
      clearTimeout(timer);
    };
  }, [live, declared]);

  return plots;
}

async function fetchPlots(since: number | null): Promise<PlotAnswer | null> {
  try {
    const query = since === null ? '' : `?since=${since}`;
    const reply = await fetch(`/v1/plots${query}`, { signal: AbortSignal.timeout(requestTimeoutMs) });
    return reply.ok ? ((await reply.json()) as PlotAnswer) : null;
  } catch {
    // The connection state already shows that the agent is unreachable.
    return null;
  }
}

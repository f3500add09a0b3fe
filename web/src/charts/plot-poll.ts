import { useEffect, useState } from 'preact/hooks';
import { asList } from '../client/json.ts';
import { ask } from '../client/request.ts';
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
      const query = { since: nextSince(held) ?? undefined };
      const reply = await ask('GET /v1/plots', { query, timeoutMs: requestTimeoutMs });
      if (gone) return;
      // The connection state already shows that the agent is unreachable.
      if (reply.ok) {
        held = mergePlots(held, reply.value);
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

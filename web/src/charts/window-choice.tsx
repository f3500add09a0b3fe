import './charts.css';
import { hourMs } from '../cantal/answer.ts';
import { longWindows, windowOf } from '../cantal/range.ts';
import { setParams, usePlace } from '../navigation/place.ts';

const windows = [{ ms: 600_000, title: '10 min' }, { ms: hourMs, title: '1 hour' }, ...longWindows] as const;

/** Chooses the period of the page's charts, which is part of its URL. */
export function WindowChoice() {
  const { params } = usePlace();
  const chosen = params.has('from') ? null : windowOf(params, { oldest: 0, newest: 0 });
  return (
    <fieldset class="choice" aria-label="Time shown">
      {windows.map(({ ms, title }) => (
        <button
          key={ms}
          type="button"
          aria-pressed={ms === chosen}
          onClick={() => setParams({ window: String(ms / 60_000), from: null, to: null })}
        >
          {title}
        </button>
      ))}
    </fieldset>
  );
}

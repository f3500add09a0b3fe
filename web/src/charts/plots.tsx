import { useMemo } from 'preact/hooks';
import { pastEveryMs, pastOf } from '../cantal/past.ts';
import { usePoll } from '../cantal/poll.ts';
import { rangeOf, windowOf } from '../cantal/range.ts';
import type { PlotAnswer } from '../client/api.ts';
import { formatCount } from '../common/format.ts';
import { usePlace } from '../navigation/place.ts';
import { dataStart } from './fit.ts';
import { Plot } from './plot.tsx';
import type { PlotData } from './plot-data.ts';
import { WindowChoice } from './window-choice.tsx';

interface Props {
  readonly data: PlotData;
  readonly now: number;
}

/** Colours are custom properties of style.css; the dash tells the lines apart without colour. */
const lineStyles = [
  { colour: '--line-1', dash: [] },
  { colour: '--line-2', dash: [6, 3] },
  { colour: '--line-3', dash: [2, 3] },
  { colour: '--line-4', dash: [9, 3, 2, 3] },
] as const;

export function Plots({ data: hour, now }: Props) {
  const { params } = usePlace();
  const windowMs = windowOf(params, { oldest: 0, newest: now });
  const window = new URLSearchParams({ window: String(windowMs / 60_000) });
  const step = pastOf(window, now)?.step;
  // Rounded, so that the address stays the same between renders.
  const query = step === undefined ? null : { since: now - windowMs - (now % step), step };
  const { value: past, problem } = usePoll('GET /v1/plots', pastEveryMs, query && { query });
  const data = useMemo(() => (query === null || past === null ? hour : dataOf(past)), [query?.since, step, past, hour]);
  const columns = data.plots.flatMap(({ lines }) => lines.map(({ column }) => column));
  const range = rangeOf(window, {
    oldest: dataStart(data.timestamps, columns) || (data.timestamps[0] ?? 0),
    newest: now,
  });
  return (
    <section aria-labelledby="plots-title">
      <div class="bar">
        <h2 id="plots-title">{query === null ? 'The last hour' : 'History'}</h2>
        {query !== null && problem !== null && <p class="trouble">{problem}</p>}
        <WindowChoice />
      </div>
      <div class="plots">
        {data.plots.map(({ title, per, threshold, lines }, number) => (
          <Plot
            key={number}
            title={title}
            timestamps={data.timestamps}
            range={range}
            threshold={threshold}
            lines={lines.map((line, index) => ({
              label: line.title,
              column: line.column,
              ...(lineStyles[index % lineStyles.length] ?? lineStyles[0]),
              // A rate is an average over time; a level holds until the next figure.
              stepped: per === null,
            }))}
            format={formatCount}
          />
        ))}
      </div>
    </section>
  );
}

function dataOf({ timestamps, plots }: PlotAnswer): PlotData {
  const columns = (lines: PlotAnswer['plots'][number]['lines']) =>
    lines.map(({ title, values }) => ({ title, column: values }));
  return { timestamps, plots: plots.map((plot) => ({ ...plot, lines: columns(plot.lines) })) };
}

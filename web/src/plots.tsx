import { useState } from 'preact/hooks';
import { formatCount } from './format.ts';
import { Plot } from './plot.tsx';
import { type PlotData, plotWindowMs } from './plot-data.ts';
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

export function Plots({ data, now }: Props) {
  const [windowMs, setWindowMs] = useState<number>(plotWindowMs);
  const range = { from: now - windowMs, to: now };
  return (
    <section aria-labelledby="plots-title">
      <div class="bar">
        <h2 id="plots-title">The last hour</h2>
        <WindowChoice windowMs={windowMs} onChoose={setWindowMs} />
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

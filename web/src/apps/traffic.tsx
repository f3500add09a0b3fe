import { useState } from 'preact/hooks';
import type { UsageView } from '../../../src/apps/model/api.ts';
import { Chart } from '../cantal/chart.tsx';
import { usePoll } from '../cantal/poll.ts';
import { formatNumber, perSecond, type Unit } from '../cantal/units.ts';
import { unknown } from '../format.ts';
import { plotWindowMs } from '../plot-data.ts';
import { WindowChoice } from '../window-choice.tsx';

const points = 120;
const everyMs = 10_000;
const milliseconds: Unit = { format: (value) => (value === null ? unknown : `${formatNumber(value)} ms`), floor: 10 };

const charts = [
  { title: 'Requests', field: 'requestsPerSecond', unit: perSecond },
  { title: 'Errors (5xx)', field: 'errorsPerSecond', unit: perSecond },
  { title: 'Mean response time', field: 'meanMs', unit: milliseconds },
] as const;

/** What the routers of all hosts have measured. */
export function Traffic({ app }: { app: string }) {
  const [windowMs, setWindowMs] = useState(plotWindowMs);
  const { value, problem } = usePoll<UsageView>(
    `/v1/apps/${app}/usage?seconds=${windowMs / 1000}&points=${points}`,
    everyMs,
  );
  const { times = [], processes = {}, missing = [] } = value ?? {};
  const served = Object.entries(processes).filter(([, usage]) => usage.requestsPerSecond.some((rate) => rate !== null));
  const to = times.at(-1) ?? Date.now();
  return (
    <section class="app-traffic" aria-label="Traffic">
      <div class="bar">
        <h2>Traffic</h2>
        {value !== null && served.length === 0 && <p class="muted">no measurements yet</p>}
        {missing.length > 0 && <p class="warned">incomplete: no answer from {missing.join(', ')}</p>}
        {problem !== null && <p class="trouble">{problem}</p>}
        <WindowChoice windowMs={windowMs} onChoose={setWindowMs} />
      </div>
      <div class="plots">
        {charts.map(({ title, field, unit }) => (
          <Chart
            key={field}
            title={title}
            times={times}
            lines={served.map(([label, usage]) => ({ label, column: usage[field] }))}
            range={{ from: to - windowMs, to }}
            unit={unit}
            zooms={false}
          />
        ))}
      </div>
    </section>
  );
}

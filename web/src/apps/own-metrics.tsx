import type { UsageDetails } from '../../../src/apps/model/usage.ts';
import { Chart } from '../cantal/chart.tsx';
import type { Range } from '../cantal/range.ts';
import { unitOf } from '../cantal/units.ts';
import { setParams, usePlace } from '../navigation/place.ts';

interface Props {
  readonly details: UsageDetails;
  readonly times: readonly number[];
  readonly range: Range;
}

/** One of the metrics that the app offers itself. */
export function OwnMetrics({ details: { own }, times, range }: Props) {
  const asked = usePlace().params.get('metric') ?? '';
  if (own === undefined || own.names.length === 0) return null;
  const { names, name, isRate, lines, leftOut } = own;
  return (
    <div class="chart-group">
      <div class="bar">
        <h3>Metrics of the app</h3>
        <select
          aria-label="Metric"
          value={asked || name}
          onChange={(event) => setParams({ metric: event.currentTarget.value })}
        >
          {[...new Set([...names, name])].map((each) => (
            <option key={each}>{each}</option>
          ))}
        </select>
        {leftOut > 0 && <p class="muted">{leftOut} smaller series are not shown</p>}
      </div>
      <Chart
        title={isRate ? `${name}, per second` : `${name}, highest instance`}
        times={times}
        range={range}
        unit={unitOf(
          [name.replace(/_total$/, '')].filter((each) => each.endsWith('_bytes')),
          isRate,
        )}
        lines={lines.map(({ labels: { process = '', ...others }, values }) => ({
          label: [process, ...Object.entries(others).map(([label, value]) => `${label}=${value}`)].join(' '),
          column: values,
        }))}
      />
    </div>
  );
}

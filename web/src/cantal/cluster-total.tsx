import { formatBytes, formatCount, unknown } from '../common/format.ts';
import { totalOf } from './cluster-sum.ts';
import { type Past, pastRules } from './past.ts';
import { usePoll } from './poll.ts';
import type { Range } from './range.ts';
import { cpuTicks, hourOf, memoryMetrics, perSecondFold, sumBy } from './rules.ts';
import { Strips } from './strips.tsx';
import { percent } from './units.ts';

const hourStepMs = 30_000;
const everyMs = 15_000;
/** Each host aggregates its own data and sends only the new steps. */
const rules = {
  cpu: hourOf(cpuTicks, perSecondFold, sumBy('metric')),
  memory: hourOf(memoryMetrics, sumBy('metric')),
};
/** Upper bounds of the bands, in percent of the cluster's capacity. */
const shareEdges = [25, 50, 75, 90];
/** Totals over all hosts. */
export function ClusterTotal({ range, past }: { range: Range; past: Past | null }) {
  const stepMs = past?.step ?? hourStepMs;
  const body = {
    rules: past === null ? rules : pastRules(rules, past),
    fold: { step: stepMs, across: 'Sum', by: ['metric'] },
  } as const;
  const { value, problem } = usePoll('POST /v1/query_cluster', everyMs, { body });
  if (value === null) return problem === null ? null : <p class="trouble">{problem}</p>;
  const { times, cpu, memory, cores, memoryUsed, memoryTotal, hosts } = totalOf(value);
  if (times.length === 0) return null;
  // The newest step is incomplete.
  const full = Math.max(1, times.length - 1);
  return (
    <section aria-labelledby="total-title">
      <div class="bar">
        <h2 id="total-title">All hosts together</h2>
        <p class="muted">
          {cores === null ? unknown : formatCount(cores)} cores, {formatBytes(memoryUsed)} of {formatBytes(memoryTotal)}{' '}
          memory
          {hosts !== null && hosts[0] !== hosts[1] && `; over the time from ${hosts[0]} to ${hosts[1]} hosts`}
        </p>
      </div>
      <Strips
        groups={[
          {
            title: 'Share of all',
            unit: percent,
            edges: shareEdges,
            // A strip draws a value up to its time; a step of scans is stamped with its start.
            times: times.slice(0, full).map((time) => time + (past === null ? stepMs : 0)),
            lines: [
              { label: 'CPU', column: cpu.slice(0, full) },
              { label: 'memory', column: memory.slice(0, full) },
            ],
          },
        ]}
        range={range}
      />
    </section>
  );
}

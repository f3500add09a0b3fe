import { nodeSums, type SumRequest, sumRules } from '../../../agent/overview/node-sums.ts';
import { anyMetric } from '../../../cantal/query/any-metric.ts';
import type { ByHost } from '../../../cantal/remote/by-host.ts';
import { busyFields, idleFields } from '../../../cantal/usage.ts';
import type { SiteFigures } from '../../../datacenters/report.ts';

export const usageEveryMs = 15_000;
const ticksPerSecond = 100;
const mebibyte = 2 ** 20;

function wanted(group: string, fields: readonly string[], growth: boolean): SumRequest {
  const anyName = anyMetric(fields.map((field) => `${group}.${field}`));
  return { condition: ['And', anyName, ['Not', ['Has', 'cpu']]], growth, byMetric: false };
}

const sums = {
  busy: wanted('cpu', busyFields, true),
  idle: wanted('cpu', idleFields, true),
  memory: wanted('memory', ['MemTotal'], false),
  available: wanted('memory', ['MemAvailable', 'ZfsReclaimable'], false),
};

export const usageRules: Readonly<Record<string, unknown>> = Object.assign(
  {},
  ...Object.entries(sums).map(([id, each]) => sumRules(id, each, usageEveryMs)),
);

/** CPU and memory of all hosts that have answered. Rounded, because each change is sent to all other data centres. */
export function usageOf(byHost: ByHost['byHost']): Pick<SiteFigures, 'cpu' | 'memory'> {
  const sumOf = (id: keyof typeof sums): number =>
    nodeSums(id, sums[id], byHost).reduce((sum, { points }) => sum + mean(points.values), 0);
  const [busy, idle] = [sumOf('busy') / ticksPerSecond, sumOf('idle') / ticksPerSecond];
  const total = Math.round(sumOf('memory'));
  const used = Math.max(0, Math.round((total - sumOf('available')) / mebibyte) * mebibyte);
  return {
    cpu: busy + idle < 0.5 ? null : { total: Math.round(busy + idle), used: Math.round(busy * 10) / 10 },
    memory: total === 0 ? null : { total, used },
  };
}

function mean(values: readonly (number | null)[]): number {
  const known = values.filter((value) => value !== null);
  return known.reduce((sum, value) => sum + value, 0) / Math.max(1, known.length);
}

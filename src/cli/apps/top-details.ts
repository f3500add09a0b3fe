import type { DetailedUsageView, PathUsage } from '../../apps/model/usage.ts';
import { aligned } from '../../terminal/table.ts';

/** Ten seconds have too few requests for a 99th percentile. */
export const detailSeconds = 300;
const shownPaths = 5;

/** The lines of `stellwerk apps top APP` below its table. None if the app had no requests, or the agent has no details. */
export function detailLines(usage: DetailedUsageView | null): readonly string[] {
  if (usage?.details === undefined) return [];
  const { statuses, percentiles, slowest, failing, missing } = usage.details;
  const rates = Object.entries(statuses).flatMap(([name, [rate]]) => (rate ? [{ name, rate }] : []));
  if (rates.length === 0) return [];
  const total = rates.reduce((sum, { rate }) => sum + rate, 0);
  const [median, p95, p99] = [percentiles.p50, percentiles.p95, percentiles.p99].map(([ms]) => timeText(ms ?? null));
  return [
    '',
    `In the last ${detailSeconds / 60} minutes${missing.length > 0 ? `, without ${missing.join(', ')}` : ''}:`,
    `response time   median ${median}, 95 % within ${p95}, 99 % within ${p99}`,
    `status          ${rates.map(({ name, rate }) => `${name} ${((100 * rate) / total).toFixed(1)} %`).join(', ')}`,
    ...pathLines('SLOWEST PATH', slowest),
    ...pathLines('FAILING PATH', failing),
  ];
}

function pathLines(title: string, paths: readonly PathUsage[]): readonly string[] {
  const rows = paths
    .slice(0, shownPaths)
    .map(({ path, requests, errors, meanMs }) => [path, String(requests), String(errors), timeText(meanMs)]);
  return rows.length === 0
    ? []
    : ['', ...aligned([[title, 'REQUESTS', 'ERRORS', 'MEAN'], ...rows], { isRight: (column) => column > 0 })];
}

function timeText(ms: number | null): string {
  return ms === null ? '-' : `${ms.toFixed(ms < 10 ? 1 : 0)} ms`;
}

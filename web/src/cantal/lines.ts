import type { Table } from './answer.ts';
import type { ChartLine } from './chart.tsx';

/** Lines named after their metric, with the match of `cut` removed, sorted by name. */
export function byMetric(table: Table, cut: RegExp, passes = /./): ChartLine[] {
  return table.lines
    .filter(({ labels }) => passes.test(labels.metric ?? ''))
    .map(({ labels, values }) => ({ label: (labels.metric ?? '').replace(cut, ''), column: values }))
    .sort((a, b) => (a.label < b.label ? -1 : 1));
}

/** Converts microseconds per second to percent. */
export function asPercent(column: readonly (number | null)[]): readonly (number | null)[] {
  return column.map((micros) => (micros === null ? null : micros / 10_000));
}

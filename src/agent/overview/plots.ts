import type { ByHost } from '../../cantal/remote/by-host.ts';
import type { DeclaredLine, DeclaredPlot, PlotPeriod } from '../../verwalter/schedule/plots.ts';
import type { PlotFigures, Plots } from './api.ts';
import { slots, sumOnGrid } from './grid.ts';
import { type NodeSum, nodeSums, sumRules, type Wanted } from './node-sums.ts';

/** Limited by the length of the stored history. */
export const longestPlotMs = 3_600_000;
const secondsPer: Readonly<Record<PlotPeriod, number>> = { second: 1, minute: 60, hour: 3600 };

// `series` of GET /v1/plots. Scripts rely on it regardless of the plots that the schedule declares.
const requests: Wanted = { condition: ['Eq', 'metric', 'requests'], growth: true, byMetric: false };
const running: Wanted = {
  condition: ['RegexLike', 'metric', '^processes\\..*\\.running$'],
  growth: false,
  byMetric: true,
};
/** A tree's number of running instances. */
const runningMetric = /^processes\.[^.]+\.(?<process>.+)\.running$/;

/** The query that GET /v1/plots sends to all hosts. */
export function plotRules(plots: readonly DeclaredPlot[], spanMs: number): Readonly<Record<string, unknown>> {
  const declared = linesOf(plots).map(({ id, wanted }) => sumRules(id, wanted, spanMs));
  return Object.assign({}, sumRules('requests', requests, spanMs), sumRules('running', running, spanMs), ...declared);
}

/** Puts the answers of all hosts on one grid and adds them up. */
export function assemblePlots(
  plots: readonly DeclaredPlot[],
  byHost: ByHost['byHost'],
  sinceMs: number,
  untilMs: number,
): Plots {
  const grid = slots(sinceMs, untilMs);
  const column = (id: string, wanted: Wanted, factor: number): readonly (number | null)[] =>
    total(grid, nodeSums(id, wanted, byHost)).map((value) => (value === null ? null : value * factor));
  const lines = linesOf(plots);
  return {
    timestamps: grid,
    series: {
      requestsPerMinute: column('requests', requests, secondsPer.minute),
      instances: instancesOf(byHost, grid),
    },
    plots: plots.map(
      (plot): PlotFigures => ({
        title: plot.title,
        per: plot.per,
        threshold: plot.threshold,
        lines: lines
          .filter((line) => line.plot === plot)
          .map(({ id, line, wanted }) => ({
            title: line.title,
            values: column(id, wanted, plot.per === null ? 1 : secondsPer[plot.per]),
          })),
      }),
    ),
  };
}

interface PlottedLine {
  readonly id: string;
  readonly plot: DeclaredPlot;
  readonly line: DeclaredLine;
  readonly wanted: Wanted;
}

function linesOf(plots: readonly DeclaredPlot[]): readonly PlottedLine[] {
  return plots.flatMap((plot, number) =>
    plot.lines.map((line, index) => ({
      id: `plot ${number} line ${index}`,
      plot,
      line,
      wanted: { condition: conditionOf(line), growth: plot.per !== null, byMetric: false },
    })),
  );
}

function conditionOf({ metric, labels }: DeclaredLine): readonly unknown[] {
  return Object.entries(labels).reduce<readonly unknown[]>(
    (condition, [label, value]) => ['And', condition, ['Eq', label, value]],
    ['Eq', 'metric', metric],
  );
}

function instancesOf(byHost: ByHost['byHost'], grid: readonly number[]): Plots['series']['instances'] {
  const byProcess = new Map<string, NodeSum[]>();
  for (const sum of nodeSums('running', running, byHost)) {
    const process = runningMetric.exec(sum.metric)?.groups?.process;
    if (process !== undefined) byProcess.set(process, [...(byProcess.get(process) ?? []), sum]);
  }
  const sorted = [...byProcess].sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(sorted.map(([process, sums]) => [process, total(grid, sums)]));
}

function total(grid: readonly number[], sums: readonly NodeSum[]): readonly (number | null)[] {
  return sumOnGrid(
    grid,
    sums.map(({ points }) => points),
  );
}

import { boundsOf, joined, meansIn, peaksIn, sum } from '../../apps/usage/intervals.ts';
import { intervalEnds } from '../../apps/usage/period.ts';
import type { ByHost } from '../../cantal/remote/by-host.ts';
import type { DeclaredLine, DeclaredPlot, PlotPeriod } from '../../verwalter/schedule/plots.ts';
import type { PlotFigures, Plots } from './api.ts';
import { slots, sumOnGrid } from './grid.ts';
import { type NodeSum, nodeSums, type SumRequest, sumRules } from './node-sums.ts';

/** The history in memory, and the archive, which needs a step. */
export const longestPlotMs = 3_600_000;
export const longestSteppedMs = 30 * 86_400_000;
const secondsPer: Readonly<Record<PlotPeriod, number>> = { second: 1, minute: 60, hour: 3600 };

// `series` of GET /v1/plots. Scripts rely on it regardless of the plots that the schedule declares.
const requests: SumRequest = { condition: ['Eq', 'metric', 'requests'], growth: true, byMetric: false };
const running: SumRequest = {
  condition: ['RegexLike', 'metric', '^processes\\..*\\.running$'],
  growth: false,
  byMetric: true,
};
/** A tree's number of running instances. */
const runningMetric = /^processes\.[^.]+\.(?<process>.+)\.running$/;

/** The query that GET /v1/plots sends to all hosts. */
export function plotRules(
  plots: readonly DeclaredPlot[],
  spanMs: number,
  step?: number,
): Readonly<Record<string, unknown>> {
  const declared = linesOf(plots).map(({ id, wanted }) => sumRules(id, wanted, spanMs, step));
  return Object.assign(
    {},
    sumRules('requests', requests, spanMs, step),
    sumRules('running', running, spanMs, step),
    ...declared,
  );
}

/** Puts the answers of all hosts on one grid and adds them up. */
export function assemblePlots(
  plots: readonly DeclaredPlot[],
  byHost: ByHost['byHost'],
  sinceMs: number,
  untilMs: number,
  step?: number,
): Plots {
  const points = Math.ceil((untilMs - sinceMs) / (step ?? 1));
  const grid =
    step === undefined
      ? slots(sinceMs, untilMs)
      : intervalEnds({ seconds: (points * step) / 1000, points, until: untilMs }, untilMs);
  const total: Total = (sums, { growth }) => {
    const series = sums.map((each) => each.points);
    if (step === undefined) return sumOnGrid(grid, series);
    const bounds = boundsOf(grid, step);
    return joined(
      bounds,
      series.map((each) => (growth ? meansIn : peaksIn)(each, bounds)),
      sum,
    );
  };
  const column = (id: string, wanted: SumRequest, factor: number): readonly (number | null)[] =>
    total(nodeSums(id, wanted, byHost), wanted).map((value) => (value === null ? null : value * factor));
  const lines = linesOf(plots);
  return {
    timestamps: grid,
    series: {
      requestsPerMinute: column('requests', requests, secondsPer.minute),
      instances: instancesOf(byHost, total),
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

type Total = (sums: readonly NodeSum[], wanted: SumRequest) => readonly (number | null)[];

interface PlottedLine {
  readonly id: string;
  readonly plot: DeclaredPlot;
  readonly line: DeclaredLine;
  readonly wanted: SumRequest;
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

function instancesOf(byHost: ByHost['byHost'], total: Total): Plots['series']['instances'] {
  const byProcess = new Map<string, NodeSum[]>();
  for (const each of nodeSums('running', running, byHost)) {
    const process = runningMetric.exec(each.metric)?.groups?.process;
    if (process !== undefined) byProcess.set(process, [...(byProcess.get(process) ?? []), each]);
  }
  const sorted = [...byProcess].sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(sorted.map(([process, sums]) => [process, total(sums, running)]));
}

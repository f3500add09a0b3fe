// Keeps the hour of the plots that the schedule declares.
import type { PlotAnswer } from '../client/api.ts';
import type { Column, PlotData } from './plot-data.ts';

export const emptyPlots: PlotData = { timestamps: [], plots: [] };

/** The history that cantal keeps. */
export const plotWindowMs = 3_600_000;
/** Data from other nodes arrives late, so request this much again. */
export const lateFiguresMs = 20_000;

/** `since` of the next request; null asks for the whole hour. */
export function nextSince(held: PlotData): number | null {
  const last = held.timestamps.at(-1);
  return last === undefined ? null : last - lateFiguresMs;
}

/**
 * Merges a response into the stored data. Inserts new timestamps in order, overwrites values unless the new one is
 * null, and drops data older than an hour. Both must belong to the same declared plots.
 */
export function mergePlots(held: PlotData, answer: PlotAnswer): PlotData {
  const latest = Math.max(held.timestamps.at(-1) ?? 0, answer.timestamps.at(-1) ?? 0);
  const timestamps = mergeStamps(held.timestamps, answer.timestamps).filter((stamp) => stamp >= latest - plotWindowMs);
  const merge = (old: Column | undefined, fresh: Column | undefined): Column => {
    const figures = new Map<number, number | null>();
    held.timestamps.forEach((stamp, index) => {
      figures.set(stamp, old?.[index] ?? null);
    });
    answer.timestamps.forEach((stamp, index) => {
      figures.set(stamp, fresh?.[index] ?? figures.get(stamp) ?? null);
    });
    return timestamps.map((stamp) => figures.get(stamp) ?? null);
  };
  return {
    timestamps,
    plots: answer.plots.map(({ title, per, threshold, lines }, number) => ({
      title,
      per,
      threshold,
      lines: lines.map((line, index) => ({
        title: line.title,
        column: merge(held.plots[number]?.lines[index]?.column, line.values),
      })),
    })),
  };
}

function mergeStamps(left: readonly number[], right: readonly number[]): number[] {
  return [...new Set([...left, ...right])].sort((a, b) => a - b);
}

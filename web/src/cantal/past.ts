// Periods that reach further back than the hour in memory. Pages poll them at a coarser step.
import { hourMs } from './answer.ts';
import { dayMs, rangeOf, windowOf } from './range.ts';

type Rules = Readonly<Record<string, unknown>>;

export interface Past {
  readonly ms: number;
  readonly step: number;
  /** Null: it ends now. */
  readonly until: number | null;
}

export const pastEveryMs = 30_000;
const minuteMs = 60_000;

/** Null if the hour in memory has the period of the URL. `points` is the most that are wanted. */
export function pastOf(params: URLSearchParams, nowMs: number, points = 360): Past | null {
  const span = { oldest: 0, newest: nowMs };
  const { from, to } = rangeOf(params, span);
  if (nowMs - from <= hourMs) return null;
  const stored = nowMs - from > 2 * dayMs ? 10 * minuteMs : minuteMs;
  const ms = Math.min(Math.round(to - from), 30 * dayMs);
  const isLatest = to === nowMs && ms === windowOf(params, span);
  return { ms, step: Math.ceil(ms / points / stored) * stored, until: isLatest ? null : Math.round(to) };
}

function isPlotted(rule: unknown): boolean {
  return (rule as { readonly extract: readonly unknown[] }).extract[0] === 'HistoryByTime';
}

/** The rules for plots, moved to that period. A rate needs a step before it. */
export function pastRules(rules: Rules, { ms, step, until }: Past): Rules {
  const moved = { extract: ['HistoryByTime', ms + 2 * step], step, ...(until !== null && { at: until }) };
  const plotted = Object.entries(rules).filter(([, rule]) => isPlotted(rule));
  return Object.fromEntries(plotted.map(([id, rule]) => [id, { ...(rule as object), ...moved }]));
}

export function withoutPlots(rules: Rules): Rules {
  return Object.fromEntries(Object.entries(rules).filter(([, rule]) => !isPlotted(rule)));
}

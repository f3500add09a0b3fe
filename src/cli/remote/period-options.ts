import { InvalidArgumentError } from 'commander';
import { UsageError } from '../../client/exits.ts';
import { rangeOf } from '../cluster/top/time.ts';

/** In milliseconds since the epoch. */
export interface PeriodOptions {
  readonly since?: number;
  readonly until?: number;
}

export const timeForms = '10m, 03:15, 2026-03-01 or "2026-03-01 03:15"';

/** The first and the last millisecond that the text names. */
function boundsOf(text: string): readonly [number, number] {
  const isDay = /^\d{4}-\d\d-\d\d$/.test(text);
  const [start, end] = (isDay ? [`${text} 00:00`, `${text} 23:59`] : [text, text]).map((each) =>
    rangeOf(each, Date.now()),
  );
  if (!start || !end || 'problem' in start || 'problem' in end)
    throw new InvalidArgumentError(`Expected ${timeForms}.`);
  const isSecond = /:\d\d:\d\d(?:Z|[+-][\d:]+)?$/.test(text);
  return [Math.max(0, Math.round(start.from)), Math.max(0, Math.round(end.to)) + (isSecond ? 999 : 0)];
}

export function sinceTime(text: string): number {
  return boundsOf(text)[0];
}

/** The day, minute or second that it names belongs to the period. */
export function untilTime(text: string): number {
  return boundsOf(text)[1];
}

export function checkPeriod({ since = 0, until = since }: PeriodOptions): void {
  if (until >= since) return;
  const [from, to] = [since, until].map((ms) => new Date(ms).toLocaleString('sv-SE'));
  throw new UsageError(`--since (${from}) is after --until (${to})`);
}

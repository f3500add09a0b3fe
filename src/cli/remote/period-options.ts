import { InvalidArgumentError } from 'commander';
import { timeText } from '../../base/time-text.ts';
import { UsageError } from '../../client/exits.ts';
import { isWholeSecond, rangeOf, timeForms } from './time-range.ts';

/** In milliseconds since the epoch. */
export interface PeriodOptions {
  readonly since?: number;
  readonly until?: number;
}

/** The first and the last millisecond that the text names. */
function boundsOf(text: string): readonly [number, number] {
  const range = rangeOf(text, Date.now());
  if ('problem' in range) throw new InvalidArgumentError(`Expected ${timeForms}.`);
  return [Math.max(0, Math.round(range.from)), Math.max(0, Math.round(range.to)) + (isWholeSecond(text) ? 999 : 0)];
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
  const [from, to] = [since, until].map(timeText);
  throw new UsageError(`--since (${from}) is after --until (${to})`);
}

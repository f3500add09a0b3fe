// Reads the time to which a database returns.
import { InvalidArgumentError } from 'commander';
import { rangeOf } from '../../../cli/remote/time-range.ts';

/** Unlike the time of a snapshot, 12:03:05 is the beginning of that second. */
export function parseInstant(text: string, nowMs: number): number {
  const range = rangeOf(text, nowMs);
  // A number alone may be meant as an hour or as a date, and a restore must not guess.
  if ('problem' in range || /^[\d.\s]*$/.test(text))
    throw new InvalidArgumentError('Expected 12:03:05, "2026-03-01 12:03:05 UTC" or "10min ago".');
  return Math.floor(range.from);
}

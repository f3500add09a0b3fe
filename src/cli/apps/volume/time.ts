// Reads the time of a snapshot.
import { InvalidArgumentError } from 'commander';
import type { Moment } from '../../../apps/storage/model/choose.ts';
import { timeText } from '../../../base/time-text.ts';
import { isWholeSecond, rangeOf } from '../../remote/time-range.ts';

const idPattern = /^\d{8}T\d{6}-\w+$/;

/** Reads the value of --at. A time of day that has not come yet means yesterday. */
export function parseMoment(text: string, nowMs: number): Moment {
  const ids = text.split(',');
  if (ids.every((id) => idPattern.test(id))) return { ids };
  const range = rangeOf(text, nowMs);
  // A number alone may be meant as an hour or as a date, and a restore must not guess.
  if ('problem' in range || /^[\d.\s]*$/.test(text))
    throw new InvalidArgumentError('Expected 12:03, "2026-03-01 12:03:10", "10min ago", or the id of a snapshot.');
  if (range.from > nowMs) throw new InvalidArgumentError(`That is in the future. It is ${timeText(nowMs)} here.`);
  return { atMs: Math.min(range.from + (isWholeSecond(text) ? 999 : 0), nowMs) };
}

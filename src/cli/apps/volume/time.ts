// Reads and prints points in time, in the time zone of the user.
import { InvalidArgumentError } from 'commander';
import type { Moment } from '../../../apps/storage/model/choose.ts';
import { formatDuration } from '../../../base/quantities.ts';
import { parseHumanDuration } from '../../../config/duration.ts';

const idPattern = /^\d{8}T\d{6}-\w+$/;
const timePattern =
  /^(?:(?<date>\d{4}-\d\d-\d\d|today|yesterday)(?:[ T]|$))?(?:(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d))?)? ?(?<zone>Z|UTC|[+-]\d\d:\d\d)?$/;

const two = (value: number | string): string => String(value).padStart(2, '0');

function dateText(date: Date): string {
  return `${date.getFullYear()}-${two(date.getMonth() + 1)}-${two(date.getDate())}`;
}

/** `2026-03-01 12:03:10`, which `parseMoment` reads. */
export function timeText(atMs: number): string {
  const date = new Date(atMs);
  return `${dateText(date)} ${[date.getHours(), date.getMinutes(), date.getSeconds()].map(two).join(':')}`;
}

export function agoText(atMs: number, nowMs = Date.now()): string {
  return `${formatDuration(nowMs - atMs)} ago`;
}

/** NaN if the text is no valid time. */
function timeOf(text: string, nowMs: number): number {
  if (text === 'now') return nowMs;
  if (text.endsWith(' ago')) {
    const span = parseHumanDuration(text.slice(0, -' ago'.length));
    return 'ms' in span ? nowMs - span.ms : Number.NaN;
  }
  const { date, hour, minute = '00', second, zone = '' } = timePattern.exec(text)?.groups ?? {};
  const isDated = /^\d/.test(date ?? '');
  if ((date ?? hour) === undefined || (zone !== '' && !isDated)) return Number.NaN;
  const daysAgo = (days: number): string => {
    const day = new Date(nowMs);
    day.setDate(day.getDate() - days);
    return dateText(day);
  };
  const on = (day: string): number => {
    // Date.parse turns 30 February into a day of March.
    if (new Date(`${day}T00:00Z`).toJSON()?.startsWith(day) !== true) return Number.NaN;
    return Date.parse(`${day}T${two(hour ?? 0)}:${minute}:${second ?? '00'}${zone.replace('UTC', 'Z')}`);
  };
  const atMs = on(isDated ? (date ?? '') : daysAgo(date === 'yesterday' ? 1 : 0));
  const startMs = date === undefined && atMs > nowMs ? on(daysAgo(1)) : atMs;
  // A listed time omits the milliseconds, and must still select its snapshot.
  return second === undefined || startMs > nowMs ? startMs : Math.min(startMs + 999, nowMs);
}

/** Reads the value of --at. A time of day that has not come yet means yesterday. */
export function parseMoment(text: string, nowMs: number): Moment {
  const ids = text.split(',');
  if (ids.every((id) => idPattern.test(id))) return { ids };
  const atMs = timeOf(text.trim(), nowMs);
  if (Number.isNaN(atMs))
    throw new InvalidArgumentError('Expected 12:03, "2026-03-01 12:03:10", "10min ago", or the id of a snapshot.');
  if (atMs > nowMs) throw new InvalidArgumentError(`That is in the future. It is ${timeText(nowMs)} here.`);
  return { atMs };
}

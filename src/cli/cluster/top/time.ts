import type { Range } from '../../../cantal/top/answer.ts';
import { parseHumanDuration } from '../../../config/duration.ts';

const minuteMs = 60_000;
const dayMs = 24 * 60 * minuteMs;

/**
 * Parses a time range: "12:03" is the latest such minute, "12:03:10" a second, "2026-12-22 12:03" a minute on that day,
 * and "10m" ten minutes ago. Times without a zone are local.
 */
export function rangeOf(text: string, now: number): Range | { readonly problem: string } {
  const clock =
    /^(?<date>\d{4}-\d\d-\d\d[ T])?(?<time>\d\d?:\d\d)(?<seconds>:\d\d(\.\d+)?)?(?<zone>Z|[+-]\d\d:?\d\d)?$/;
  const { date, time, seconds, zone } = clock.exec(text.trim())?.groups ?? {};
  if (time !== undefined) {
    const day = date?.slice(0, 10) ?? dayOf(now, zone);
    const start = Date.parse(`${day}T${time.padStart(5, '0')}${seconds ?? ':00'}${zone ?? ''}`);
    if (Number.isNaN(start)) return { problem: `${JSON.stringify(text)}: there is no such time` };
    const latest = date === undefined && start > now ? start - dayMs : start;
    return { from: latest, to: latest + (seconds === undefined ? minuteMs - 1 : 0) };
  }
  const ago = parseHumanDuration(text.trim().replace(/\s*ago$/, ''));
  if ('ms' in ago) return { from: now - ago.ms, to: now - ago.ms };
  return { problem: `${JSON.stringify(text)}: expected a time such as 12:03, 12:03:10, "2026-12-22 12:03" or 10m` };
}

/** Local days may have 23 or 25 hours, which matters only within an hour of the change. */
function dayOf(now: number, zone: string | undefined): string {
  const date = new Date(now);
  const offsetMinutes = zone === undefined ? -date.getTimezoneOffset() : minutesOf(zone);
  return new Date(now + offsetMinutes * minuteMs).toISOString().slice(0, 10);
}

function minutesOf(zone: string): number {
  const {
    sign,
    hours = '0',
    minutes = '0',
  } = /^(?<sign>[+-])(?<hours>\d\d):?(?<minutes>\d\d)$/.exec(zone)?.groups ?? {};
  return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes));
}

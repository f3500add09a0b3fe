// What people are told about the log of a volume: the times to which its database can return, and where the log is.

import type { KeptVolume } from './keeper-api.ts';
import type { KeptLog, LiveLog, TimeRange } from './log-api.ts';

export interface LogView {
  /** The process that writes it. Null: no release uses the volume. */
  readonly database: string | null;
  /** The times that some host can reach, oldest first. */
  readonly ranges: readonly TimeRange[];
  /** The past of the log, by host. Drained ones come last. */
  readonly hosts: Readonly<Record<string, KeptLog>>;
  /** On the host of the volume. Null: that host reports none. */
  readonly live: LiveLogView | null;
}

export interface LiveLogView extends Pick<LiveLog, 'place' | 'obstacle' | 'bytes'> {
  readonly isReplayable: boolean;
}

export interface LogGrounds {
  readonly database: string | null;
  /** The release asks the hosts to keep the log. */
  readonly isMarked: boolean;
  readonly holder: string | null;
  /** That of the present volume. */
  readonly id: string | null;
  /** An upgrade was filling the volume until then. */
  readonly filledAtMs: number;
}

/** Undefined: the volume keeps no log. */
export function logView(
  places: readonly (KeptVolume & { readonly host: string })[],
  { database, isMarked, holder, id, filledAtMs }: LogGrounds,
): LogView | undefined {
  const hosts = places.flatMap(({ host, log, snapshots }) => {
    if (log === undefined) return [];
    // A removed volume of the same name leaves its log for a week.
    const first = snapshots.find(({ volume, removedAtMs }) => volume?.id === id && removedAtMs === undefined);
    const ranges = log.ranges.flatMap((range): readonly TimeRange[] => {
      const { isOpen, ...closed } = range;
      // The former folder of a host that has returned is no longer the volume.
      if (isOpen && host === holder) return [{ ...range, fromMs: Math.max(range.fromMs, filledAtMs) }];
      const fromMs = Math.max(range.fromMs, filledAtMs, first?.atMs ?? Number.POSITIVE_INFINITY);
      return fromMs <= range.toMs ? [{ ...closed, fromMs }] : [];
    });
    return [[host, { ...log, ranges }] as const];
  });
  const live = places.find(({ host }) => host === holder)?.live?.log;
  if (!isMarked && live === undefined && hosts.every(([, { ranges }]) => ranges.length === 0)) return undefined;
  return {
    database,
    ranges: mergedRanges(hosts.flatMap(([, { ranges }]) => ranges)),
    hosts: Object.fromEntries(hosts),
    live: live ? liveLogView(live) : null,
  };
}

export function liveLogView({ place, obstacle, bytes, identity }: LiveLog): LiveLogView {
  return { place, ...(obstacle && { obstacle }), bytes, isReplayable: identity !== undefined };
}

function endOf({ toMs, isOpen }: TimeRange): number {
  return isOpen ? Number.POSITIVE_INFINITY : toMs;
}

function mergedRanges(all: readonly TimeRange[], gapMs = 0): readonly TimeRange[] {
  const merged: TimeRange[] = [];
  for (const range of all.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const last = merged.at(-1);
    if (last === undefined || range.fromMs > endOf(last) + gapMs) merged.push(range);
    else merged[merged.length - 1] = { ...last, ...range, fromMs: last.fromMs, toMs: Math.max(last.toMs, range.toMs) };
  }
  return merged;
}

export function reaches(ranges: readonly TimeRange[], atMs: number): boolean {
  return ranges.some((range) => range.fromMs <= atMs && atMs <= endOf(range));
}

/** The hosts that can rewind to that time. `preferred` comes first, because its result needs no copy. */
export function hostsReaching(log: LogView | undefined, atMs: number, preferred: string | null): readonly string[] {
  const hosts = Object.entries(log?.hosts ?? {}).flatMap(([host, { ranges }]) => (reaches(ranges, atMs) ? host : []));
  return hosts.sort((a, b) => Number(b === preferred) - Number(a === preferred));
}

/** People name whole seconds, and each time that they are shown must be accepted. */
export function wholeSeconds(ranges: readonly TimeRange[]): readonly TimeRange[] {
  const rounded = ranges
    .map((each) => ({ ...each, fromMs: Math.ceil(each.fromMs / 1000) * 1000, toMs: each.toMs - (each.toMs % 1000) }))
    .filter((each) => each.fromMs <= endOf(each));
  return mergedRanges(rounded, 1000);
}

export function rangeText({ fromMs, toMs, isOpen }: TimeRange, timeOf: (atMs: number) => string): string {
  return `${timeOf(fromMs)} to ${isOpen ? 'now' : timeOf(toMs)}`;
}

import type { GroupUse, Moment, RecordedProcess, Resource, Used } from './record.ts';

export interface TimedMoment extends Moment {
  /** Milliseconds since the epoch. */
  readonly time: number;
}

export interface Consumer {
  readonly process: RecordedProcess;
  /** The highest values within the range. */
  readonly used: Used;
  /** When it used most of the requested resource. */
  readonly highestAt: number;
  /** The first and the last moment of the whole record that has it. */
  readonly firstSeen: number;
  readonly lastSeen: number;
}

export interface Top {
  /** The first and the last moment that were read. */
  readonly from: number;
  readonly to: number;
  /** The moment with the highest use of the machine. */
  readonly machine: Moment['machine'];
  readonly consumers: readonly Consumer[];
}

export interface Range {
  readonly from: number;
  readonly to: number;
}

/**
 * The largest consumers of a resource within a range. If no moment is in it, the nearest one within `toleranceMs`
 * counts. Null: there is none.
 */
export function topOf(
  moments: readonly TimedMoment[],
  { from, to }: Range,
  by: Resource,
  toleranceMs: number,
): Top | null {
  const within = moments.filter(({ time }) => time >= from && time <= to);
  const chosen = within.length > 0 ? within : nearest(moments, { from, to }, toleranceMs);
  const [first, last] = [chosen[0], chosen.at(-1)];
  if (first === undefined || last === undefined) return null;

  const found = new Map<string, Pick<Consumer, 'process' | 'used' | 'highestAt'>>();
  for (const { time, processes } of chosen) {
    for (const { process, used } of processes) {
      const held = found.get(keyOf(process));
      const isHigher = held === undefined || (used[by] ?? 0) > (held.used[by] ?? 0);
      found.set(keyOf(process), {
        process,
        used: held === undefined ? used : highest(held.used, used),
        highestAt: isHigher ? time : held.highestAt,
      });
    }
  }
  const seen = seenTimes(moments);
  const consumers = [...found]
    .filter(([, { used }]) => (used[by] ?? 0) > 0)
    .sort(([, a], [, b]) => (b.used[by] ?? 0) - (a.used[by] ?? 0))
    .map(([key, each]): Consumer => {
      const times = seen.get(key) ?? { firstSeen: each.highestAt, lastSeen: each.highestAt };
      return { ...each, ...times };
    });
  return { from: first.time, to: last.time, machine: busiest(chosen, by), consumers };
}

function nearest(moments: readonly TimedMoment[], { from, to }: Range, toleranceMs: number): readonly TimedMoment[] {
  const distance = ({ time }: TimedMoment) => Math.max(from - time, time - to);
  const [closest] = [...moments].sort((a, b) => distance(a) - distance(b));
  return closest !== undefined && distance(closest) <= toleranceMs ? [closest] : [];
}

function keyOf({ pid, startTime }: RecordedProcess): string {
  return `${pid}/${startTime}`;
}

function highest(a: Used, b: Used): Used {
  const of = (resource: Resource) => (a[resource] === null ? b[resource] : Math.max(a[resource], b[resource] ?? 0));
  return {
    memory: Math.max(a.memory, b.memory),
    cpu: of('cpu'),
    disk: of('disk'),
    network: of('network'),
    files: of('files'),
  };
}

function seenTimes(
  moments: readonly TimedMoment[],
): ReadonlyMap<string, { readonly firstSeen: number; readonly lastSeen: number }> {
  const seen = new Map<string, { readonly firstSeen: number; readonly lastSeen: number }>();
  for (const { time, processes } of moments) {
    for (const { process } of processes) {
      const key = keyOf(process);
      seen.set(key, { firstSeen: seen.get(key)?.firstSeen ?? time, lastSeen: time });
    }
  }
  return seen;
}

/** Of resources that are not measured for the machine, the newest moment. */
function busiest(moments: readonly TimedMoment[], by: Resource): Moment['machine'] {
  const amount = ({ machine }: Moment) => (by === 'cpu' ? machine.cpuShare : machine.memoryUsedBytes) ?? 0;
  const [first] = [...moments].reverse().sort((a, b) => (by === 'cpu' || by === 'memory' ? amount(b) - amount(a) : 0));
  return first?.machine ?? { cpuShare: null, memoryUsedBytes: null, memoryTotalBytes: null };
}

export const groupings = ['program', 'cgroup'] as const;
export type Grouping = (typeof groupings)[number];

export interface UsageHistory {
  readonly times: readonly number[];
  /** Highest first. Null: not among the largest at that time. */
  readonly lines: readonly { readonly name: string; readonly values: readonly (number | null)[] }[];
}

/** How much the programs or cgroups with the highest peaks used over time. */
export function historyOf(
  moments: readonly TimedMoment[],
  by: Resource,
  group: Grouping,
  maxLines: number,
): UsageHistory {
  const groupsOf = ({ programs, cgroups }: Moment): readonly GroupUse[] => (group === 'program' ? programs : cgroups);
  const lines = new Map<string, (number | null)[]>();
  for (const [index, moment] of moments.entries()) {
    for (const { name, used } of groupsOf(moment)) {
      const values = lines.get(name) ?? moments.map(() => null);
      values[index] = used[by];
      lines.set(name, values);
    }
  }
  const peak = (values: readonly (number | null)[]) =>
    values.reduce<number>((top, value) => Math.max(top, value ?? 0), 0);
  const sorted = [...lines]
    .map(([name, values]) => ({ name, values, peak: peak(values) }))
    .filter((line) => line.peak > 0)
    .sort((a, b) => b.peak - a.peak)
    .slice(0, maxLines)
    .map(({ name, values }) => ({ name, values }));
  return { times: moments.map(({ time }) => time), lines: sorted };
}

import { userNames } from '../../config/ids.ts';
import { type HttpReply, json, problem, type Route } from '../../http/route.ts';
import type { ProcessRow } from '../../native/scanner.ts';
import { type Consumer, type Grouping, groupings, historyOf, type TimedMoment, topOf } from './answer.ts';
import { type Resource, resources } from './record.ts';

/** How often the largest consumers are recorded. */
export const recordedEveryMs = 10_000;
const usualLimit = 20;
const maxLimit = 100;
const maxLines = 8;

/** The answer of GET /v1/top. */
export interface TopAnswer {
  readonly from: number;
  readonly to: number;
  readonly machine: {
    readonly cpu_percent: number | null;
    readonly memory_used: number | null;
    readonly memory_total: number | null;
  };
  readonly processes: readonly TopProcess[];
}

export interface TopProcess {
  readonly pid: number;
  readonly name: string;
  readonly cmdline: string;
  readonly uid: number;
  readonly user: string | null;
  readonly cgroup: string | null;
  readonly container: string | null;
  readonly runtime: string | null;
  readonly start_timestamp: number;
  readonly running: boolean;
  readonly first_seen: number;
  readonly last_seen: number;
  readonly highest_at: number;
  readonly rss: number;
  /** Of one core. */
  readonly cpu_percent: number | null;
  readonly disk_bps: number | null;
  readonly network_bps: number | null;
  readonly num_fds: number | null;
}

export interface TopSource {
  readonly moments: () => readonly TimedMoment[];
  readonly processes: () => readonly ProcessRow[];
}

export function topRoutes({ moments, processes }: TopSource): readonly Route[] {
  return [
    {
      method: 'GET',
      path: '/v1/top',
      access: 'read',
      summary:
        'Largest consumers, ended processes too: ?by=memory|cpu|disk|network|files&from=MS&to=MS&limit=N; without times, now',
      handle({ query }) {
        const by = oneOf(resources, query.get('by') ?? 'memory');
        if (by === null) return problem(400, `by: one of ${resources.join(', ')}`);
        const limit = wholeNumber(query.get('limit') ?? `${usualLimit}`);
        if (limit === null || limit < 1 || limit > maxLimit) return problem(400, `limit: 1 to ${maxLimit}`);
        const all = moments();
        const newest = all.at(-1);
        if (newest === undefined) return problem(503, 'nothing is recorded yet; try again in a few seconds');
        const from = timeOf(query.get('from') ?? query.get('to'), newest.time);
        const to = timeOf(query.get('to') ?? query.get('from'), newest.time);
        if (from === null || to === null || from > to)
          return problem(400, 'from, to: milliseconds since the epoch, the earlier one first');
        return topReply({ all, from, to, by, limit, running: processes() });
      },
    },
    {
      method: 'GET',
      path: '/v1/top/history',
      access: 'read',
      summary:
        'Usage of the largest programs or cgroups over time: ?by=memory|cpu|disk|network|files&group=program|cgroup',
      handle({ query }) {
        const by = oneOf(resources, query.get('by') ?? 'memory');
        if (by === null) return problem(400, `by: one of ${resources.join(', ')}`);
        const group: Grouping | null = oneOf(groupings, query.get('group') ?? 'program');
        if (group === null) return problem(400, `group: one of ${groupings.join(', ')}`);
        const { times, lines } = historyOf(moments(), by, group, maxLines);
        const inUnits = (value: number | null) => (by === 'cpu' ? percentOf(value) : rounded(value));
        return json({ times, lines: lines.map(({ name, values }) => ({ name, values: values.map(inUnits) })) });
      },
    },
  ];
}

interface Asked {
  readonly all: readonly TimedMoment[];
  readonly from: number;
  readonly to: number;
  readonly by: Resource;
  readonly limit: number;
  readonly running: readonly ProcessRow[];
}

function topReply({ all, from, to, by, limit, running }: Asked): HttpReply {
  const top = topOf(all, { from, to }, by, recordedEveryMs);
  if (top === null) {
    const [oldest, newest] = [all[0], all.at(-1)].map((moment) => new Date(moment?.time ?? 0).toISOString());
    return problem(404, `nothing is recorded for this time; the record has ${oldest} to ${newest}`);
  }
  const started = new Map(running.map(({ pid, startTime }) => [pid, startTime]));
  const users = userNames();
  const { cpuShare, memoryUsedBytes, memoryTotalBytes } = top.machine;
  const answer: TopAnswer = {
    from: top.from,
    to: top.to,
    machine: { cpu_percent: percentOf(cpuShare), memory_used: memoryUsedBytes, memory_total: memoryTotalBytes },
    processes: top.consumers.slice(0, limit).map((consumer) => processOf(consumer, started, users)),
  };
  return json(answer);
}

function processOf(
  { process, used, highestAt, firstSeen, lastSeen }: Consumer,
  started: ReadonlyMap<number, number>,
  users: ReadonlyMap<number, string>,
): TopProcess {
  return {
    pid: process.pid,
    name: process.name,
    cmdline: process.command,
    uid: process.uid,
    user: users.get(process.uid) ?? null,
    cgroup: process.cgroup,
    container: process.container,
    runtime: process.runtime,
    start_timestamp: process.startTimestamp,
    running: started.get(process.pid) === process.startTime,
    first_seen: firstSeen,
    last_seen: lastSeen,
    highest_at: highestAt,
    rss: used.memory,
    cpu_percent: percentOf(used.cpu),
    disk_bps: rounded(used.disk),
    network_bps: rounded(used.network),
    num_fds: used.files,
  };
}

function oneOf<T extends string>(all: readonly T[], text: string): T | null {
  return all.find((each) => each === text) ?? null;
}

function wholeNumber(text: string): number | null {
  return /^\d{1,15}$/.test(text) ? Number(text) : null;
}

function timeOf(text: string | null, otherwise: number): number | null {
  return text === null ? otherwise : wholeNumber(text);
}

function rounded(value: number | null): number | null {
  return value === null ? null : Math.round(value);
}

/** A share as percent with one digit. */
function percentOf(share: number | null): number | null {
  return share === null ? null : Math.round(share * 1000) / 10;
}

import { userNames } from '../../config/ids.ts';
import { route } from '../../http/implement.ts';
import { json, problem, type Reply, type Route } from '../../http/route.ts';
import type { ProcessRow } from '../../native/scanner.ts';
import { type Consumer, historyOf, type TimedMoment, topOf } from './answer.ts';
import { topContract as contract, type TopAnswer, type TopProcess } from './contract.ts';
import { type Resource, recordedEveryMs } from './record.ts';

export type { TopAnswer, TopProcess };

const maxLines = 8;

export interface TopSource {
  readonly moments: () => readonly TimedMoment[];
  readonly processes: () => readonly ProcessRow[];
}

export function topRoutes({ moments, processes }: TopSource): readonly Route[] {
  return [
    route(contract, 'GET /v1/top', ({ query }) => {
      const all = moments();
      const newest = all.at(-1);
      if (newest === undefined) return problem(503, 'nothing is recorded yet; try again in a few seconds');
      const from = query.from ?? query.to ?? newest.time;
      const to = query.to ?? from;
      if (from > to) return problem(400, 'from, to: milliseconds since the epoch, the earlier one first');
      return topReply({ all, from, to, by: query.by, limit: query.limit, running: processes() });
    }),
    route(contract, 'GET /v1/top/history', ({ query: { by, group } }) => {
      const { times, lines } = historyOf(moments(), by, group, maxLines);
      const inUnits = (value: number | null) => (by === 'cpu' ? percentOf(value) : rounded(value));
      return json({ times, lines: lines.map(({ name, values }) => ({ name, values: values.map(inUnits) })) });
    }),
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

function topReply({ all, from, to, by, limit, running }: Asked): Reply<TopAnswer> {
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

function rounded(value: number | null): number | null {
  return value === null ? null : Math.round(value);
}

/** A share as percent with one digit. */
function percentOf(share: number | null): number | null {
  return share === null ? null : Math.round(share * 1000) / 10;
}

import type { Remote } from '../../cantal/remote/remote.ts';
import type { ProcessUsage, UsageView } from '../model/api.ts';
import { parseInstance } from '../model/names.ts';
import { type Keyed, type Points, seriesOf } from './answer-series.ts';
import { intervalEnds, intervalMsOf } from './period.ts';
import { type UsageQuery, usageRules } from './rules.ts';

type Column = readonly (number | null)[];

/** Hosts that answer later are reported as missing. */
const deadlineMs = 2_000;
const microsPerSecond = 1_000_000;

/** Asks all hosts what the processes of an app use. Rejects with a RefusedQuery if there are too many series. */
export async function measureUsage(
  remote: Pick<Remote, 'queryByHost' | 'members'>,
  query: UsageQuery,
  nowMs: number,
): Promise<UsageView> {
  const { byHost, missing } = await remote.queryByHost(usageRules(query), deadlineMs);
  const answers = (rule: string): readonly Keyed[] => Object.values(byHost).flatMap((host) => seriesOf(host[rule]));
  const times = intervalEnds(query, nowMs);
  const http = answers('http').filter(({ key }) => (key.stat ?? 'avg') === 'avg');

  function rates(process: string, metric: string): Column {
    const hosts = http
      .filter(({ key }) => key.process === process && key.metric === metric)
      .map(({ points }) =>
        query.points === 1 ? [mean(points.values)] : byInterval(points, times, intervalMsOf(query)),
      );
    return times.map((_, index) => sum(hosts.map((column) => column[index] ?? null)));
  }

  function usageOf(process: string): ProcessUsage {
    const requests = rates(process, 'http.requests');
    const cpuMicros = sumOfInstances(answers('cpu'), process);
    const peaks = known(answers(`peak ${process}`).flatMap(({ points }) => points.values));
    return {
      requestsPerSecond: requests,
      errorsPerSecond: rates(process, 'http.errors'),
      meanMs: rates(process, 'http.time').map((ms, index) => {
        const count = requests[index] ?? 0;
        return ms === null || count === 0 ? null : ms / count;
      }),
      memoryBytes: sumOfInstances(answers('memory'), process),
      cores: cpuMicros === null ? null : cpuMicros / microsPerSecond,
      peakMemoryBytes: peaks.length === 0 ? null : Math.max(...peaks),
    };
  }

  // The router also counts requests for static files and for processes of earlier releases.
  const names = new Set([...query.processes, ...http.flatMap(({ key }) => key.process ?? [])]);
  return {
    times,
    processes: Object.fromEntries([...names].map((name) => [name, usageOf(name)])),
    missing: missing.map((id) => remote.members().find((member) => member.id === id)?.hostname ?? id),
  };
}

function byInterval({ timestamps, values }: Points, ends: readonly number[], intervalMs: number): Column {
  const byEnd = new Map(timestamps.map((time, index) => [time - (time % intervalMs) + intervalMs, values[index]]));
  return ends.map((end) => byEnd.get(end) ?? null);
}

/** Agents that share a machine report the same cgroups, so each name counts once. Ended instances do not count. */
function sumOfInstances(series: readonly Keyed[], process: string): number | null {
  const byCgroup = new Map<string, number | null>();
  for (const { key, points } of series) {
    const { cgroup = '' } = key;
    const instance = parseInstance(cgroup.slice(cgroup.lastIndexOf(':') + 1, cgroup.lastIndexOf('.')));
    if (instance?.process === process && typeof points.values[0] === 'number')
      byCgroup.set(cgroup, mean(points.values));
  }
  return sum([...byCgroup.values()]);
}

function known(values: Column): readonly number[] {
  return values.filter((value) => value !== null);
}

function sum(values: Column): number | null {
  return known(values).reduce<number | null>((total, value) => (total ?? 0) + value, null);
}

function mean(values: Column): number | null {
  const total = sum(values);
  return total === null ? null : total / known(values).length;
}

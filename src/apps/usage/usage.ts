import { setImmediate as nextTurn } from 'node:timers/promises';
import { groupBy } from '../../base/group-by.ts';
import type { ByHost } from '../../cantal/remote/by-host.ts';
import type { Remote } from '../../cantal/remote/remote.ts';
import type { ProcessUsage } from '../model/api.ts';
import type { DetailedUsageView, UsageDetails } from '../model/usage.ts';
import { answersIn, type Keyed, type Points } from './answer-series.ts';
import { detailRules, detailsOf } from './details.ts';
import { boundsOf, type Column, known, meansIn, sum } from './intervals.ts';
import { lineRules, linesOf, namesIn } from './own.ts';
import { intervalEnds, intervalMsOf, isLong } from './period.ts';
import { cgroupPattern, type UsageQuery, usageRules } from './rules.ts';

type Rules = Readonly<Record<string, unknown>>;

/** Hosts that answer later are reported as missing. */
const deadlineMs = 2_000;
const longDeadlineMs = 6_000;
const microsPerSecond = 1_000_000;
const cgroupName = new RegExp(cgroupPattern('[^:]+'));

/**
 * Asks each host once what the processes of these apps use. Rejects with a RefusedQuery if there are too many series.
 * A single app also gets details.
 */
export async function measureUsage(
  remote: Pick<Remote, 'queryByHost' | 'members'>,
  query: UsageQuery,
  nowMs: number,
): Promise<Readonly<Record<string, DetailedUsageView>>> {
  // A stream would send the series of all apps after each scan, for minutes after the last question.
  const ask = (rules: Rules) =>
    isLong(query) ? askRuleByRule(remote, rules) : remote.queryByHost(rules, deadlineMs, 'ask');
  const [only, ...others] = query.isTrafficOnly ? [] : Object.keys(query.apps);
  const [{ byHost, missing }, detailed] = await Promise.all([
    ask(usageRules(query)),
    only === undefined || others.length > 0 ? null : ask(detailRules(only, query)),
  ]);
  const answers = (rule: string): readonly Keyed[] => answersIn(byHost, rule);
  const byProcess = (rule: string) =>
    groupBy(
      answers(rule),
      ({ key }) =>
        cgroupName
          .exec(key.cgroup ?? '')
          ?.slice(1)
          .join('/') ?? '',
    );
  const [memory, cpu, peak] = [byProcess('memory'), byProcess('cpu'), byProcess('peak')];
  const times = intervalEnds(query, nowMs);
  const bounds = boundsOf(times, intervalMsOf(query));
  const columnOf = (points: Points): Column => {
    if (isLong(query)) return meansIn(points, bounds);
    return query.points === 1 ? points.values : byInterval(points, times, intervalMsOf(query));
  };
  const http = groupBy(
    answers('http').filter(({ key }) => (key.stat ?? 'avg') === 'avg'),
    ({ key }) => key.app ?? '',
  );

  function usageOf(app: string, process: string): ProcessUsage {
    const rates = (metric: string): Column => {
      const hosts = (http.get(app) ?? [])
        .filter(({ key }) => key.process === process && key.metric === metric)
        .map(({ points }) => columnOf(points));
      return times.map((_, index) => sum(hosts.map((column) => column[index] ?? null)));
    };
    const name = `${app}/${process}`;
    const requests = rates('http.requests');
    const cpuMicros = sumOfInstances(cpu.get(name) ?? []);
    const peaks = known((peak.get(name) ?? []).flatMap(({ points }) => points.values));
    return {
      requestsPerSecond: requests,
      errorsPerSecond: rates('http.errors'),
      meanMs: rates('http.time').map((ms, index) => {
        const count = requests[index] ?? 0;
        return ms === null || count === 0 ? null : ms / count;
      }),
      memoryBytes: sumOfInstances(memory.get(name) ?? []),
      cores: cpuMicros === null ? null : cpuMicros / microsPerSecond,
      peakMemoryBytes: peaks.length === 0 ? null : Math.max(...peaks),
    };
  }

  const namesOf = (ids: readonly string[]) =>
    ids.map((id) => remote.members().find((member) => member.id === id)?.hostname ?? id);
  const silent = namesOf(missing);
  async function ownUsage(app: string, names: readonly string[]): Promise<Pick<UsageDetails, 'own'>> {
    if (names.length === 0) return {};
    const name = query.metric || (names[0] ?? '');
    const lines = (await ask(lineRules(app, name, query))).byHost;
    return { own: { names, name, ...linesOf(answersIn(lines, 'rates'), answersIn(lines, 'levels'), bounds) } };
  }
  const more = detailed && {
    details: {
      ...detailsOf(detailed.byHost, bounds),
      ...(await ownUsage(only ?? '', namesIn(answersIn(detailed.byHost, 'names')))),
      missing: namesOf(detailed.missing),
    },
  };
  return Object.fromEntries(
    Object.entries(query.apps).map(([app, own]) => {
      // The router also counts requests for static files and for processes of earlier releases.
      const names = new Set([...own, ...(http.get(app) ?? []).flatMap(({ key }) => key.process ?? [])]);
      const processes = Object.fromEntries([...names].map((name) => [name, usageOf(app, name)]));
      return [app, { times, processes, missing: silent, ...more }];
    }),
  );
}

/** Thirty days of a rule take about a tenth of a second, so the control loop of each host gets a turn after each. */
async function askRuleByRule(
  remote: Pick<Remote, 'queryByHost'>,
  rules: Rules,
): Promise<Pick<ByHost, 'byHost' | 'missing'>> {
  let turn = Promise.resolve();
  const answers = await Promise.all(
    Object.entries(rules).map(async ([id, rule]) => {
      turn = turn.then(() => nextTurn());
      await turn;
      return remote.queryByHost({ [id]: rule }, longDeadlineMs, 'ask');
    }),
  );
  const byHost: Record<string, ByHost['byHost'][string]> = {};
  for (const [host, values] of answers.flatMap((each) => Object.entries(each.byHost)))
    byHost[host] = { ...byHost[host], ...values };
  return { byHost, missing: [...new Set(answers.flatMap(({ missing }) => missing))] };
}

function byInterval({ timestamps, values }: Points, ends: readonly number[], intervalMs: number): Column {
  const byEnd = new Map(timestamps.map((time, index) => [time - (time % intervalMs) + intervalMs, values[index]]));
  return ends.map((end) => byEnd.get(end) ?? null);
}

/** Agents that share a machine report the same cgroups, so each name counts once. Ended instances do not count. */
function sumOfInstances(series: readonly Keyed[]): number | null {
  const byCgroup = new Map<string | undefined, number | null>();
  for (const { key, points } of series)
    if (typeof points.values[0] === 'number') byCgroup.set(key.cgroup, mean(points.values));
  return sum([...byCgroup.values()]);
}

function mean(values: Column): number | null {
  const total = sum(values);
  return total === null ? null : total / known(values).length;
}

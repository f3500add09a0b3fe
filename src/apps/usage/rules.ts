import { sandboxOf } from '../model/names.ts';
import { historySeconds, intervalMsOf, type Period } from './period.ts';

export interface UsageQuery extends Period {
  readonly app: string;
  readonly processes: readonly string[];
}

/** A rate over a single scan interval is too noisy. */
const cpuScans = 3;
const memoryMetric = 'cgroup.memory.working_set';

/** The cantal query that each host answers. */
export function usageRules(query: UsageQuery): Readonly<Record<string, unknown>> {
  const { app, processes } = query;
  const historyMs = historySeconds * 1000;
  const peaks = processes.map((process) => [
    `peak ${process}`,
    {
      series: containerSeries(memoryMetric, app, process),
      extract: ['HistoryByTime', historyMs],
      functions: [
        ['Max', 'Ignore'],
        ['Step', historyMs],
      ],
    },
  ]);
  return {
    http: httpRule(query),
    memory: { series: containerSeries(memoryMetric, app), extract: ['HistoryByNum', 1] },
    cpu: {
      series: containerSeries('cgroup.cpu.usage', app),
      extract: ['HistoryByNum', cpuScans],
      functions: [['NonNegativeDerivative']],
    },
    ...Object.fromEntries(peaks),
  };
}

function httpRule(query: UsageQuery): unknown {
  // A program can export the same labels, but its series have a pid.
  const ofRouter = ['And', ['Eq', 'group', 'http'], ['Not', ['Has', 'pid']]];
  const series = { source: 'Fine', condition: ['And', ['Eq', 'app', query.app], ofRouter] };
  const functions = [['NonNegativeDerivative']];
  const spanMs = query.seconds * 1000;
  if (query.points === 1) return { series, extract: ['HistoryByTime', spanMs], functions };
  const stepMs = intervalMsOf(query);
  return { series, extract: ['HistoryByTime', spanMs + stepMs], functions: [...functions, ['Step', stepMs]] };
}

/** The cgroup of an instance is called `lithos.app@shop:web-r7-2.0`, with a prefix that depends on the host. */
function containerSeries(metric: string, app: string, process = '[^:]+'): unknown {
  const cgroup = ['RegexLike', 'cgroup', `\\.${sandboxOf(app)}:${process}-r[0-9]+-[0-9]+\\.0$`];
  return { source: 'Fine', condition: ['And', ['And', ['Eq', 'metric', metric], cgroup], ['Not', ['Has', 'pid']]] };
}

import { sandboxOf } from '../model/names.ts';
import { historySeconds, intervalMsOf, type Period } from './period.ts';

export interface UsageQuery extends Period {
  /** The names of the processes, by app. */
  readonly apps: Readonly<Record<string, readonly string[]>>;
  /** Leaves memory and CPU unknown. The peak of the memory is most of the cost. */
  readonly isTrafficOnly?: boolean;
}

/** A rate over a single scan interval is too noisy. */
const cpuScans = 3;
const memoryMetric = 'cgroup.memory.working_set';

/** The cantal query that each host answers. Several apps are measured by selecting all. */
export function usageRules(query: UsageQuery): Readonly<Record<string, unknown>> {
  const [first = null, ...others] = Object.keys(query.apps);
  const app = others.length === 0 ? first : null;
  const http = httpRule(query, app);
  if (query.isTrafficOnly) return { http };
  const historyMs = historySeconds * 1000;
  const memory = containerSeries(memoryMetric, app);
  return {
    http,
    memory: { series: memory, extract: ['HistoryByNum', 1] },
    cpu: {
      series: containerSeries('cgroup.cpu.usage', app),
      extract: ['HistoryByNum', cpuScans],
      functions: [['NonNegativeDerivative']],
    },
    peak: { series: memory, extract: ['HistoryByTime', historyMs], functions: [['Step', historyMs]] },
  };
}

function httpRule(period: Period, app: string | null): unknown {
  // A program can export the same labels, but its series have a pid.
  const ofRouter = ['And', ['Eq', 'group', 'http'], ['Not', ['Has', 'pid']]];
  const series = { source: 'Fine', condition: ['And', app === null ? ['Has', 'app'] : ['Eq', 'app', app], ofRouter] };
  const spanMs = period.seconds * 1000;
  if (period.points === 1) return { series, extract: ['HistoryByTime', spanMs], functions: [['Rate']] };
  const stepMs = intervalMsOf(period);
  const functions = [['NonNegativeDerivative'], ['Step', stepMs]];
  return { series, extract: ['HistoryByTime', spanMs + stepMs], functions };
}

function containerSeries(metric: string, app: string | null): unknown {
  const cgroup = ['RegexLike', 'cgroup', cgroupPattern(app ?? '[^:]+')];
  return { source: 'Fine', condition: ['And', ['And', ['Eq', 'metric', metric], cgroup], ['Not', ['Has', 'pid']]] };
}

/**
 * The cgroup of an instance is called `lithos.app@shop:web-r7-2.0`, with a prefix that depends on the host. The groups
 * are the app and the process.
 */
export function cgroupPattern(app: string): string {
  return `\\.${sandboxOf(`(${app})`)}:([^:]+)-r[0-9]+-[0-9]+\\.0$`;
}

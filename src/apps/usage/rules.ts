import { levels } from '../../cantal/archive/files.ts';
import { sandboxOf } from '../model/names.ts';
import { historySeconds, intervalMsOf, isLong, type Period } from './period.ts';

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
  if (isLong(period)) return steppedRule(period, series.condition, [['NonNegativeDerivative']]);
  const spanMs = period.seconds * 1000;
  if (period.points === 1) return { series, extract: ['HistoryByTime', spanMs], functions: [['Rate']] };
  const stepMs = intervalMsOf(period);
  const functions = [['NonNegativeDerivative'], ['Step', stepMs]];
  return { series, extract: ['HistoryByTime', spanMs + stepMs], functions };
}

/** A single interval is read in this many steps, so that its start is nearly exact. */
const stepsOfInterval = 60;

/** Reads the period with a sample before it, from the archive too. */
export function steppedRule(period: Period, condition: unknown, functions: readonly unknown[]): unknown {
  const spanMs = period.seconds * 1000;
  const step = period.points === 1 ? Math.ceil(spanMs / stepsOfInterval) : intervalMsOf(period);
  // A rate needs the sample before its own, and the start of its time is that of the rate before it.
  const marginMs = Math.min(spanMs, 2 * step) + 2 * (isLong(period) ? levels.day.stepMs : 2_000);
  return { ...ruleOver(spanMs + marginMs, period, condition, functions), step };
}

/** The mean growth per second of each series over the whole period, with the time in which it existed. */
export function growthRule(period: Period, condition: unknown, functions: readonly unknown[]): unknown {
  const step = Math.ceil((period.seconds * 1000) / stepsOfInterval);
  return { ...ruleOver(period.seconds * 1000 + step, period, condition, [['Rate'], ...functions]), step };
}

function ruleOver(ms: number, { until }: Period, condition: unknown, functions: readonly unknown[]): object {
  const series = { source: 'Fine', condition };
  return { series, extract: ['HistoryByTime', ms], functions, ...(until !== undefined && { at: until }) };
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

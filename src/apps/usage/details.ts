// Status classes, percentiles, paths, memory and CPU of one app: the query for each host, and the sum of the answers.
import { groupBy } from '../../base/group-by.ts';
import { anyMetric } from '../../cantal/query/any-metric.ts';
import type { ByHost } from '../../cantal/remote/by-host.ts';
import type { PathUsage, ResourceUsage, UsageDetails } from '../model/usage.ts';
import { detailGroup } from '../router/request-details.ts';
import { answersIn, type Keyed } from './answer-series.ts';
import { type Column, highest, joined, meansIn, peaksIn, sum } from './intervals.ts';
import { nameRules } from './own.ts';
import type { Period } from './period.ts';
import { growthRule, steppedRule } from './rules.ts';

const shownPaths = 10;
const pathMetrics = ['http.path.requests', 'http.path.errors', 'http.path.time'];
/** Keeps the answer of a host below its limit of 1 MiB, however often the counted paths have changed. */
const maxPathSeries = 2_000;
const microsPerSecond = 1_000_000;

export function detailRules(app: string, period: Period): Readonly<Record<string, unknown>> {
  const of = (group: string, ...metrics: readonly string[]) => [
    'And',
    ['And', ['Eq', 'app', app], anyMetric(metrics)],
    // A program can export the same labels, but its series have a pid.
    ['And', ['Eq', 'group', group], ['Not', ['Has', 'pid']]],
  ];
  const rateBy = (label: string) => [['NonNegativeDerivative'], ['SumBy', label, 'Ignore']];
  return {
    ...(period.metric !== undefined && nameRules(app)),
    statuses: steppedRule(period, of(detailGroup, 'http.responses'), rateBy('status')),
    buckets: steppedRule(period, of(detailGroup, 'http.duration.bucket'), rateBy('le')),
    paths: growthRule(period, of(detailGroup, ...pathMetrics), [['TopK', maxPathSeries]]),
    memory: steppedRule(period, of('app', 'app.memory', 'app.memory.largest', 'app.memory.limit'), []),
    cpu: steppedRule(period, of('app', 'app.cpu'), rateBy('process')),
  };
}

export function detailsOf(byHost: ByHost['byHost'], bounds: readonly number[]): Omit<UsageDetails, 'missing'> {
  const answers = (rule: string): readonly Keyed[] => answersIn(byHost, rule);
  const ratesBy = (rule: string, label: string): ReadonlyMap<string, Column> => {
    const groups = [...groupBy(answers(rule), ({ key }) => key[label] ?? '')];
    const rateOf = (hosts: readonly Keyed[]) =>
      joined(
        bounds,
        hosts.map(({ points }) => meansIn(points, bounds)),
        sum,
      );
    return new Map(groups.sort(([a], [b]) => (a < b ? -1 : 1)).map(([value, hosts]) => [value, rateOf(hosts)]));
  };

  const buckets = [...ratesBy('buckets', 'le')]
    .map(([le, rates]) => ({ bound: le === '+Inf' ? Infinity : Number(le), rates }))
    .sort((a, b) => a.bound - b.bound);
  const percentile = (share: number): Column =>
    bounds.slice(1).map((_, index) =>
      quantile(
        share,
        buckets.map(({ bound, rates }) => [bound, rates[index] ?? 0]),
      ),
    );

  const memory = groupBy(answers('memory'), ({ key }) => key.process ?? '');
  const cpu = ratesBy('cpu', 'process');
  const resourcesOf = (process: string): ResourceUsage => {
    const peaks = (metric: string) =>
      (memory.get(process) ?? []).flatMap(({ key, points }) =>
        key.metric === metric ? [peaksIn(points, bounds)] : [],
      );
    return {
      memoryBytes: joined(bounds, peaks('app.memory'), sum),
      largestBytes: joined(bounds, peaks('app.memory.largest'), highest),
      limitBytes: joined(bounds, peaks('app.memory.limit'), highest),
      cores: joined(bounds, [cpu.get(process) ?? []], sum).map((micros) =>
        micros === null ? null : micros / microsPerSecond,
      ),
    };
  };

  const paths = pathsOf(answers('paths'));
  return {
    statuses: Object.fromEntries(ratesBy('statuses', 'status')),
    percentiles: { p50: percentile(0.5), p95: percentile(0.95), p99: percentile(0.99) },
    slowest: paths.toSorted((a, b) => b.meanMs - a.meanMs).slice(0, shownPaths),
    failing: paths
      .filter(({ errors }) => errors > 0)
      .sort((a, b) => b.errors - a.errors)
      .slice(0, shownPaths),
    resources: Object.fromEntries(
      [...new Set([...memory.keys(), ...cpu.keys()])].sort().map((process) => [process, resourcesOf(process)]),
    ),
  };
}

/** Interpolates within the bucket, as Prometheus does. The last bucket has no end, so its start is the answer. */
function quantile(share: number, buckets: readonly (readonly [bound: number, upTo: number])[]): number | null {
  const rank = share * (buckets.at(-1)?.[1] ?? 0);
  if (rank === 0) return null;
  const index = buckets.findIndex(([, upTo]) => upTo >= rank);
  const [[start, below], [end, upTo]] = [buckets[index - 1] ?? [0, 0], buckets[index] ?? [0, 0]];
  return end === Infinity ? start : start + ((end - start) * (rank - below)) / (upTo - below);
}

function pathsOf(tips: readonly Keyed[]): readonly PathUsage[] {
  return [...groupBy(tips, ({ key }) => key.path ?? '')].flatMap(([path, own]) => {
    const total = (metric: string): number => {
      const grown = own.map(({ key, points: { values, timestamps } }) => {
        const [newest = 0, oldest = 0] = timestamps;
        return key.metric === `http.path.${metric}` ? ((values[0] ?? 0) * (newest - oldest)) / 1000 : 0;
      });
      return Math.round(sum(grown) ?? 0);
    };
    const requests = total('requests');
    return requests === 0 ? [] : [{ path, requests, errors: total('errors'), meanMs: total('time') / requests }];
  });
}

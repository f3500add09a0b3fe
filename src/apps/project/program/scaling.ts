// Converts the keys `instances`, `priority` and `rebalance` to the fields of a release.
import { type Autoscale, usualSleepAfterMs } from '../../model/autoscale.ts';
import type { ReleaseProcess } from '../../model/release.ts';
import { rangeMistakes } from '../manifest/rules.ts';
import { type InstanceRange, maxOf } from '../manifest/scaling-keys.ts';
import { withoutNulls } from '../manifest/values.ts';
import type { ProgramDraft } from './input.ts';

type Scaling = Pick<ReleaseProcess, 'instances' | 'autoscale' | 'priority' | 'rebalance'>;

/** `usual` is the number of instances if the manifest has none. */
export function scalingOf(input: ProgramDraft, hasRoutes: boolean, usual: 1 | null): Scaling {
  const { declared, project, choose } = input;
  const { keys } = declared;
  const instances = choose('instances', [], usual);
  const priority = keys.priority ? choose('priority') : null;
  const others = {
    ...(priority && { priority }),
    ...(keys.rebalance === false && !choose('rebalance') && { rebalance: false as const }),
  };
  const isRange = typeof instances === 'object' && instances !== null;
  if (!isRange) return { ...(instances !== null && { instances }), ...others };
  // Only the image tells that a process is a database, which gets no route.
  const [mistake] = rangeMistakes(declared, hasRoutes, project.manifest.processes);
  if (mistake) throw project.manifest.errorAt(...mistake);
  warnOfSleepingSource(input, instances);
  const autoscale = autoscaleOf(instances, keys.cpu ?? keys.cpuLimit ?? 1);
  return { instances: Math.max(instances.min, 1), autoscale, ...others };
}

function warnOfSleepingSource(
  { declared: { name }, project, warn }: ProgramDraft,
  { metric, min }: InstanceRange,
): void {
  const source = project.manifest.processes.find((each) => each.name === metric?.process && each.name !== name);
  const range = source?.keys.instances;
  if (metric && source && typeof range === 'object' && range?.min === 0)
    warn(
      `${name} follows the metric ${metric.name} of ${source.name}, which may sleep. Meanwhile the metric counts as 0, and ${name} shrinks to ${Math.max(min, 1)} even if work is waiting. To avoid that, let ${name} offer the metric, or give ${source.name} min: 1.`,
    );
}

/** `cores` are 100 % of the key `cpu`. */
export function autoscaleOf(range: InstanceRange, cores: number): Autoscale {
  const { min, step, requests, cpu, metric, sleepAfter } = range;
  return withoutNulls({
    min,
    max: maxOf(range),
    step,
    requests: requests && requests.amount / (requests.unit === 'min' ? 60 : 1),
    cpu: cpu && (cpu * cores) / 100,
    metric: metric && withoutNulls({ ...metric, labels: metric.labels && Object.fromEntries(metric.labels) }),
    sleepAfterMs: min === 0 ? (sleepAfter ?? usualSleepAfterMs) : null,
  }) as Autoscale;
}

import { type Keyed, type Points, seriesOf } from '../../apps/usage/answer-series.ts';
import type { ByHost } from '../../cantal/remote/by-host.ts';
import { gridMs } from './grid.ts';

/** Which series of the nodes are added up. */
export interface SumRequest {
  /** A condition of a cantal query. */
  readonly condition: readonly unknown[];
  /** Growth per second instead of values. */
  readonly growth: boolean;
  /** One sum for each name of a metric, instead of one for all. */
  readonly byMetric: boolean;
}

/** Extends the queried time, so that every host has a value for the first slot. */
const marginMs = 3 * gridMs;

/**
 * The rules by which each host sums its series. If several nodes share a host, the label `node` distinguishes their
 * series. Series without this label belong to the host that answers.
 */
export function sumRules(
  id: string,
  wanted: SumRequest,
  spanMs: number,
  step?: number,
): Readonly<Record<string, unknown>> {
  const { condition, growth, byMetric } = wanted;
  const time = {
    extract: ['HistoryByTime', spanMs + (step === undefined ? marginMs : 2 * step)],
    ...(step && { step }),
  };
  const first = growth ? [['NonNegativeDerivative']] : [];
  const named = ['Has', 'node'];
  return {
    [`${id} of nodes`]: {
      series: { source: 'Fine', condition: ['And', condition, named] },
      ...time,
      functions: [...first, ['SumBy', byMetric ? ['node', 'metric'] : 'node', 'Ignore']],
    },
    [`${id} of hosts`]: {
      series: { source: 'Fine', condition: ['And', condition, ['Not', named]] },
      ...time,
      functions: [...first, byMetric ? ['SumBy', 'metric', 'Ignore'] : ['Sum', 'Ignore']],
    },
  };
}

export interface NodeSum {
  /** Empty without `byMetric`. */
  readonly metric: string;
  readonly points: Points;
}

/**
 * The sums of all nodes. Agents that share a host all report the series of all its nodes. Only the longest series of
 * each node counts, because a restarted agent has less history than the others.
 */
export function nodeSums(id: string, { byMetric }: SumRequest, byHost: ByHost['byHost']): readonly NodeSum[] {
  const best = new Map<string, NodeSum>();
  const add = (node: string, { key, points }: Keyed): void => {
    const metric = byMetric ? (key.metric ?? '') : '';
    const name = JSON.stringify([node, metric]);
    const known = best.get(name);
    if (known === undefined || known.points.timestamps.length < points.timestamps.length)
      best.set(name, { metric, points });
  };
  for (const [host, answer] of Object.entries(byHost)) {
    for (const each of seriesOf(answer[`${id} of nodes`])) if (each.key.node) add(`node ${each.key.node}`, each);
    for (const each of seriesOf(answer[`${id} of hosts`])) add(`host ${host}`, each);
  }
  return [...best.values()];
}

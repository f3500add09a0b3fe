// Other ways to size a process, and the measures by which all are compared.
import type { SizingResult } from './sizing.ts';

/** What all ways of sizing have in common. */
export interface Workload {
  /** By second: the expected requests, and those that have arrived. */
  readonly rates: Float64Array;
  readonly arrived: Float64Array;
  readonly min: number;
  readonly max: number;
  readonly target: number;
  /** The rate above which an instance is overloaded. */
  readonly capacity: number;
  readonly startUpSeconds: number;
}

/** All begin with the minimum. Their way from there to the first load does not count. */
const warmUpSeconds = 120;

export class Score {
  #instanceSeconds = 0;
  #overloadedSeconds = 0;
  #changes = 0;
  #wanted: number | null = null;

  add(workload: Workload, second: number, { wanted, running, ready }: Record<'wanted' | 'running' | 'ready', number>) {
    if (second < warmUpSeconds) return;
    this.#instanceSeconds += running;
    if ((workload.rates[second] ?? 0) > ready * workload.capacity) this.#overloadedSeconds++;
    if (wanted !== (this.#wanted ?? wanted)) this.#changes++;
    this.#wanted = wanted;
  }

  result(process: string, rule: string): SizingResult {
    const [instanceHours, overloadedMinutes] = [this.#instanceSeconds / 3600, this.#overloadedSeconds / 60];
    return { process, rule, instanceHours, overloadedMinutes, changes: this.#changes };
  }
}

/** Returns the number of instances from this second on. */
type Rule = (second: number, count: number) => number;

/** The defaults of Kubernetes: sync period, tolerance, stabilization of scaling down, and the policies for scaling up. */
const hpa = { syncSeconds: 15, tolerance: 0.1, stableSeconds: 300, maxFactor: 2, maxAdded: 4 } as const;

/** It gets the exact mean of its last period at once. A real one waits for a pipeline of metrics. */
export function horizontalPodAutoscaler({ arrived, target, min, max }: Workload): Rule {
  let recommended: readonly number[] = [];
  return (second, count) => {
    if (second === 0 || second % hpa.syncSeconds !== 0) return count;
    const rate = arrived.subarray(second - hpa.syncSeconds, second).reduce((sum, each) => sum + each) / hpa.syncSeconds;
    const desired = Math.abs(rate / target / count - 1) <= hpa.tolerance ? count : Math.ceil(rate / target);
    recommended = [...recommended, desired].slice(-hpa.stableSeconds / hpa.syncSeconds);
    const limit = Math.max(count * hpa.maxFactor, count + hpa.maxAdded);
    const next = desired > count ? Math.min(desired, limit) : Math.min(count, Math.max(...recommended));
    return Math.max(min, Math.min(max, next));
  };
}

/** The first instances are ready at once. */
function play(workload: Workload, first: number, rule: Rule): Score {
  const score = new Score();
  const readyAt = Array<number>(first).fill(0);
  for (let second = 0; second < workload.rates.length; second++) {
    const count = rule(second, readyAt.length);
    while (readyAt.length < count) readyAt.push(second + workload.startUpSeconds);
    readyAt.length = count;
    score.add(workload, second, { wanted: count, running: count, ready: readyAt.filter((at) => at <= second).length });
  }
  return score;
}

export function baselines(process: string, workload: Workload): readonly SizingResult[] {
  const { rates, target, min } = workload;
  const fixed = (what: string, rate: number): SizingResult => {
    const count = Math.max(min, Math.min(workload.max, Math.ceil(rate / target)));
    return play(workload, count, () => count).result(process, `${count} fixed, for the ${what}`);
  };
  return [
    play(workload, min, horizontalPodAutoscaler(workload)).result(process, 'Kubernetes HPA'),
    fixed(
      'peak',
      rates.reduce((max, each) => Math.max(max, each), 0),
    ),
    fixed('mean', rates.reduce((sum, each) => sum + each, 0) / Math.max(1, rates.length)),
  ];
}

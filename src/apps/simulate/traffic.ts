// The requests of a simulated process.
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Random } from '../../base/random.ts';
import { loadAt, withLoadEvents } from '../../verwalter/simulate/cluster.ts';
import type { Plan } from '../../verwalter/simulate/plan.ts';
import type { PlanApp } from './plan.ts';

type Model = PlanApp['requests'] extends ReadonlyMap<string, infer Each> ? Each : never;

/** The expected requests in each second. Throws if a trace cannot be read. */
export function ratesOf(plan: Plan, model: Model, folder: string, seconds: number, random: Random): Float64Array {
  if (model.tag === 'Load') {
    const noise = (): number => 1 + model.value.noise * (2 * random() - 1);
    return Float64Array.from({ length: seconds }, (_, second) => loadAt(plan, model.value, second * 1000) * noise());
  }
  const file = resolve(folder, model.value.file);
  const [counts, length] = [readTrace(file), model.value.every / 1000];
  if (counts.length * length < seconds) {
    const hours = Math.floor((counts.length * length) / 36) / 100;
    throw new Error(`${file}: the trace ends after ${hours} hours; lower --hours`);
  }
  return Float64Array.from({ length: seconds }, (_, second) => {
    // A count belongs to the middle of its interval. Steps between intervals would be jumps that did not happen.
    const position = Math.min(counts.length - 1, Math.max(0, second / length - 0.5));
    const [before = 0, after = before] = counts.slice(Math.floor(position), Math.floor(position) + 2);
    return withLoadEvents(plan, (before + (after - before) * (position % 1)) / length, second * 1000);
  });
}

/** The first line may be a heading. */
function readTrace(file: string): readonly number[] {
  return readFileSync(file, 'utf8')
    .split('\n')
    .flatMap((line, index) => {
      const last =
        line
          .trim()
          .split(/[\s,;]+/)
          .at(-1) ?? '';
      if (/^\d+(?:\.\d+)?$/.test(last)) return [Number(last)];
      if (index === 0 || line.trim() === '') return [];
      throw new Error(`${file}:${index + 1}: expected a number of requests at the end of the line`);
    });
}

/** The number of requests that arrive independently at this rate in a second: a Poisson variable. */
export function arrivals(rate: number, random: Random): number {
  if (rate > 30) {
    const normal = Math.sqrt(-2 * Math.log(1 - random())) * Math.cos(2 * Math.PI * random());
    return Math.max(0, Math.round(rate + normal * Math.sqrt(rate)));
  }
  let count = 0;
  for (let product = random(); product > Math.exp(-rate); product *= random()) count++;
  return count;
}

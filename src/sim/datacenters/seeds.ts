import { seeded } from '../../base/random.ts';
import type { Sizes } from '../sizes.ts';
import { drawScenario } from './faults.ts';
import { play, playAndCompare } from './run.ts';

/** Comparing takes twice as long. */
const compareEvery = 4;
const progressEveryMs = 30_000;

/** Plays the seeds from `from` to before `end`. Returns the number of failures. */
export function playSeeds(from: number, end: number, sites: Sizes, print: (line: string) => void): number {
  let [failures, rounds, virtualMs, toldMs] = [0, 0, 0, performance.now()];
  for (let seed = from; seed < end; seed++) {
    const scenario = drawScenario(seed, sites, seeded(seed));
    try {
      const played = seed % compareEvery === 0 ? playAndCompare(scenario) : play(scenario);
      rounds += played.rounds;
      virtualMs += played.endMs;
    } catch (error) {
      failures += 1;
      print(`FAILED seed ${seed}: ${(error as Error).message}\n${JSON.stringify(scenario)}`);
      print(`again: npm run sim -- --datacenters ${sites.from}-${sites.to} --replay ${seed}`);
    }
    if (performance.now() - toldMs < progressEveryMs) continue;
    toldMs = performance.now();
    print(`${seed + 1 - from} of ${end - from} seeds`);
  }
  print(
    `${end - from} seeds, ${failures} failed: ${rounds} rounds in ${(virtualMs / 3_600_000).toFixed(1)} virtual hours`,
  );
  return failures;
}

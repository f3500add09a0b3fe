import { type Invariant, Violation } from './cluster.ts';

interface Batch {
  readonly first: number;
  readonly seeds: readonly number[];
}

const batchSize = 10;

/**
 * Each batch is one test, so that the time limit does not depend on the number of seeds. A slow model plays only
 * 1/`divisor` of STELLWERK_MODEL_SEEDS.
 */
export function seedBatches(usual: number, divisor = 1): readonly Batch[] {
  const count = Math.ceil(Number(process.env.STELLWERK_MODEL_SEEDS ?? usual * divisor) / divisor);
  const all = Array.from({ length: count }, (_, seed) => seed);
  return all
    .filter((seed) => seed % batchSize === 0)
    .map((first) => ({ first, seeds: all.slice(first, first + batchSize) }));
}

/** Plays up to 100 seeds, until one violates the invariant. */
export async function findsViolation(
  invariant: Invariant,
  first: number,
  play: (seed: number) => Promise<unknown>,
): Promise<boolean> {
  for (let seed = first; seed < first + 100; seed++) {
    const isFound = await play(seed).then(
      () => false,
      (error) => error instanceof Violation && error.invariant === invariant,
    );
    if (isFound) return true;
  }
  return false;
}

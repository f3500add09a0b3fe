import { expect, it } from 'vitest';
import { isThorough } from '../../support/thorough.ts';
import { pieceMs, simulate } from '../../sync/simulated-swarm.ts';

const seeds = Number(process.env.STELLWERK_SWARM_SEEDS ?? (isThorough ? 30 : 2));

it(
  '200 nodes complete despite 5 % loss and absent nodes, and ask at most two sources for a piece',
  () => {
    for (let seed = 1; seed <= seeds; seed++) {
      const { incomplete, maxRequests } = simulate({ seed, nodes: 200, pieces: 16, loss: 0.05, churn: 0.2 });
      expect(incomplete, `seed ${seed}`).toBe(0);
      expect(maxRequests, `seed ${seed}`).toBeLessThanOrEqual(2);
    }
  },
  seeds * 60_000,
);

it.each([2, 20, 100])('%i nodes need at most 1.4 times the simulated time of one copy, and one upload', (nodes) => {
  const { ms, uploaded } = simulate({ seed: nodes, nodes, pieces: 480, loss: 0, churn: 0 });
  expect(uploaded).toBe(480);
  expect(ms / (480 * pieceMs)).toBeLessThan(1.4);
});

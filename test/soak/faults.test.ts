import { expect, it } from 'vitest';
import { drawFault, pauseMs } from '../../examples/quickstart/soak/faults.ts';
import { seeded } from '../../src/base/random.ts';

const plan = (seed: number, possible = (_kind: string) => true) => {
  const random = seeded(seed);
  return Array.from({ length: 300 }, () => [drawFault(random, 3, possible), pauseMs(random)] as const);
};

it('a seed gives the same faults and pauses each time', () => {
  expect(plan(7)).toEqual(plan(7));
  expect(plan(7)).not.toEqual(plan(8));
});

it('every kind of fault and every host is used, and never an impossible kind', () => {
  const drawn = plan(1).map(([fault]) => fault);
  expect(new Set(drawn.map(({ kind }) => kind)).size).toBe(10);
  expect(new Set(drawn.map(({ node }) => node))).toEqual(new Set([0, 1, 2]));
  const without = plan(1, (kind) => kind !== 'disk full').map(([{ kind }]) => kind);
  expect(without).not.toContain('disk full');
  expect(new Set(without).size).toBe(9);
});

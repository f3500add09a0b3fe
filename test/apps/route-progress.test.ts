import { expect, it } from 'vitest';
import { RouteProgress } from '../../src/apps/host/route-progress.ts';

it('confirms the last schedule with the sites that a lagging router serves', () => {
  const progress = new RouteProgress();
  const seen = [
    ['a', 'a'],
    ['b', 'a'],
    ['b', 'a'],
    ['c', 'b'],
    [null, 'c'],
    ['d', null],
    ['d', 'c'],
    ['e', 'unknown'],
    ['e', 'e'],
    ['f', 'b'],
  ] as const;
  const serials = seen.map(([prepared, answered], index) => progress.see({ prepared, answered }, index + 1));
  expect(serials).toEqual([0, 1, 1, 3, 0, 0, 4, 0, 0, 0]);
});

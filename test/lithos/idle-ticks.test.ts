import { expect, it } from 'vitest';
import { nextIdleTickMs } from '../../src/lithos/tree/idle-ticks.ts';

it('timers that fire early, late or in between plan the same idle tick', () => {
  expect([4_999, 5_000, 5_003, 5_700].map(nextIdleTickMs)).toEqual([6_000, 6_000, 6_000, 6_000]);
});

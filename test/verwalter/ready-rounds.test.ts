import { expect, it } from 'vitest';
import { betweenReadyRoundsMs } from '../../src/verwalter/decide/state.ts';

it('lets short rounds of an update follow each other sooner than long ones', () => {
  expect([1, 20, 100, Number.POSITIVE_INFINITY].map(betweenReadyRoundsMs)).toEqual([40, 80, 200, 200]);
});

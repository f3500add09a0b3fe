import { expect, it } from 'vitest';
import { parseTimeScale, scaled } from '../../src/base/time-scale.ts';

it('periods keep their length unless a test sets the scale', () => {
  expect(scaled(240_000)).toBe(240_000);
  expect([undefined, '', '0.1'].map(parseTimeScale)).toEqual([1, 1, 0.1]);
});

it.each(['0', '-1', '2', 'fast'])('the scale %s is refused', (text) => {
  expect(() => parseTimeScale(text)).toThrow(`STELLWERK_TEST_TIME_SCALE is "${text}"`);
});

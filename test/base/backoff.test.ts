import { describe, expect, it } from 'vitest';
import { backoffMs, nextBackoffMs } from '../../src/base/backoff.ts';

const backoff = { firstMs: 100, maxMs: 1_000 };

describe('a back-off', () => {
  it('doubles with each failure up to its maximum', () => {
    expect([1, 2, 3, 4, 5, 5_000].map((failures) => backoffMs(backoff, failures))).toEqual([
      100, 200, 400, 800, 1_000, 1_000,
    ]);
  });

  it('never exceeds its maximum because of jitter', () => {
    expect([backoffMs(backoff, 1, 0.5), backoffMs(backoff, 4, 1.5)]).toEqual([50, 1_000]);
  });

  it('brings a stored delay into limits that have changed', () => {
    expect([10, 300, 60_000].map((lastMs) => nextBackoffMs(backoff, lastMs))).toEqual([100, 600, 1_000]);
  });
});

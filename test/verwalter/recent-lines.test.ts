import { describe, expect, it } from 'vitest';
import { RecentLines } from '../../src/verwalter/render/recent-lines.ts';

describe('the log of a role in memory', () => {
  it.each([
    [10, 1000],
    [1024, 256],
    [100_000, 20],
  ])('keeps the newest lines of %d characters, %d in all', (length, count) => {
    const all = Array.from({ length: count + 50 }, (_, index) => `${index}`.padEnd(length));
    const tail = new RecentLines();
    for (const line of all) tail.add(line);
    expect(tail.lines).toEqual(all.slice(-count));
  });
});

import { describe, expect, it } from 'vitest';
import type { HostDisk } from '../../../src/apps/storage/model/disk.ts';
import { ExtentSample, type ExtentSet } from '../../../src/apps/storage/pool/extent-sample.ts';
import { visitLines } from '../../../src/apps/storage/pool/extents.ts';
import { diskLines } from '../../../src/cli/apps/disk/text.ts';

const pageBytes = 8192;

/** Adds the pages from `first` up to `end` that `except` lacks, and returns their bytes. */
function addPages(sample: ExtentSample, set: ExtentSet, first: number, end: number, except?: ExtentSet): number {
  let sum = 0;
  for (let key = first * pageBytes; key < end * pageBytes; key += pageBytes)
    if (!except?.has(key)) sum += sample.add(set, { key, bytes: pageBytes });
  return sum;
}

describe('a sample of extents', () => {
  it('is exact while they fit', () => {
    const sample = new ExtentSample(100);
    expect([addPages(sample, new Map(), 1, 101), sample.isExact]).toEqual([100 * pageBytes, true]);
  });

  it('keeps its size, and still tells what a snapshot has beyond its volume', () => {
    const [sample, live, count] = [new ExtentSample(4096), new Map<number, number>(), 50_000];
    expect(addPages(sample, live, 0, count) / (count * pageBytes)).toBeCloseTo(1, 1);
    expect([live.size <= 4096, sample.isExact]).toEqual([true, false]);
    expect([addPages(sample, live, 0, count), addPages(sample, new Map(), 0, count, live)]).toEqual([0, 0]);
    expect(addPages(sample, new Map(), count / 2, 2 * count, live) / (count * pageBytes)).toBeCloseTo(1, 1);
    expect(sample.add(live, { key: 2 ** 42, bytes: 2 ** 27 })).toBe(2 ** 27);
  });
});

describe('an endless listing', () => {
  it('ends at its time limit', async () => {
    expect(await visitLines(['yes', 'x'.repeat(999)], performance.now() + 20, () => {})).toBe(false);
  });

  it('rejects with the error of its reader', async () => {
    const reading = visitLines(['yes'], Number.POSITIVE_INFINITY, () => {
      throw new RangeError('Map maximum size exceeded');
    });
    await expect(reading).rejects.toThrow('Map maximum');
  });
});

it('stellwerk hosts disk marks estimates', () => {
  const usage = { liveBytes: 2 ** 30, neededBytes: 0, keptBytes: 0, kept: [], historyBytes: 0, recentBytes: 0 };
  const volumes = [
    { ...usage, volume: 'a/exact' },
    { ...usage, volume: 'a/large', estimate: 'sample' },
    { ...usage, volume: 'a/huge', estimate: 'partial' },
  ] as const;
  const disk = { bytes: 2 ** 33, freeBytes: 2 ** 30 };
  const pool = { ...disk, kind: 'btrfs', obstacle: null, growthBytes: 0, volumes } as const;
  const web1: HostDisk = { disk, roomBytes: 0, parts: [], pool };
  expect(diskLines({ hosts: { web1 }, silent: {} }).filter((line) => line.includes('a/'))).toEqual(
    [/exact +1.* -$/, /large +~1.* -$/, /huge +~1.* \?$/, /large: estimated/, /huge: a rough estimate/].map((each) =>
      expect.stringMatching(each),
    ),
  );
});

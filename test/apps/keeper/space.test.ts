import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { VolumeUsage } from '../../../src/apps/storage/model/keeper-api.ts';
import { extentOf } from '../../../src/apps/storage/pool/extents.ts';
import {
  type Calm,
  calmAfter,
  calmMs,
  growthOf,
  lowBytes,
  shrinkageOf,
  yieldingOrder,
} from '../../../src/apps/storage/pool/space.ts';
import { allowedBytes, reserveBytes, spareBytes } from '../../../src/base/disk-budget.ts';
import { pausesOfLastDay, versionsOf } from './week.ts';

const [mebibyte, gibibyte] = [2 ** 20, 2 ** 30];

/** The sizes of a pool, checked once a minute for an hour, while nothing else changes. */
function sizesOf(diskBytes: number, otherBytes: number, usedBytes: number, firstBytes: number): readonly number[] {
  const sizes = [firstBytes];
  let calm: Calm | null = null;
  for (let [nowMs, bytes] = [0, firstBytes]; nowMs < 6 * calmMs; nowMs += 60_000) {
    const pool = { bytes, freeBytes: bytes - usedBytes };
    const spare = spareBytes({ bytes: diskBytes, freeBytes: diskBytes - otherBytes - bytes });
    calm = calmAfter(calm, pool, nowMs);
    bytes += growthOf(pool, Math.max(0, spare)) || -shrinkageOf(pool, spare, calm, nowMs);
    sizes.push(bytes);
  }
  return sizes;
}

describe('the budget of a disk', () => {
  it.each([3.5, 4.6, 10, 39, 500])(
    'leaves room for images on %d GiB when the pool has all that it may take',
    (size) => {
      const disk = { bytes: size * gibibyte, freeBytes: size * gibibyte };
      expect(disk.freeBytes - spareBytes(disk) - reserveBytes(disk)).toBeGreaterThanOrEqual(512 * mebibyte);
    },
  );

  it('takes from logs and history only what the disk lacks, and never all', () => {
    const allowed = (freeMiB: number, usedMiB: number): number =>
      allowedBytes('logs', usedMiB * mebibyte, { bytes: 10 * gibibyte, freeBytes: freeMiB * mebibyte }) / mebibyte;
    expect([allowed(768, 900), allowed(700, 900), allowed(0, 900)]).toEqual([Number.POSITIVE_INFINITY, 832, 256]);
  });
});

describe('the size of a pool file', () => {
  it('returns to that of a new pool, but only after a calm time', () => {
    const sizes = sizesOf(100 * gibibyte, 0, 0, 6 * gibibyte);
    expect([sizes[10], sizes[11], sizes.at(-1)]).toEqual([6 * gibibyte, 5 * gibibyte, 2 * gibibyte]);
  });

  it('gives the host at once what it lacks', () => {
    expect(sizesOf(10 * gibibyte, 6 * gibibyte, 0, 3 * gibibyte)[1]).toBe(2.5 * gibibyte);
  });

  it('starts the calm time again when the space is used or the pool has grown', () => {
    const [calm, pool] = [
      { sinceMs: 0, bytes: 4 * gibibyte },
      { bytes: 5 * gibibyte, freeBytes: 5 * gibibyte },
    ];
    expect(calmAfter(calm, pool, calmMs)?.sinceMs).toBe(calmMs);
    expect(calmAfter(calm, { bytes: 4 * gibibyte, freeBytes: 2 * gibibyte }, calmMs)).toBeNull();
  });

  it('never oscillates, and never shrinks until snapshots give way', async () => {
    const share = fc.integer({ min: 0, max: 100 }).map((percent) => percent / 100);
    await fc.assert(
      fc.property(fc.integer({ min: 3, max: 60 }), share, share, share, (size, ofPool, ofUse, ofOthers) => {
        const bytes = Math.max(gibibyte, ofPool * size * gibibyte);
        const sizes = sizesOf(size * gibibyte, ofOthers * (size * gibibyte - bytes), ofUse * bytes, bytes);
        const steps = sizes.slice(1).map((each, index) => Math.sign(each - (sizes[index] ?? 0)));
        expect(steps.includes(1) && steps.includes(-1)).toBe(false);
        const last = { bytes: sizes.at(-1) ?? 0, freeBytes: (sizes.at(-1) ?? 0) - ofUse * bytes };
        if (steps.includes(-1)) expect(last.freeBytes).toBeGreaterThan(lowBytes(last));
      }),
      { numRuns: 1000 },
    );
  });
});

describe('the snapshots that give way', () => {
  const usage = (volume: string, more: Partial<VolumeUsage>): VolumeUsage => ({
    ...{ volume, liveBytes: 0, neededBytes: 0, keptBytes: 0, kept: [], historyBytes: 0, recentBytes: 0 },
    ...more,
  });

  it('are first those of the app that has taken the space, and none that free little', () => {
    const all = [
      usage('old/db', { liveBytes: 5 * gibibyte, historyBytes: 400 * mebibyte }),
      usage('keep/rows', { historyBytes: 4096 }),
      usage('hog/files', { liveBytes: 3 * gibibyte, recentBytes: 3 * gibibyte }),
      usage('hog/cache', { historyBytes: 200 * mebibyte }),
    ];
    expect(yieldingOrder(all, { bytes: 9 * gibibyte, freeBytes: 0 })).toEqual({
      cause: 'hog',
      volumes: ['hog/cache', 'old/db'],
    });
  });

  it('are measured without holes, and with the unused start of an extent', () => {
    const line = (rest: string) => extentOf(`inode 257 file offset 0 ${rest} file`);
    expect(line('len 4096 disk start 0 offset 0 gen 7 flags NONE')).toBeNull();
    expect(line('len 9 disk start 0 offset 0 gen 7 flags INLINE')?.bytes).toBe(9);
    expect(line('len 4096 disk start 65536 offset 8192 gen 7 flags NONE')).toEqual({
      key: 65536,
      bytes: 12288,
      writtenIn: 7,
    });
  });
});

describe('a week of snapshots', () => {
  it('needs the space that the manual states', () => {
    const hours = pausesOfLastDay();
    const peak = (perDay: number): string => Math.max(...hours.map((each) => versionsOf(each, perDay))).toFixed(1);
    expect([0.01, 0.1, 1, 10, 10_000].map(peak)).toEqual(['1.1', '1.7', '7.5', '32.2', '74.0']);
  });
});

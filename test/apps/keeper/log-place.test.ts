import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { moveObstacle, type Room, returnCause } from '../../../src/apps/storage/pool/log/place.ts';
import { spareBytes } from '../../../src/base/disk-budget.ts';

const [mebibyte, gibibyte] = [2 ** 20, 2 ** 30];

function roomOf(diskFreeBytes: number, poolFreeBytes: number): Room {
  const disk = { bytes: 100 * gibibyte, freeBytes: diskFreeBytes };
  const growthBytes = Math.max(0, spareBytes(disk));
  return { disk, pool: { kind: 'file', bytes: 20 * gibibyte, freeBytes: poolFreeBytes, growthBytes } };
}

it('returns a log before its mirror stops, but not from a pool that can grow', () => {
  const causeWith = (diskFree: number, poolFree: number) =>
    returnCause(roomOf(diskFree * gibibyte, poolFree * gibibyte), { bytes: gibibyte }, 0);
  expect([causeWith(5, 2), causeWith(5, 1.5), causeWith(20, 1.5)]).toEqual([null, 'mirror', null]);
});

it('does not move a log out again with the space that its return has freed', async () => {
  const size = (max: number) => fc.nat(max * 1024).map((each) => each * mebibyte);
  await fc.assert(
    fc.property(size(15), size(4), size(30), (diskFree, poolFree, bytes) => {
      if (returnCause(roomOf(diskFree, poolFree), { bytes }, bytes) !== null)
        expect(moveObstacle(roomOf(diskFree + bytes, poolFree), { bytes })).not.toBeNull();
    }),
    { numRuns: 2000 },
  );
});

// Makes the builder's caches give way. Between builds the builder has no process that could see a disk fill.

import { cacheExcessBytes, diskOf } from '../../../base/disk-budget.ts';
import { type Repeater, repeater } from '../../../base/repeater.ts';
import { stateFolder } from '../model/places.ts';
import { allocatedBytes } from '../service/disk.ts';
import { trimCaches } from './service.ts';

const lookMs = 10_000;
/** If the last time was not enough, because a running build holds the rest, and the host is not much shorter since. */
const againMs = 60_000;
const muchBytes = 64 * 2 ** 20;
/** For caches that are too old. */
const dailyMs = 86_400_000;

export function keepTrimming(warn: (text: string) => void): Repeater {
  const excessBytes = (): number => cacheExcessBytes(diskOf(stateFolder));
  let trimmedMs = Number.NEGATIVE_INFINITY;
  let leftBytes = 0;
  const trimming = repeater(
    async () => {
      if (allocatedBytes() === 0) return lookMs;
      const bytes = excessBytes();
      const isDue = performance.now() - trimmedMs > (bytes > 0 ? againMs : dailyMs);
      if (!isDue && bytes <= leftBytes + muchBytes) return lookMs;
      [trimmedMs, leftBytes] = [performance.now(), bytes];
      await trimCaches();
      leftBytes = excessBytes();
      return lookMs;
    },
    (problem) => warn(`the caches of the builder are not trimmed: ${problem}`),
  );
  trimming.wake();
  return trimming;
}

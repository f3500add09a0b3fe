// Gives the free space of a pool file back to the host.
import { statSync } from 'node:fs';
import { diskOf, spareBytes } from '../../../base/disk-budget.ts';
import { errorText } from '../../../base/error-text.ts';
import { formatBytes } from '../../../base/quantities.ts';
import { unmountedProblem } from '../../../lithos/volumes/pool.ts';
import type { Context } from './context.ts';
import { poolFileOf, readPoolSettings, shrinkPool, spaceOf } from './pool.ts';
import { type Calm, calmAfter, calmMs, shrinkageOf } from './space.ts';

/** Returns the work of one check. */
export function shrinker(context: Context): () => Promise<void> {
  const { root, nowMs, log } = context.host;
  let calm: Calm | null = null;
  let failedAtMs = Number.NEGATIVE_INFINITY;
  return () =>
    context.inTurn('growth', async () => {
      if (readPoolSettings(root)?.kind !== 'file' || unmountedProblem(root) !== null) return;
      const [pool, file] = [spaceOf(root), poolFileOf(root)];
      calm = calmAfter(calm, pool, nowMs());
      const bytes = shrinkageOf(pool, spareBytes(diskOf(file)), calm, nowMs());
      // An attempt moves data, so one that has failed is not repeated at once.
      if (bytes === 0 || Math.abs(nowMs() - failedAtMs) < calmMs / 5) return;
      const { size } = statSync(file);
      try {
        await shrinkPool(root, pool.bytes - bytes);
        log(`the pool has shrunk by ${formatBytes(size - statSync(file).size)}`);
      } catch (error) {
        failedAtMs = nowMs();
        log(`the pool cannot shrink now: ${errorText(error)}`);
      }
    });
}

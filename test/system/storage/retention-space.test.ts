import { execFileSync } from 'node:child_process';
import { closeSync, fsyncSync, openSync, statfsSync, writeSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { LocalHost } from '../../apps/keeper/local-host.ts';
import { changedShare, pausesOfLastDay, versionsOf } from '../../apps/keeper/week.ts';
import { poolsObstacle } from '../../support/cluster/pool.ts';
import { skipped } from '../../support/skipped.ts';
import { longOnly } from '../../support/thorough.ts';

const what = 'a week of snapshots on btrfs';
const obstacle = poolsObstacle();
const [pages, pageBytes] = [4096, 8192];

describe.skipIf(longOnly(what) || skipped(obstacle === null, what, obstacle ?? ''))(what, { timeout: 600_000 }, () => {
  it.each([0.1, 1, 10])('needs the space of the model if %d of the pages are rewritten each day', async (perDay) => {
    const host = new LocalHost();
    try {
      await host.start({ bytes: 2 ** 31 });
      await host.create('shop/db', 'true');
      const usedBytes = (): number => {
        execFileSync('btrfs', ['filesystem', 'sync', host.root]);
        const { blocks, bfree, bsize } = statfsSync(host.root);
        return (blocks - bfree) * bsize;
      };
      const [before, fd, page] = [usedBytes(), openSync(host.path('shop/db/table'), 'w'), Buffer.alloc(pageBytes, 1)];
      const rewrite = async (share: number): Promise<void> => {
        for (let index = 0; index < pages; index++)
          if (Math.random() < share) writeSync(fd, page, 0, pageBytes, index * pageBytes);
        fsyncSync(fd);
        await host.snapshot('shop/db');
      };
      const pauses = pausesOfLastDay().at(-1) ?? [];
      await rewrite(1);
      for (const pauseMs of pauses) await rewrite(changedShare(pauseMs, perDay));
      closeSync(fd);
      const [measured, model] = [(usedBytes() - before) / (pages * pageBytes), versionsOf(pauses, perDay)];
      console.log(`${perDay} a day: ${measured.toFixed(2)} times the data, and ${model.toFixed(2)} in the model`);
      expect(measured).toBeGreaterThan(0.95 * model);
      expect(measured).toBeLessThan(1.5 * model);
    } finally {
      host.stop();
    }
  });
});

import { afterAll, describe, expect, it } from 'vitest';
import { clusterObstacle } from '../support/cluster/deploy-cluster.ts';
import { poolsObstacle } from '../support/cluster/pool.ts';
import { skipped } from '../support/skipped.ts';
import { current } from '../system/upgrade/mixed-cluster.ts';
import { MixedShop, shopManifest } from '../system/upgrade/mixed-shop.ts';
import { buildReleased, releasedObstacle } from '../system/upgrade/released.ts';

const what = 'a drain with version 0.4.0, which has no operations';
const obstacle = clusterObstacle() ?? poolsObstacle() ?? releasedObstacle('0.4.0');

describe.skipIf(skipped(obstacle === null, what, obstacle ?? ''))(what, { timeout: 1_200_000 }, () => {
  let shop: MixedShop;
  afterAll(() => shop?.cluster.stop());

  async function drainVolume(command: string): Promise<void> {
    const host = (await shop.cluster.app('shop')).storage?.[0]?.host ?? '';
    expect(await shop.run(command, 1, ['hosts drain', host])).toMatch(/shop\/db: its data moves.* is empty/s);
    await shop.expectData(command, 1);
    await shop.run(command, 1, ['hosts undrain', host]);
  }

  it('runs in the command until that and all hosts are upgraded', async () => {
    const released = await buildReleased('0.4.0');
    shop = new MixedShop();
    await shop.start(released, shopManifest, { pool: {} });
    await drainVolume(current);
    for (const [index, command] of [current, current, released].entries()) {
      // The leader is the second, so it meets an older host.
      await shop.undisturbed(() => shop.cluster.host([1, 3, 2][index] ?? 0).installVersion(current));
      await drainVolume(command);
    }
    expect(await shop.run(current, 1, ['operations'])).toContain('No operations.');
    await drainVolume(current);
    expect(await shop.run(current, 1, ['operations'])).toMatch(/hosts drain web\d .* done/);
  });
});

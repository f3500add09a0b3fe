import { afterAll, beforeAll, describe, expect } from 'vitest';
import type { EventsAnswer } from '../../src/agent/events/api.ts';
import { clusterObstacle, type DeployCluster } from '../support/cluster/deploy-cluster.ts';
import { succeed } from '../support/running.ts';
import { skipped } from '../support/skipped.ts';
import { story } from '../support/story.ts';
import { current, expectVersions, letLead } from '../system/upgrade/mixed-cluster.ts';
import { MixedShop, shopManifest, url } from '../system/upgrade/mixed-shop.ts';
import { buildReleased, releasedObstacle } from '../system/upgrade/released.ts';

const title = 'the upgrade from version 0.2.0';
const obstacle = clusterObstacle() ?? releasedObstacle('0.2.0');

describe.skipIf(skipped(obstacle === null, title, obstacle ?? ''))('hosts of version 0.2.0', () => {
  const step = story();
  let released: string;
  let shop: MixedShop;
  let cluster: DeployCluster;

  beforeAll(async () => {
    released = await buildReleased('0.2.0');
    shop = new MixedShop();
    cluster = shop.cluster;
    await shop.start(released, shopManifest);
  }, 1_200_000);
  afterAll(() => cluster?.stop());

  step('restart no container and lose no request when the first is upgraded', async () => {
    await shop.undisturbed(() => cluster.host(1).installVersion(current));
    await expectVersions(cluster, current, released, released);
    await shop.expectName(cluster.host(1));
  });

  step('deploy and roll back with the new command under a leader of the released version', async () => {
    await shop.deployAndRollBack(current, 1, 'v2');
  });

  step('record these in the timeline, and search the logs of the released version', async () => {
    const { events, notes } = await cluster.host(1).get<EventsAnswer>('/v1/events?kind=deploy,rollback');
    expect(events.map(({ text }) => text)).toEqual(['Deployment of r1', 'Deployment of r2', 'Rollback from r2 to r1']);
    expect(notes).toEqual([expect.stringMatching(/older version .*web[23], web[23]/)]);
    await expect
      .poll(() => shop.run(current, 1, ['events', '--kind', 'deploy']), { timeout: 60_000 })
      .toContain('image: /settings changed');
    await cluster.host(3).http(`${url}?id=wanted`);
    for (const { addr } of [cluster.host(1), cluster.host(3)]) {
      const { stdout, stderr } = await succeed(cluster.run(['logs', 'shop', '--grep', 'GET want'], { to: [addr] }));
      expect(stdout).toMatch(/^web\d web\.\d+: GET wanted\n$/);
      expect(stderr).toContain('it runs an older version');
    }
  });

  step('restart no container and lose no request when the second is upgraded and takes the lead', async () => {
    await shop.undisturbed(async () => {
      await cluster.host(2).installVersion(current);
      await letLead(cluster, cluster.host(2));
    });
    await expectVersions(cluster, current, current, released);
    for (const number of [1, 2]) await shop.expectName(cluster.host(number));
  });

  step('deploy and roll back with the released command and host under a new leader', async () => {
    await shop.deployAndRollBack(released, 3, 'v3');
  });

  step('restart no container and lose no request when the last is upgraded', async () => {
    await shop.undisturbed(() => cluster.host(3).installVersion(current));
    await expectVersions(cluster, current, current, current);
    for (const host of cluster.hosts) await shop.expectName(host);
  });

  step('deploy after the upgrade, and roll back to the first release with its secret and its data', async () => {
    await shop.deployAndRollBack(current, 3, 'v4');
    const releases = async () =>
      (await cluster.host(3).get<EventsAnswer>('/v1/events?kind=deploy,rollback')).events.map((each) => each.release);
    await expect.poll(releases, { timeout: 60_000 }).toEqual([1, 2, 1, 3, 1, 4, 1]);
  });
});

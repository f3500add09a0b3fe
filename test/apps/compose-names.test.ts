import { expect, it } from 'vitest';
import { deployedOf } from '../../src/apps/deployment/read/compose.ts';
import type { Session } from '../../src/apps/deployment/session.ts';
import { appView } from '../../src/apps/views/view.ts';
import { PoolCluster } from './data-model/pool-cluster.ts';
import { releaseFrom } from './data-model/sequence.ts';

const names = { store: 'shop-rows' };

async function removedApp(): Promise<PoolCluster> {
  const cluster = new PoolCluster(1);
  await cluster.deploy(['store'], { sourceVolumes: names });
  await cluster.round({ action: 'remove' });
  await cluster.pass(8);
  expect(cluster.app).toMatchObject({ removed: true, specs: {} });
  return cluster;
}

/** What the converter gets from the scheduler's state while no release serves. */
function deployed({ schedule, state, app }: PoolCluster) {
  const details = { certificates: () => [], httpsPort: 443, volumeBytes: () => null, warnings: [] };
  async function get(path: string) {
    if (path === '/v1/schedule') return { status: 200, value: { data: schedule } };
    return app!.removed ? { status: 404 } : { status: 200, value: appView(state, app!, details) };
  }
  return deployedOf({ app: 'shop', cluster: { get } } as unknown as Session, undefined);
}

it('the names of Compose volumes outlast the removal of the app, and a release that does not serve', async () => {
  const cluster = await removedApp();
  expect(await deployed(cluster)).toMatchObject({ volumes: ['store'], names });
  await cluster.round(cluster.upload(releaseFrom({ db: ['store'] }, 'next')));
  expect([cluster.app!.removed, cluster.app!.release]).toEqual([undefined, undefined]);
  expect(await deployed(cluster)).toMatchObject({ volumes: ['store'], names });
});

it.each([
  { action: 'remove', volumes: true },
  { action: 'remove-volume', volume: 'store' },
])('they end with the volume: %j', async (button) => {
  const cluster = await removedApp();
  await cluster.round(button);
  await cluster.pass(8);
  expect([cluster.app!.volumes, cluster.app!.source_volumes]).toEqual([{}, undefined]);
});

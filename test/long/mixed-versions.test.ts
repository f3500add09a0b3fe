import { chmodSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import type { EventsAnswer } from '../../src/agent/events/api.ts';
import { type BackupsView, backupsPath } from '../../src/apps/storage/backup/api.ts';
import type { DoorTable } from '../../src/lithos/doors/api.ts';
import type { AppHost } from '../support/cluster/app-host.ts';
import { type DeployCluster, tunnelObstacle } from '../support/cluster/deploy-cluster.ts';
import { poolsObstacle } from '../support/cluster/pool.ts';
import { missingPrograms, skipped } from '../support/skipped.ts';
import { story } from '../support/story.ts';
import { current, expectVersions, letLead } from '../system/upgrade/mixed-cluster.ts';
import { MixedShop, shopManifest, url } from '../system/upgrade/mixed-shop.ts';
import { buildReleased, lastRelease, type Released, releasedObstacle } from '../system/upgrade/released.ts';

// test/core/story.test.ts upgrades the last release in each run. This adds rollbacks, a stage, and each version as the leader.
const versions: readonly Released[] = ['0.3.0', lastRelease];
const obstacle =
  tunnelObstacle() ??
  poolsObstacle() ??
  missingPrograms('restic') ??
  versions.map(releasedObstacle).find(Boolean) ??
  null;
const isSkipped = skipped(obstacle === null, 'mixed versions', obstacle ?? '');
const manifest = `${shopManifest}stages:
  staging:
    processes: { web: { instances: 1 } }
    storage: { data: { copies: 0, backup: false } }
`;
const stage = ['--stage', 'staging'];

/** A snapshot or a backup, and the lines that the volume had then. */
interface Saved {
  readonly id: string;
  readonly lines: readonly string[];
}

describe.skipIf(isSkipped).each(versions)('hosts of version %s', (version) => {
  const step = story();
  let released: string;
  let shop: MixedShop;
  let cluster: DeployCluster;
  let snapshot: Saved;
  let backup: Saved;
  /** The released version has chosen it. */
  let copyHost: AppHost;

  const volume = async () => (await cluster.app('shop')).storage?.[0];
  const lastBackup = async () => (await cluster.entry.get<BackupsView>(backupsPath)).tasks['shop/data']?.last?.id;

  /** Reads the copy itself, because the state that the hosts report might be wrong. */
  async function expectCopied(): Promise<void> {
    const isCurrent = async () => (await volume())?.copies.some(({ upTo }) => (upTo ?? 0) > shop.writtenAtMs);
    await cluster.until('a current copy', isCurrent, { intervalMs: 500 });
    expect((await volume())?.copies).toMatchObject([{ host: copyHost.name, state: 'current' }]);
    const newest = (await copyHost.keeper.list()).volumes['shop/data']?.snapshots.at(-1);
    const { stream } = await copyHost.keeper.export('shop/data', { snapshot: newest?.id ?? 'none' });
    expect(String(await buffer(stream))).toContain(shop.written.join(''));
  }

  /** With closed doors, instances on different hosts reach each other only through the tunnel. */
  function expectTunnel(): Promise<unknown> {
    return cluster.untilPasses('closed doors', async () => {
      for (const host of cluster.hosts) {
        const table: DoorTable = JSON.parse(readFileSync(host.path('run/doors.json'), 'utf8')).table;
        expect([table.tunnel?.peers.length, table.closed?.length], host.name).toEqual([2, 2]);
      }
    });
  }

  async function expectStage(body: string): Promise<void> {
    const ask = (path: string) => cluster.entry.http(`http://shop--staging.apps.test${path}`, { method: 'POST' });
    expect(await ask('/')).toMatchObject({ status: 200, body });
    expect((await ask('/environ')).body).toContain('KEY=of the stage\n');
    expect(await shop.run(current, 1, ['exec', 'shop_staging/db', 'cat', '/data/log'])).toBe('line 0\n');
  }

  async function createStage(): Promise<void> {
    cluster.sample('shop', { version: 'staged' });
    await shop.run(released, 1, ['secrets set', ...stage, 'KEY'], 'of the stage');
    await shop.run(released, 1, ['deploy', ...stage, '--data-from', 'shop']);
  }

  async function takeSnapshot(): Promise<Saved> {
    await shop.expectData(released, 1);
    const taken = JSON.parse(await shop.run(released, 1, ['volumes snapshot', 'data', '--json']));
    return { id: taken.snapshot, lines: [...shop.written] };
  }

  async function makeBackup(): Promise<Saved> {
    await shop.expectData(released, 1);
    const shared = join(cluster.dir, 'shared');
    mkdirSync(shared);
    chmodSync(shared, 0o777);
    await shop.run(released, 1, ['backups setup', join(shared, 'repository')]);
    return { id: await cluster.until('the first backup', lastBackup), lines: [...shop.written] };
  }

  beforeAll(async () => {
    released = await buildReleased(version);
    shop = new MixedShop();
    cluster = shop.cluster;
    await shop.start(released, manifest, { pool: {}, tunnel: true });
    await expectTunnel();
    await createStage();
    snapshot = await takeSnapshot();
    backup = await makeBackup();
    copyHost = cluster.host(await cluster.until('a copy', async () => (await volume())?.copies[0]?.host));
    await expectCopied();
  }, 1_200_000);
  afterAll(() => cluster?.stop());

  step('restart no container and lose no request when the first is upgraded', async () => {
    await shop.undisturbed(() => cluster.host(1).installVersion(current));
    await expectVersions(cluster, current, released, released);
    await shop.expectName(cluster.host(1));
  });

  step('deploy, roll back and copy with the new command under a leader of the released version', async () => {
    await shop.deployAndRollBack(current, 1, 'v2');
    await expectCopied();
  });

  step('search the logs of the released version', async () => {
    await cluster.host(3).http(`${url}?id=wanted`);
    for (const host of [1, 3])
      expect(await shop.run(current, host, ['logs', 'shop', '--grep', 'GET want'])).toMatch(
        /^web\d web\.\d+: GET wanted\n$/,
      );
  });

  step('restart no container and lose no request when the second is upgraded and takes the lead', async () => {
    await shop.undisturbed(async () => {
      await cluster.host(2).installVersion(current);
      await letLead(cluster, cluster.host(2));
    });
    await expectVersions(cluster, current, current, released);
    for (const number of [1, 2]) await shop.expectName(cluster.host(number));
  });

  step('deploy, roll back and copy with the released command and host under a new leader', async () => {
    await shop.deployAndRollBack(released, 3, 'v3');
    await expectCopied();
  });

  step('restart no container and lose no request when the last is upgraded', async () => {
    await shop.undisturbed(() => cluster.host(3).installVersion(current));
    await expectVersions(cluster, current, current, current);
    await expectTunnel();
    for (const host of cluster.hosts) await shop.expectName(host);
  });

  step('deploy after the upgrade, and roll back to the first release with its secret and its data', async () => {
    await shop.deployAndRollBack(current, 3, 'v4');
    const releases = async () =>
      (await cluster.host(3).get<EventsAnswer>('/v1/events?app=shop&kind=deploy,rollback')).events.map(
        (each) => each.release,
      );
    await expect.poll(releases, { timeout: 60_000 }).toEqual([1, 2, 1, 3, 1, 4, 1]);
  });

  step('continue the copy that the released version has begun', expectCopied);

  step('keep the stage with its secret and its data, and deploy to it', async () => {
    await expectStage('staged');
    await shop.run(current, 1, ['deploy', ...stage]);
    await expectStage('v4');
  });

  step('restore the snapshot of the released version', async () => {
    await shop.run(current, 1, ['volumes restore', 'data', '--at', snapshot.id, '--yes']);
    shop.written = [...snapshot.lines];
    await shop.expectData(current, 1);
    // The volume must differ from the backup before the next test.
    await shop.expectData(current, 1);
  });

  step('restore the backup of the released version', async () => {
    await shop.run(current, 1, ['backups restore', 'shop/data', '--backup', backup.id, '--yes']);
    shop.written = [...backup.lines];
    await shop.expectData(current, 1);
  });
});

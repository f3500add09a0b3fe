import { chmodSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import type { EventsAnswer } from '../../../src/agent/events/api.ts';
import type { AppView } from '../../../src/apps/model/api.ts';
import type { ElectionView } from '../../../src/cluster/views.ts';
import type { BackupsView } from '../../../src/features/backups/model/api.ts';
import { isConverted } from '../../../src/formats/apps-state.ts';
import type { DoorTable } from '../../../src/lithos/doors/api.ts';
import type { AppHost } from '../../support/cluster/app-host.ts';
import { type DeployCluster, tunnelObstacle } from '../../support/cluster/deploy-cluster.ts';
import { poolsObstacle } from '../../support/cluster/pool.ts';
import { succeed } from '../../support/running.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { current, expectVersions, letLead } from './mixed-cluster.ts';
import { MixedShop, shopManifest } from './mixed-shop.ts';
import { buildReleased, lastRelease, releasedObstacle } from './released.ts';

// test/core/story.test.ts upgrades the package. This adds a new leader, the way back, a lost host, and stored data.
const obstacle = tunnelObstacle() ?? poolsObstacle() ?? missingPrograms('restic') ?? releasedObstacle();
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

describe.skipIf(isSkipped)(`hosts of version ${lastRelease}`, () => {
  const step = story();
  let released: string;
  let shop: MixedShop;
  let cluster: DeployCluster;
  let snapshot: Saved;
  let backup: Saved;
  /** The released version has chosen it. */
  let copyHost: AppHost;
  /** It has neither the volume nor its copy, and is upgraded last. */
  let late: AppHost;
  let early: readonly [AppHost, AppHost];

  const volume = async () => (await cluster.app('shop')).storage?.[0];
  const lastBackup = async () =>
    (await cluster.entry.get<BackupsView>('/v1/cluster-backups')).tasks['shop/data']?.last?.id;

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

  const isStoredConverted = (host: AppHost, file = 'schedule.json'): boolean =>
    isConverted(JSON.parse(readFileSync(host.path('storage/schedule', file), 'utf8')).data);

  async function expectRefused(checkout: string, host: AppHost, outdated: readonly AppHost[]): Promise<string> {
    const names = outdated.map(({ name }) => `${name} (${lastRelease})`).sort();
    const { code, stderr } = await shop.attempt(checkout, host.number, ['apps pause', 'shop']);
    expect(stderr).toContain(`accepts no changes while its hosts differ in version. Upgrade ${names.join(', ')} to `);
    expect(code).toBe(1);
    return stderr;
  }

  async function upgradeEarlyHosts(): Promise<void> {
    for (const host of early) await host.installVersion(current);
    await letLead(cluster, early[1]);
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
    released = await buildReleased();
    shop = new MixedShop();
    cluster = shop.cluster;
    await shop.start(released, manifest, { pool: {}, tunnel: true });
    await expectTunnel();
    await createStage();
    snapshot = await takeSnapshot();
    backup = await makeBackup();
    copyHost = cluster.host(await cluster.until('a copy', async () => (await volume())?.copies[0]?.host));
    await expectCopied();
    early = [cluster.host((await volume())?.host ?? ''), copyHost];
    late = cluster.hosts.find((host) => !early.includes(host)) ?? expect.unreachable();
    await letLead(cluster, late);
  }, 1_200_000);
  afterAll(() => cluster?.stop());

  step('restart no container and lose no request when the first is upgraded', async () => {
    await shop.undisturbed(() => early[0].installVersion(current));
    await shop.expectName(early[0]);
    await shop.expectData(current, early[0].number);
    await expectCopied();
  });

  step('refuse changes under a leader of the released version, and name the hosts to upgrade', async () => {
    await expectRefused(current, early[0], [early[1], late]);
    await expectRefused(released, early[0], [early[1], late]);
    await expectRefused(current, late, [early[1], late]);
    const { code, stderr } = await shop.attempt(current, early[0].number, ['deploy']);
    expect([code, stderr]).toEqual([1, expect.stringContaining('accepts no changes')]);
  });

  step('restart no container and lose no request when the second is upgraded and takes the lead', async () => {
    await shop.undisturbed(upgradeEarlyHosts);
    for (const host of cluster.hosts) await shop.expectName(host);
    await expectTunnel();
    await shop.expectData(current, early[1].number);
    await expectCopied();
    await expectRefused(released, late, [late]);
    expect(cluster.hosts.filter((host) => isStoredConverted(host))).toEqual([]);
  });

  step('restart no container and lose no request when both are taken back, and accept changes again', async () => {
    await shop.undisturbed(async () => {
      for (const host of early) await host.installVersion(released);
    });
    await expectVersions(cluster, released, released, released);
    await shop.deployAndRollBack(released, late.number, 'v2');
    await expectCopied();
  });

  step('replace the instance of the last host if it is lost, and convert the state after its removal', async () => {
    await shop.undisturbed(upgradeEarlyHosts);
    await late.switchOff();
    const view = () => early[0].get<AppView>('/v1/apps/shop');
    await cluster.untilPasses('three instances on two hosts', async () => {
      const { instances = [] } = (await view()).processes.find(({ name }) => name === 'web') ?? {};
      expect(instances.filter(({ host, state }) => host !== late.name && state === 'ready')).toHaveLength(3);
    });
    expect(await expectRefused(current, early[0], [late])).toContain(`stellwerk hosts remove ${late.name}`);
    expect(isStoredConverted(early[1])).toBe(false);
    await shop.run(current, early[0].number, ['hosts remove', late.name]);
    await cluster.until('the conversion', () => early.every((host) => isStoredConverted(host)));
    const [kept = ''] = readdirSync(early[0].path('storage/schedule')).filter((name) => name.startsWith('before-'));
    expect(isStoredConverted(early[0], kept)).toBe(false);
    await shop.run(current, early[0].number, ['restart', 'shop/web']);
  });

  step('tell that host to upgrade when it returns, and do not let it lead', async () => {
    await shop.run(current, early[0].number, ['hosts remove', '--undo', late.name]);
    late.agentOptions = late.agentOptions.filter((word) => word !== '--never-leader');
    await late.switchOn();
    await cluster.untilPasses('the refusal', () => expectRefused(current, early[0], [late]));
    await cluster.untilPasses('the problem on that host', async () =>
      expect((await late.overview()).problems).toContainEqual(expect.objectContaining({ kind: 'version-difference' })),
    );
    // The two others would be a majority, but only the outdated one stands for election.
    await early[1].kill('agent');
    await cluster.until('two vain candidacies', async () => {
      const { counts } = await late.get<ElectionView>('/v1/election');
      expect(counts.won).toBe(0);
      return counts.asked >= 2;
    });
    await early[1].start('agent');
    await late.installVersion(current);
    await cluster.leader();
    await expectVersions(cluster, current, current, current);
    await expectTunnel();
  });

  step('deploy after the upgrade, and roll back to the first release with its secret and its data', async () => {
    await cluster.until('accepted changes', () => shop.run(current, 1, ['apps resume', 'shop']));
    await shop.deployAndRollBack(current, 3, 'v4');
    const releases = async () =>
      (await cluster.host(3).get<EventsAnswer>('/v1/events?app=shop&kind=deploy,rollback')).events.map(
        (each) => each.release,
      );
    await expect.poll(releases, { timeout: 60_000 }).toEqual([1, 2, 1, 3, 1]);
  });

  step('tell the released command to upgrade itself when it deploys', async () => {
    const { code, stderr } = await shop.attempt(released, 1, ['deploy', '--yes']);
    expect([code, stderr]).toEqual([1, expect.stringContaining('This command is older than the cluster')]);
  });

  step('continue the copy that the released version has begun', expectCopied);

  step('close the stage with copied data, keep its secret and its data, and deploy to it', async () => {
    const ask = (path: string, login = '') =>
      cluster.entry.http(`http://shop--staging.apps.test${path}`, {
        method: 'POST',
        headers: { authorization: `Basic ${btoa(login)}` },
      });
    await cluster.until('the closed stage', async () => (await ask('/')).status === 401);
    const { output } = await succeed(shop.attempt(current, 1, ['deploy', ...stage, '--yes']));
    const [login] = /preview:\w+/.exec(output) ?? expect.unreachable(output);
    await cluster.untilPasses('the new release', async () =>
      expect(await ask('/', login)).toMatchObject({ status: 200, body: 'v4' }),
    );
    expect((await ask('/environ', login)).body).toContain('KEY=of the stage\n');
    expect(await shop.run(current, 1, ['exec', 'shop_staging/db', 'cat', '/data/log'])).toBe('line 0\n');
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

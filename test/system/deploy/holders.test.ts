import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { Problem } from '../../../src/agent/problems/model/problem.ts';
import { type AppsState, appsStateOf } from '../../../src/apps/model/state.ts';
import { findProgram } from '../../../src/base/find-program.ts';
import type { JsonObject } from '../../../src/base/json.ts';
import { holdersOf } from '../../../src/sync/holders.ts';
import type { AppHost } from '../../support/cluster/app-host.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../support/cluster/host.ts';
import { cheapRepository } from '../../support/restic-key.ts';
import { succeed } from '../../support/running.ts';
import { shortWaits } from '../../support/short-waits.ts';
import { skipped } from '../../support/skipped.ts';
import { isThorough } from '../../support/thorough.ts';

const obstacle = clusterObstacle() ?? (findProgram('restic') ? null : 'restic is missing');
const slowly = { timeout: 240_000, interval: 500 };
const manifest = 'instances: 1\nmemory: 32Mi\ncheck: /health\ntls: off\nupdate: {watch: 0s, drain: 0s}';

it.skipIf(skipped(obstacle === null, 'holders of images', obstacle ?? ''))(
  'more than three hosts keep an image where it is needed, through scaling, a backup, the loss of a host and a rollback',
  async () => {
    const cluster = new DeployCluster(isThorough ? 5 : 4);
    onTestFinished(() => cluster.stop());
    await cluster.start({ env: shortWaits });
    let entry = await cluster.leader();
    const living = () => cluster.hosts.filter(({ isOn }) => isOn);
    const holdersFor = (name: string) => holdersOf(name, living()).able.toSorted();
    // The leader gets the uploads and makes the backup, and holds nothing of this app.
    const app = Array.from({ length: 99 }, (_, index) => `shop${index}`).find(
      (name) => !holdersFor(name).includes(entry.name),
    )!;
    const stateOn = async (host: AppHost): Promise<AppsState | null> =>
      appsStateOf((await host.get<{ data: JsonObject }>('/v1/schedule')).data);
    const copies = async (release: number) => {
      const id = (await stateOn(entry))?.apps[app]?.releases.find(({ number }) => number === release)?.images;
      return living().flatMap((host) => (existsSync(host.path(`data/apps/${app}/${id}`)) ? [host.name] : []));
    };
    const runners = async () =>
      (await cluster.app(app)).processes.flatMap(({ instances }) =>
        instances.map(({ host, state }) => `${host} ${state}`),
      );
    const answer = async (host: AppHost, name = app) => (await host.http(`http://${name}.apps.test/`)).body;
    const cwd = cluster.sample(app, { manifest });
    const run = async (...words: readonly string[]) =>
      (await succeed(cluster.run(words, { cwd, to: [entry.addr] }))).output;
    for (const host of cluster.hosts)
      await expect.poll(async () => (await stateOn(host))?.images, slowly).toBeDefined();

    const data = randomBytes(4 * 2 ** 20);
    writeFileSync(join(cwd, 'data.bin'), data);
    await run('deploy');
    await expect.poll(() => copies(1), slowly).toEqual(holdersFor(app));

    cluster.sample(app, { version: 'v2' });
    writeFileSync(join(cwd, 'data.bin'), Buffer.concat([Buffer.from('shifted'), data]));
    expect(await run('deploy')).toMatch(/of which \d\d?(\.\d+)? (kB|KiB) were new/);
    await expect.poll(() => copies(2), slowly).toEqual(holdersFor(app));
    const id = (await stateOn(entry))?.apps[app]?.releases[0]?.images;
    expect(await run('sync', 'status', `/apps/${app}/${id}`)).toMatch(
      new RegExp(`${entry.name} .*other hosts keep it`),
    );

    const site = join(cluster.home, 'site');
    mkdirSync(site);
    writeFileSync(join(site, 'index.html'), 'static');
    await succeed(cluster.run(['deploy'], { cwd: site, to: [entry.addr] }));
    for (const host of cluster.hosts) await expect.poll(() => answer(host, 'site'), slowly).toBe('static');

    const repository = await cheapRepository(join(cluster.dir, 'shared'));
    for (const words of [['setup', ...repository], ['run']])
      await succeed(cluster.exec([...stellwerk, 'backups', ...words, '--to', entry.addr]));
    expect(await copies(2)).toContain((await cluster.leader()).name);

    await cluster.scale(app, 'web', cluster.hosts.length);
    const everywhere = cluster.hosts.map(({ name }) => `${name} ready`);
    await expect.poll(async () => (await runners()).sort(), slowly).toEqual(everywhere);
    await cluster.scale(app, 'web', 0);
    for (const host of cluster.hosts) {
      const file = host.path('sync/configs/apps.yaml');
      writeFileSync(file, readFileSync(file, 'utf8').replace('10min', '1s'));
    }
    await expect.poll(() => Promise.all([1, 2].map(copies)), slowly).toEqual(Array(2).fill(holdersFor(app)));
    await cluster.scale(app, 'web', 1);
    await expect.poll(() => answer(entry), slowly).toContain('v2');

    await cluster.host((await runners())[0]!.split(' ')[0]!).switchOff();
    // The scheduler may not have heard yet that the leader has dropped its copy, and can place the instance there.
    if (!entry.isOn) entry = living()[0]!;
    await expect.poll(() => Promise.all([1, 2].map(copies)), slowly).toEqual(Array(2).fill(holdersFor(app)));
    await expect.poll(() => answer(entry), slowly).toContain('v2');
    await run('rollback');
    await expect.poll(() => answer(entry), slowly).toContain('v1');
    expect(await run('run', '--', 'cat', '/settings')).toContain('VERSION=v1');
    for (const host of living()) {
      const { problems } = await host.get<{ readonly problems: readonly Problem[] }>('/v1/problems');
      expect(problems.filter(({ kind }) => kind.startsWith('image'))).toEqual([]);
    }
  },
  1_200_000,
);

import { existsSync, readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { isSubvolume } from '../../../src/lithos/volumes/pool.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../support/cluster/host.ts';
import { poolsObstacle } from '../../support/cluster/pool.ts';
import { succeed } from '../../support/running.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';

const obstacle = clusterObstacle() ?? poolsObstacle();

describe.skipIf(skipped(obstacle === null, 'apps on a pool', obstacle ?? ''))('an app on a host with a pool', () => {
  let cluster: DeployCluster;
  let cwd = '';
  const output = async (...words: readonly string[]) => (await succeed(cluster.run(words, { cwd }))).output;

  beforeAll(async () => {
    cluster = new DeployCluster(1);
    await cluster.start({ pool: {} });
    cwd = cluster.sample('shop', { manifest: 'memory: 32Mi\nvolumes: {/tmp: data}\nupdate: {watch: 0s, drain: 0s}\n' });
    await output('deploy');
    await output('exec', '--', 'sh', '-c', 'echo kept > /tmp/file');
  }, 240_000);
  afterAll(() => cluster?.stop());

  const step = story();

  step('gets a subvolume, which the keeper does not replace under its container', async () => {
    const host = cluster.host(1);
    expect(isSubvolume(host.path('data/volumes/shop/data'))).toBe(true);
    const [snapshot] = await host.keeper.snapshot(['shop/data'], { reason: 'manual' });
    expect(snapshot).toMatchObject({ origin: host.id, volume: { generation: 1 } });
    const request = { snapshot: snapshot?.id ?? '', id: 'other', generation: 9 };
    await expect(host.keeper.promote('shop/data', request)).rejects.toThrow('a container is using shop/data');
  });

  step('can get its volume back after remove --volumes', async () => {
    const host = cluster.host(1);
    await output('apps', 'remove', 'shop', '--volumes', '--yes');
    await cluster.until('the removal', () => !existsSync(host.path('data/volumes/shop')));
    const kept = (await host.keeper.list()).volumes['shop/data'];
    expect([kept?.live, kept?.snapshots.every(({ removedAtMs }) => removedAtMs !== undefined)]).toEqual([null, true]);
    await host.keeper.unremove('shop/data');
    expect(readFileSync(host.path('data/volumes/shop/data/file'), 'utf8')).toBe('kept\n');
    await output('deploy');
    expect(await output('exec', '--', 'cat', '/tmp/file')).toContain('kept');
  });

  step('is named by stellwerk hosts disk after its removal, with the command that frees its space', async () => {
    await output('exec', '--', 'sh', '-c', 'head -c 4194304 /dev/zero > /tmp/big');
    await output('apps', 'remove', 'shop', '--volumes', '--yes');
    await cluster.until('the removal', () => !existsSync(cluster.host(1).path('data/volumes/shop')));
    const report = await output('hosts', 'disk');
    expect(report).toMatch(/pool file +512 MiB.*4(\.\d)? MiB in the removed volume shop\/data/s);
    const [command = '', ...words] =
      /stellwerk (volumes remove .*)/.exec(report)?.[1]?.split(' ').concat('--yes') ?? [];
    await succeed(cluster.exec([...stellwerk, command, ...words, '--to', cluster.entry.addr]));
    expect(await output('hosts', 'disk')).not.toContain('shop/data');
  });
});

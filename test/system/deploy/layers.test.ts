import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { minSpareFiles } from '../../../src/sync/placer/spares.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { succeed } from '../../support/running.ts';
import { sampleServer } from '../../support/sample.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { patiently } from './deployed-shop.ts';

const obstacle = clusterObstacle();
const manifest = 'memory: 32Mi\ninstances: 2\ntls: "off"\nupdate: {watch: 0s, drain: 0s}\n';

describe.skipIf(skipped(obstacle === null, 'layers', obstacle ?? ''))('a small change of a large image', () => {
  let cluster: DeployCluster;
  let cwd = '';

  const output = async (...words: readonly string[]) => (await succeed(cluster.run(words, { cwd }))).stdout;
  const inside = (command: string, script: string) => output(command, '--', '/bin/busybox', 'sh', '-c', script);
  const page = async () => (await cluster.entry.http('http://shop.apps.test/')).body;
  const stored = (host = cluster.entry) => readdirSync(host.path('data/apps/shop'));

  function write(files: Readonly<Record<string, string>>): void {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(cwd, path)), { recursive: true });
      writeFileSync(join(cwd, path), text);
    }
  }

  beforeAll(async () => {
    cluster = new DeployCluster(2);
    await cluster.start();
    cwd = join(cluster.home, 'shop');
    for (let at = 0; at < minSpareFiles; at++) write({ [`library/${at}`]: `${at}` });
    write({
      Dockerfile: 'FROM scratch\nCOPY library /library\nCOPY --chown=7:8 root /\nEXPOSE 8080\nCMD ["/bin/server"]\n',
      'stellwerk.yaml': manifest,
      ...{ 'root/settings': 'VERSION=v1\n', 'root/data/kept': 'kept\n', 'root/data/gone': 'gone\n', 'root/bin/x': '' },
    });
    cpSync(sampleServer(), join(cwd, 'root/bin/server'));
    cpSync('/bin/busybox', join(cwd, 'root/bin/busybox'));
    await output('deploy');
  }, 240_000);
  afterAll(() => cluster?.stop());

  const step = story();

  step('becomes a layer on each host, and its containers see the whole image', async () => {
    write({ 'root/settings': 'VERSION=v2\n', 'root/data/new': 'new\n' });
    rmSync(join(cwd, 'root/data/gone'));
    expect(await output('deploy')).toMatch(/image: .*\/data\/new/);
    expect(await page()).toBe('v2');
    for (const host of cluster.hosts) expect(stored(host).filter((name) => name.endsWith('.layer'))).toHaveLength(1);
    const script = 'cd /data; busybox stat -c "%n %u:%g" *; echo more >> kept; busybox cat kept /library/7';
    for (const command of ['exec', 'run'])
      expect(await inside(command, script)).toContain('kept 7:8\nnew 7:8\nkept\nmore\n7');
  });

  step('is repaired with its base, and replaces its instances', async () => {
    const base = stored().find((name) => !name.startsWith('.')) ?? '';
    const damaged = cluster.entry.path('data/apps/shop', base, 'library/7');
    writeFileSync(damaged, '8');
    await output('deploy');
    await expect.poll(() => readFileSync(damaged, 'utf8'), patiently).toBe('7');
    const layer = stored().find((name) => name.endsWith('.layer')) ?? '';
    const repaired = cluster.entry.path('data/apps/shop', layer, 'changes/library/7');
    expect(await cluster.until('the repair', () => readFileSync(repaired, 'utf8'))).toBe('7');
    await cluster.until('the new instances', async () => (await cluster.app('shop')).settled);
    await output('restart');
    expect(await page()).toBe('v2');
  });

  step('fills a new volume from both of its parts', async () => {
    write({ 'stellwerk.yaml': `${manifest.replace('instances: 2', 'instances: 1')}volumes: {/data: data}\n` });
    await output('deploy');
    expect(await inside('exec', 'cd /data; echo *; busybox cat *')).toBe('kept new\nkept\nmore\nnew\n');
  });
});

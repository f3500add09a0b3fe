import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { Problem } from '../../../src/agent/problems/model/problem.ts';
import { ensureText } from '../../../src/apps/setup/files.ts';
import { diskOf } from '../../../src/base/disk-budget.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { serveImages } from '../../support/cluster/registry.ts';
import { succeed } from '../../support/running.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';
import { probeImage } from '../../support/stack-images.ts';
import { scriptPath } from './steps.ts';

const obstacle = clusterObstacle() ?? missingPrograms('docker-registry');
const patiently = { timeout: 120_000, interval: 300 };

it.skipIf(skipped(obstacle === null, 'written files on a small disk', obstacle ?? ''))(
  'a service that writes without end keeps its files, but cannot fill the disk',
  async () => {
    const cluster = new DeployCluster(1);
    const host = cluster.entry;
    const disk = host.path('data/written');
    mkdirSync(disk, { recursive: true });
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=320m', 'tmpfs', disk]);
    onTestFinished(() => {
      execFileSync('umount', ['--lazy', disk]);
      return cluster.stop();
    });
    const [env] = await Promise.all([serveImages(cluster, [await probeImage()]), cluster.start()]);
    const cwd = join(cluster.home, 'log');
    const grow = 'while sleep 0.2; do [ ! -e /grow ] || dd if=/dev/zero bs=1M count=4 >> /big; done 2> /dev/null';
    const web = {
      image: 'probe:1',
      ports: ['8080'],
      command: ['sh', '-c', `${grow} & exec serve`],
      stop_grace_period: '1s',
    };
    ensureText(join(cwd, 'compose.yaml'), JSON.stringify({ services: { web } }));
    ensureText(join(cwd, 'stellwerk.yaml'), 'tls: off\nupdate: {watch: 0s, drain: 0s}');
    const stellwerk = async (...words: readonly string[]) => (await succeed(cluster.run(words, { cwd, env }))).output;
    const run = async (body: string) =>
      (await host.http(`http://log.apps.test${scriptPath}`, { method: 'POST', body })).body;
    const messages = async () =>
      (await host.get<{ readonly problems: readonly Problem[] }>('/v1/problems')).problems
        .filter(({ kind }) => kind === 'written-files-full')
        .map(({ message }) => message);
    await stellwerk('deploy');

    await run('mkdir /data; echo kept > /data/note; touch /grow');
    await expect.poll(messages, patiently).toEqual([expect.stringContaining('has a read-only root')]);
    await expect
      .poll(() => run('cat /data/note; touch /x'), patiently)
      .toBe('kept\ntouch: /x: Read-only file system\n');
    expect(diskOf(disk).freeBytes).toBeGreaterThan(0);

    expect(await stellwerk('restart', '--fresh', '--yes')).toMatch(/\/data \(1 file, 5 B\)\. The restart discards it/);
    await expect.poll(() => readdirSync(join(disk, 'app@log')).length, patiently).toBe(1);
    await expect.poll(() => diskOf(disk).freeBytes, patiently).toBeGreaterThan(300 * 2 ** 20);
    expect([await run('touch /x; ls /x'), await messages()]).toEqual(['/x\n', []]);
  },
);

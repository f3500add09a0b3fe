import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect } from 'vitest';
import { hostsObstacle } from '../../support/cluster/cluster.ts';
import { clusterObstacle } from '../../support/cluster/deploy-cluster.ts';
import { succeed } from '../../support/running.ts';
import { shortWaits } from '../../support/short-waits.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { deployedShop, manifestOf, patiently, rarely, url } from './deployed-shop.ts';

const obstacle = clusterObstacle() ?? hostsObstacle('wrk');
const ranged = (range: string, more = '') =>
  manifestOf('watch: 0s', more).replace('instances: 3', `instances: ${range}`);

describe.skipIf(skipped(obstacle === null, 'scaling of apps', obstacle ?? ''))(
  'a range of instances',
  { timeout: 600_000 },
  () => {
    const shop = deployedShop({
      hosts: 2,
      env: shortWaits,
      first: { manifest: ranged('{ min: 2, max: 4, requests: 10/s }') },
    });
    const output = async (...words: readonly string[]) => (await succeed(shop.cluster.run(words))).output;
    const hosts = async () => (await shop.instances()).map(({ host }) => host).sort();

    /** Each connection sends up to 50 requests a second to each host. Expects that none fails. */
    async function underWrk(connections: number, work: () => Promise<unknown>): Promise<void> {
      const script = join(shop.cluster.home, 'pace.lua');
      writeFileSync(script, 'function delay() return 20 end');
      const options = [
        '-t1',
        `-c${connections}`,
        '-d10m',
        '--timeout=30s',
        '-s',
        script,
        '-H',
        `Host: ${new URL(url).host}`,
      ];
      const runs = shop.cluster.hosts.map(({ ip }) => shop.cluster.exec(['wrk', ...options, `http://${ip}/`]));
      await work().finally(() => runs.map(({ child }) => child.kill('SIGINT')));
      for (const { stdout } of await Promise.all(runs)) {
        expect(stdout).toMatch(/[1-9]\d* requests in/);
        expect(stdout).not.toMatch(/Non-2xx|Socket errors/);
      }
    }

    const step = story();

    step('grows with the requests, says why, and obeys scale until it is released', async () => {
      await underWrk(2, async () => {
        await shop.ready(4);
        const reason = /web grows from \d to 4 instances: [\d.]+ requests\/s, with a target of 10 for each/;
        expect(await output('status', 'shop')).toMatch(reason);
        await expect.poll(() => output('events', 'shop', '--kind', 'scale'), rarely).toMatch(reason);
        await output('scale', 'shop', 'web=2');
        await shop.ready(2);
        await output('scale', 'shop', 'web=auto');
        await shop.ready(4);
      });
    });

    describe('then', () => {
      step('follows the CPU and a metric of the app', async () => {
        const manifest = `processes:
  queue: { run: [/bin/server], memory: 32Mi, metrics: /metrics, instances: { max: 5, metric: { name: orders_open, target: 7 } } }
  busy: { run: [sh, -c, 'while true; do true; done'], port: none, memory: 32Mi, cpu-limit: 0.05, instances: { max: 2, cpu: 50% } }
`;
        await shop.deploy({ manifest }, 0, 'work');
        const counts = async () =>
          (await shop.cluster.app('work')).processes.map(({ name, ready }) => `${name} ${ready}`);
        await expect.poll(counts, patiently).toEqual(['busy 2', 'queue 3']);
        await output('apps', 'remove', 'work');
      });

      step('gives a host that returns its share, and then shrinks with the requests', async () => {
        const { name } = shop.cluster.host(2);
        await underWrk(1, async () => {
          // On a busy machine the requests vary, and an instance that is added for them would go to the host without a move.
          await output('scale', 'shop', 'web=4');
          await output('hosts', 'drain', name);
          await expect.poll(hosts, patiently).not.toContain(name);
          await output('hosts', 'undrain', name);
          const share = async () => (await hosts()).filter((host) => host === name).length;
          await expect.poll(share, { ...patiently, timeout: 150_000 }).toBe(2);
          await output('scale', 'shop', 'web=auto');
          await shop.ready(4);
          await shop.deploy({ manifest: ranged('{ min: 2, max: 4, requests: 80/s }') });
          await expect.poll(async () => (await hosts()).length, { timeout: 400_000, interval: 1_000 }).toBeLessThan(4);
          await shop.drained();
        });
        expect(await output('events', 'shop', '--kind', 'move')).toContain('moves from');
        expect(await output('events', 'shop', '--kind', 'scale')).toContain('shrinks');
      });
    });
  },
);

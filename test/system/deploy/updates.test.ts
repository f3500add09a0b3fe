import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { describe, expect } from 'vitest';
import { clusterObstacle } from '../../support/cluster/deploy-cluster.ts';
import type { SampleOptions } from '../../support/sample.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { deployedShop, manifestOf, patiently, url } from './deployed-shop.ts';

const obstacle = clusterObstacle();

describe.skipIf(skipped(obstacle === null, 'updates of apps', obstacle ?? ''))(
  'updates of an app',
  { timeout: 240_000 },
  () => {
    // One host is enough, because deploy-faults and deploy-commands update an app on three.
    // The first release uses the port of the next ones, which would otherwise get 90 s to open PORT.
    const shop = deployedShop({ hosts: 1, first: { ports: [3000] } });

    const step = story();

    step('loses no request and reloads no nginx in deployments, a rollback and scaling', async () => {
      const workers = async () =>
        (await shop.cluster.entry.exec(['sh', '-c', 'grep -l "^nginx: worker" /proc/[0-9]*/cmdline'])).stdout;
      const before = await workers();
      expect(before).toContain('/proc/');
      const { versions } = await shop.underLoad(async () => {
        for (const version of ['v2', 'v3', 'v4', 'v5', 'v6']) {
          expect(await shop.deploy({ version, ports: [3000] })).toContain('it listens on port 3000');
          expect(await shop.version()).toBe(version);
        }
        expect(await shop.cluster.run(['rollback', 'shop'])).toMatchObject({
          code: 0,
          output: expect.not.stringContaining('watch'),
        });
        expect(await shop.version()).toBe('v5');
        for (const count of [10, 1, 3]) {
          expect(await shop.cluster.run(['scale', 'shop', `web=${count}`])).toMatchObject({ code: 0 });
          await shop.ready(count);
        }
      });
      expect(Object.keys(versions)).toHaveLength(6);
      expect(await workers()).toBe(before);
    });

    step('keeps five images, and can go back to the oldest', async () => {
      const { entry } = shop.cluster;
      const config = entry.path('sync/configs/apps.yaml');
      const text = readFileSync(config, 'utf8');
      writeFileSync(config, text.replace(/keep-recent:.*/, 'keep-recent: 1s'));
      const images = async () => {
        await shop.cluster.run(['sync', 'clean']);
        return readdirSync(entry.path('data/apps/shop'));
      };
      await expect
        .poll(images, { timeout: 30_000, interval: 1_000 })
        .toHaveLength(5)
        .finally(() => writeFileSync(config, text));
      expect(await shop.cluster.run(['rollback', 'shop', 'r2'])).toMatchObject({ code: 0 });
      expect(await shop.version()).toBe('v2');
    });

    step('refuses a damaged image that no other host has, and gets it again from a deployment', async () => {
      const { cluster } = shop;
      const damage = (app: string, name: string, text: string) => {
        const folder = cluster.entry.path(`data/apps/${app}`);
        const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).flatMap((path) =>
          path.endsWith(`/${name}`) ? `${folder}/${path}` : [],
        );
        for (const file of files.filter((each) => readFileSync(each, 'utf8').includes(text)))
          writeFileSync(file, readFileSync(file, 'utf8').replace(text, 'vX'));
      };
      /** The web UI sends only the action, so the host must refuse on its own. */
      const press = (app: string) => cluster.act(app, { action: 'rollback' });
      const containers = async () => (await shop.instances()).map(({ container }) => container).join();
      await shop.deploy({ version: 'v7', ports: [3000] });
      damage('shop', 'settings', 'v2');
      const { versions } = await shop.underLoad(async () => {
        expect(await press('shop')).toMatchObject({ value: { release: 2 } });
        await expect
          .poll(async () => JSON.stringify((await cluster.app('shop')).updates[0]?.failure), patiently)
          .toContain('its stored image is damaged');
        await shop.drained();
        expect(await cluster.run(['rollback', 'shop', 'r2'])).toMatchObject({
          code: 1,
          stderr: expect.stringContaining('No host has a sound copy'),
        });
        await expect.poll(async () => (await cluster.run(['status'])).stdout, patiently).toContain('is damaged');
      });
      expect(Object.keys(versions)).toEqual(['v7']);
      await shop.deploy({ version: 'v2', ports: [3000] });
      await shop.drained();
      expect(await shop.version()).toBe('v2');

      const before = await containers();
      damage('shop', 'settings', 'v2');
      const unchanged = await cluster.run(['deploy'], { cwd: `${cluster.home}/shop`, to: [] });
      expect(unchanged).toMatchObject({ code: 0, output: expect.stringContaining('has its images again') });
      expect(await containers()).not.toBe(before);
      await shop.drained();
      expect(await shop.version()).toBe('v2');

      const cwd = `${cluster.home}/site`;
      const page = async () => (await cluster.entry.http('http://site.test/')).body;
      const publish = async (text: string) => {
        writeFileSync(`${cwd}/index.html`, text);
        expect(await cluster.run(['deploy'], { cwd })).toMatchObject({ code: 0 });
      };
      mkdirSync(cwd);
      writeFileSync(`${cwd}/stellwerk.yaml`, 'http: site.test\ntls: off\nstatic: {/: .}\n');
      for (const text of ['v1', 'v2']) await publish(text);
      await expect.poll(async () => (await cluster.run(['status'])).stdout, patiently).not.toContain('is damaged');
      damage('site', 'index.html', 'v1');
      expect(await press('site')).toMatchObject({ value: { release: 1 } });
      await expect.poll(async () => (await cluster.run(['status'])).stdout, patiently).toContain('is damaged');
      expect(await page()).toBe('v2');
      await publish('v1');
      await expect.poll(page, patiently).toBe('v1');
      expect(await cluster.run(['apps', 'remove', 'site', '--to', cluster.entry.addr], { to: [] })).toMatchObject({
        code: 0,
      });
    });

    const badReleases: readonly (readonly [string, SampleOptions, RegExp])[] = [
      ['ends at its start', { exit: 7 }, /has ended \d+ times with code 7.*sample bad exits with 7/s],
      [
        'listens on two ports',
        { ports: [3000, 3001], manifest: manifestOf('ready-within: 8s') },
        /ports 3000 and 3001/,
      ],
      [
        'refuses its check',
        { status: 400, manifest: manifestOf().replace('/health', '/') },
        /GET \/ answers 400 for shop.apps.test, but r\d+ answered 200.*status: 400/,
      ],
      [
        'listens on loopback',
        { address: '127.0.0.1', manifest: manifestOf('ready-within: 8s') },
        /only on 127.0.0.1:8080/,
      ],
      ['cannot prepare', { manifest: manifestOf('watch: 0s', 'prepare: echo no table; exit 3') }, /no table/],
    ];
    for (const [fault, sample, text] of badReleases)
      step(`takes back a release that ${fault}`, async () => {
        const before = await shop.instances();
        const { versions } = await shop.underLoad(async () =>
          expect(await shop.deploy({ version: 'bad', ...sample }, 1)).toMatch(text),
        );
        expect(versions).not.toHaveProperty('bad');
        expect(await shop.instances()).toEqual(before);
      });

    step('takes back a release that refuses visitors although it passes its check', async () => {
      const load = shop.cluster.load(url, 90);
      const output = await shop
        .deploy({ version: 'bad', status: 404, manifest: manifestOf('watch: 30s') }, 1)
        .finally(() => load.stop());
      expect(output).toMatch(/% of the requests that used to succeed get a status of 4xx/);
      await shop.drained();
    });

    step('leads the door to the port in PORT among several', async () => {
      await shop.underLoad(() => shop.deploy({ version: 'ports', ports: [2000, 8080] }));
      expect((await shop.instances()).map(({ port }) => port)).toEqual([8080, 8080, 8080]);
    });

    step('lets the later of two deployments win', async () => {
      const earlier = shop.start({ version: 'earlier', manifest: manifestOf('watch: 100s') });
      await shop.ready(4);
      await shop.deploy({ version: 'later' });
      const { release } = await shop.cluster.app('shop');
      expect(await earlier).toMatchObject({ code: 1, output: expect.stringContaining(`r${release}`) });
      expect(await shop.version()).toBe('later');
    });

    step('completes a long POST on a draining instance, and keeps a WebSocket until the limit', async () => {
      await shop.deploy({ version: 'old', manifest: manifestOf('watch: 0s, drain: 10s') });
      const { entry } = shop.cluster;
      const socket = connect(80, entry.ip).on('error', () => {});
      const say = async (text: string) => {
        socket.write(text);
        return String(await once(socket, 'data'));
      };
      const closed = new Promise((resolve) => socket.on('close', resolve));
      const head = await say(
        'GET / HTTP/1.1\r\nHost: shop.apps.test\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n',
      );
      expect(head).toContain(' 101 ');
      const serves = async () => (await shop.instances()).some(({ container }) => head.includes(container));
      expect(await serves()).toBe(true);
      const post = entry.http(`${url}?ms=8000`, { method: 'POST', body: 'order' });
      const deployed = shop.deploy({ version: 'new' });
      await expect.poll(serves, patiently).toBe(false);
      // The limit may pass before the command ends, so this waits only until the doors have changed.
      await expect.poll(() => shop.version(), patiently).toBe('new');
      expect(await say('still there')).toBe('still there');
      await deployed;
      expect(await shop.version()).toBe('new');
      expect(await post).toMatchObject({ status: 200, body: 'old' });
      await closed;
    });

    step('reports refused connections to another app, and allows them with reaches', async () => {
      await shop.deploy({ manifest: 'http: none\nmemory: 32Mi\n' }, 0, 'billing');
      const door = (await shop.cluster.app('billing')).processes[0]?.door;
      const attempt = async () =>
        (await shop.cluster.entry.http(`${url}connect?to=10.82.0.1:${door}`, { method: 'POST' })).body;
      expect(await attempt()).toBe('Connection refused');
      await expect
        .poll(async () => (await shop.cluster.app('shop')).warnings.join(), patiently)
        .toContain('reaches: [billing/web]');
      await shop.deploy({ manifest: manifestOf('watch: 0s', 'reaches: [billing/web]') });
      expect(await attempt()).toBe('connected');
    });

    step('shuts no door and restarts nothing while the database is away', async () => {
      const manifest = (within: string) => `tls: off
processes:
  web: { instances: 3, memory: 32Mi, environ: { NEEDS: DB }, update: { watch: 0s, ready-within: ${within} } }
  db: { run: [/bin/server], memory: 32Mi, update: { watch: 0s } }
`;
      await shop.deploy({ version: 'with-db', manifest: manifest('60s') });
      const names = async () => (await shop.instances()).map(({ container, since }) => [container, since]);
      const before = await names();
      await shop.cluster.run(['scale', 'shop', 'db=0']);
      expect(await shop.deploy({ version: 'next', manifest: manifest('8s') }, 1)).toContain('GET / answers 500');
      await expect.poll(shop.states, patiently).toEqual(['failing', 'failing', 'failing']);
      expect(await shop.cluster.entry.http(url, { method: 'POST' })).toMatchObject({ status: 500, body: 'with-db' });
      await shop.cluster.run(['scale', 'shop', 'db=1']);
      await shop.ready();
      expect(await names()).toEqual(before);
    });
  },
);

import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect } from 'vitest';
import type { Outlook } from '../../../src/apps/forecast/outlook.ts';
import type { InstanceView } from '../../../src/apps/model/api.ts';
import type { LogAnswer } from '../../../src/apps/model/logs.ts';
import { groupBy } from '../../../src/base/group-by.ts';
import { fallbackAddresses } from '../../../src/lithos/doors/api.ts';
import { clusterObstacle } from '../../support/cluster/deploy-cluster.ts';
import type { Host } from '../../support/cluster/host.ts';
import { succeed } from '../../support/running.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { deployedShop, manifestOf, patiently, url } from './deployed-shop.ts';

const obstacle = clusterObstacle();

/** Which addresses the router of a host has tried in vain, and what its tree did meanwhile. */
function storyOf(host: Host): string {
  const attempts = host
    .log('stdio/stellwerk-router/nginx.0')
    .matchAll(/^(.{19}).*?\((\d+):.*upstream: "\w+:\/\/([\d.]+)/gm);
  const groups = groupBy([...attempts], ([, second, errno, address]) => {
    const isFallback = fallbackAddresses.some((each) => each === address);
    return `${second} ${isFallback ? address : 'first attempt'} errno ${errno}`;
  });
  const counts = [...groups].slice(-15).map(([what, { length }]) => `${what}: ${length}`);
  return [`--- ${host.name}`, ...counts, ...host.log('master').trimEnd().split('\n').slice(-8)].join('\n');
}

describe.skipIf(skipped(obstacle === null, 'apps under faults', obstacle ?? ''))(
  'an app under faults',
  { timeout: 300_000 },
  () => {
    // A job must start in every minute, although the leader is killed four times in a row.
    const shop = deployedShop({ timing: 'lan' });
    const logs = async (name: string) => (await shop.cluster.run(['logs', name, '-n', '5000'])).stdout;
    const first = async () => {
      await shop.ready();
      const { host, container } = (await shop.instances())[0] as InstanceView;
      const door = async () =>
        (await shop.cluster.host(host).tree.status()).containers.find(({ name }) => name === container)?.network?.door;
      return { host: shop.cluster.host(host), container, door };
    };

    const step = story();

    step('starts jobs, which the later tests count', async () => {
      const manifest = `http: none
instances: 0
memory: 32Mi
jobs:
  tick: { run: echo tick $(date +%s), at: "* * * * *" }
  slow: { run: echo begin; sleep 65; echo end, at: "* * * * *" }
`;
      await shop.deploy({ manifest }, 0, 'clock');
      expect((await shop.cluster.app('clock')).jobs.map(({ next }) => (next ?? 1) % 60_000)).toEqual([0, 0]);
    });

    step('repeats the GET requests of a killed instance, but no POST', async () => {
      const { host, container } = await first();
      const pid = await host.pidOf(container);
      const send = (method: string) =>
        Promise.all(Array.from({ length: 12 }, (_, id) => host.http(`${url}?ms=6000&id=kill${id}`, { method })));
      const [gets, posts] = [send('GET'), send('POST')];
      // The kill must come while the requests last, which leaves no time for a command.
      const written = () => shop.cluster.hosts.map((each) => each.log('stdio/app@shop')).join('');
      const takenPosts = () => written().split('POST kill').length - 1;
      await expect.poll(takenPosts).toBe(12);
      process.kill(pid, 'SIGKILL');
      expect(new Set((await gets).map(({ status }) => status))).toEqual(new Set([200]));
      expect(new Set((await posts).map(({ status }) => status))).toEqual(new Set([200, 502]));
      expect(takenPosts()).toBe(12);
    });

    step('shuts the door of the one instance that fails its check', async () => {
      const { container, door } = await first();
      expect(await shop.cluster.run(['exec', container, 'touch', '/tmp/down'])).toMatchObject({ code: 0 });
      await expect.poll(door, patiently).toBe('shut');
      await shop.cluster.run(['exec', container, 'rm', '/tmp/down']);
      await expect.poll(door, patiently).toBe('open');
    });

    step('serves without agents and through a killed tree', async () => {
      const { host, container, door } = await first();
      await shop.underLoad(async () => {
        await Promise.all(shop.cluster.hosts.map((each) => each.kill('agent')));
        await host.kill('tree');
        await host.start('tree');
      });
      const pid = await host.pidOf(container);
      process.kill(pid, 'SIGKILL');
      await expect.poll(() => host.pidOf(container), patiently).not.toBe(pid);
      await expect.poll(door, patiently).toBe('open');
      await shop.underLoad(async () => {
        await Promise.all(shop.cluster.hosts.map((each) => each.start('agent')));
        await shop.cluster.leader();
      });
    });

    step('completes a deployment although the leader is killed in each step', async () => {
      await shop.underLoad(async () => {
        const before = (await shop.cluster.app('shop')).release ?? 0;
        const deployed = shop.deploy({
          version: 'v2',
          delay: 2_000,
          manifest: manifestOf('watch: 3s', 'prepare: echo prepared; sleep 2'),
        });
        const steps = async () =>
          (await shop.cluster.app('shop')).updates.find(({ release }) => release > before)?.steps.length ?? 0;
        for (const step of [1, 2, 3, 4]) {
          await expect.poll(steps, patiently).toBeGreaterThanOrEqual(step);
          const leader = await shop.cluster.leader();
          await leader.kill('agent');
          await shop.cluster.leader();
          await leader.start('agent');
        }
        await deployed;
      });
      for (const host of shop.cluster.hosts) expect(await shop.version(host)).toBe('v2');
      expect((await logs('shop/prepare')).match(/prepared/g)).toHaveLength(1);
    });

    step('moves a domain to another app and back without a failed request', async () => {
      const manifest = 'http: shop.apps.test\ninstances: 1\nmemory: 32Mi\ntls: off';
      const cwd = shop.cluster.sample('next', { version: 'next', manifest });
      const { release } = await shop.cluster.app('shop');
      const { versions } = await shop.underLoad(async () => {
        await succeed(shop.cluster.run(['deploy', '--take-from', 'shop'], { cwd }));
        expect(await shop.version()).toContain('next');
        await succeed(shop.cluster.run(['deploy', 'shop', '--release', `r${release}`, '--take-from', 'next']));
      });
      expect(versions).toHaveProperty('next');
      expect(await shop.version()).not.toContain('next');
      await succeed(shop.cluster.run(['apps', 'remove', 'next']));
    });

    step('takes back a release that answers with errors', async () => {
      const before = await shop.version();
      const load = shop.cluster.load(url, 90);
      const output = await shop
        .deploy({ version: 'bad', status: 500, manifest: manifestOf('watch: 30s') }, 1)
        .finally(() => load.stop());
      expect(output).toMatch(/% of the requests end in errors, 0.0 % before.*error: cannot answer/s);
      expect(new Set(load.report.failures.map(({ result }) => result))).toEqual(new Set([500]));
      expect(await shop.version()).toBe(before);
      await shop.drained();
    });

    step('has neither lost, doubled nor overlapped a job', async () => {
      const begun = async () => {
        const { lines } = await shop.cluster.entry.get<LogAnswer>('/v1/logs/app@clock/slow?lines=1000');
        return lines.filter(({ text }) => text === 'begin').length;
      };
      await expect.poll(begun, { timeout: 150_000, interval: 1_000 }).toBeGreaterThan(1);
      expect((await logs('clock/slow')).match(/(begin|end)$/gm)?.join(' ')).toMatch(/^begin( end begin)+( end)?$/);
      const minutes = Array.from((await logs('clock/tick')).matchAll(/tick (\d+)$/gm), ([, seconds]) =>
        Math.floor(Number(seconds) / 60),
      );
      expect(minutes.length).toBeGreaterThan(1);
      expect(minutes).toEqual(minutes.map((_, index) => (minutes[0] ?? 0) + index));
    });

    step(
      'cancels a run, keeps a detached one through the loss of the leader, and stops and starts the app',
      async () => {
        const run = (words: string, ...more: readonly string[]) =>
          shop.cluster.run([...words.split(' '), '--to', shop.cluster.entry.addr, ...more], { to: [] });
        const output = async (words: string, ...more: readonly string[]) => {
          const running = run(words, ...more);
          await succeed(running);
          return (await running).stdout;
        };
        const runs = async () => (await shop.cluster.app('clock')).jobRuns ?? [];
        for (const words of ['suspend clock/slow', 'suspend clock/tick', 'cancel clock/slow', 'cancel clock/tick'])
          await output(`jobs ${words}`);
        expect(await output('jobs run clock/tick')).toMatch(/^tick \d+\n$/);
        expect(await output('jobs logs clock/tick --follow')).toMatch(/^tick \d+\n$/);
        await output('jobs run clock/slow --detach');
        await output('jobs cancel clock/slow');
        expect(await output('jobs history clock/slow')).toMatch(/^RUN .*\nslow\.\d+ .* cancelled/);
        const attached = run('run clock', 'sh', '-c', 'echo began; sleep 600');
        await expect.poll(() => attached.output(), patiently).toContain('began');
        expect(await output('jobs list clock')).toMatch(/^clock\/run\.\d+ +attached +is running/m);
        expect(await output('jobs cancel clock/run')).toContain('was killed');
        expect(await attached).toMatchObject({ code: 137, stderr: expect.stringContaining('has ended it') });
        expect(await run('jobs cancel clock/slow.9999')).toMatchObject({ code: 1 });
        await output('run --detach clock', 'sh', '-c', 'echo began; sleep 600');
        const leader = await shop.cluster.leader();
        await leader.kill('agent');
        await shop.cluster.leader();
        await leader.start('agent');
        await expect.poll(async () => (await run('jobs logs clock/run')).stdout, patiently).toBe('began\n');
        await output('apps stop clock');
        expect((await runs()).filter(({ job }) => job === 'run')).toMatchObject([{ outcome: 'cancelled' }]);
        expect(await run('jobs run clock/tick')).toMatchObject({ code: 1 });
        await output('apps start clock');
        expect(await output('jobs list clock')).toMatch(/slow.*suspended.*\n.*tick.*done.*suspended/);
        expect(await output('jobs resume clock/tick')).toContain('clock/tick follows its schedule');
      },
    );

    step('fetches a damaged image again before a rollback or a further instance uses it', async () => {
      const stored = (version: string) =>
        shop.cluster.hosts.map((host) => {
          const folder = host.path('data/apps/shop');
          const files = readdirSync(folder).map((id) => join(folder, id, 'settings'));
          return files.find((file) => existsSync(file) && readFileSync(file, 'utf8').includes(version)) ?? '';
        });
      for (const version of ['sound-1', 'sound-2']) await shop.deploy({ version });
      const files = stored('sound-1');
      const damage = () => {
        for (const file of files.slice(1)) writeFileSync(file, readFileSync(file, 'utf8').replace('sound', 'wrong'));
      };
      const { versions } = await shop.underLoad(async () => {
        damage();
        expect(await shop.cluster.run(['rollback', 'shop'])).toMatchObject({
          code: 0,
          stderr: expect.stringContaining('"/settings" has changed'),
        });
        await expect.poll(() => stored('sound-1'), patiently).toEqual(files);
        await shop.drained();
        // This command asks for no verification, so each host must do it on its own.
        damage();
        expect(await shop.cluster.run(['scale', 'shop', 'web=6'])).toMatchObject({ code: 0 });
        await expect.poll(() => stored('sound-1'), patiently).toEqual(files);
        await shop.ready(6);
      });
      expect(Object.keys(versions).filter((version) => version.includes('wrong'))).toEqual([]);
      expect(await shop.cluster.run(['scale', 'shop', 'web=3'])).toMatchObject({ code: 0 });
      await expect.poll(async () => (await shop.cluster.app('shop')).settled, patiently).toBe(true);
      await shop.drained();
    });

    step('replaces the instances of a host that is switched off', async () => {
      const { host } = await first();
      const others = shop.cluster.hosts.filter((each) => each !== host);
      const placed = (await shop.instances()).map((each) => each.host);
      const hosts = (...words: readonly string[]) =>
        shop.cluster.run(['hosts', ...words, '--to', host.addr], { to: [] });
      const checked = await hosts('check', '--json');
      expect(checked.code, checked.output).toBe(0);
      const outlooks = checked.stdout
        .trim()
        .split('\n')
        .map((line): Outlook => JSON.parse(line));
      expect(outlooks.map((each) => each.host)).toEqual(shop.cluster.hosts.map(({ name }) => name));
      const outlook = outlooks.find((each) => each.host === host.name);
      expect(outlook).toMatchObject({ majority: { left: 2, remains: true }, visitors: { remain: null }, gaps: [] });
      expect(await hosts('drain', host.name, '--plan')).toMatchObject({
        code: 0,
        stdout: expect.stringMatching(/shop\/web +keeps running, with \d new instance/),
      });
      expect((await shop.instances()).map((each) => each.host)).toEqual(placed);
      const load = shop.cluster.load(url, 60, others);
      await expect.poll(() => load.report.sent, patiently).toBeGreaterThan(30);
      await host.switchOff();
      const offMs = Date.now();
      await expect
        .poll(async () => (await shop.instances()).map((each) => each.host), patiently)
        .not.toContain(host.name);
      await shop.ready();
      expect((await shop.instances()).map((each) => each.host).sort()).toEqual(
        outlook?.processes.find(({ app }) => app === 'shop')?.hosts,
      );
      // A POST that the host had taken cannot be repeated, nor one on a connection that it had just answered.
      const failures = (await load.stop()).failures.filter(({ method, at }) => method === 'GET' || at > offMs + 100);
      const story = [`${host.name} of ${placed} was off at ${new Date(offMs).toISOString()}`, ...others.map(storyOf)];
      expect(failures, story.join('\n')).toEqual([]);
    });
  },
);

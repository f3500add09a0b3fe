import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { appsLibrary } from '../../src/apps/policy/library.ts';
import { checkConfigDir } from '../../src/verwalter/configuration/check.ts';
import { writeDefaults } from '../../src/verwalter/configuration/defaults.ts';
import { readSources } from '../../src/verwalter/scheduler/sources.ts';
import { processOf, programOf, releaseOf } from '../support/model-cluster.ts';
import { ready, Shop, shopWith, web, withDb } from './scheduled.ts';

describe('placement of apps', () => {
  it('spreads over zones first and respects labels', async () => {
    const shop = new Shop(4);
    for (const [name, host] of shop.hosts)
      host.labels = { zone: name === 'h4' ? 'b' : 'a', disk: name === 'h1' ? 'hdd' : 'ssd' };
    await shop.deploy(web('a', { instances: 2, labels: { disk: 'ssd' } }));
    expect(shop.hostsOf('web')).toEqual(['h2', 'h4']);
  });

  it('gives the reason of every host, and starts the instance when there is room', async () => {
    const shop = new Shop(3, 2 ** 30);
    shop.host('h2').drained = 'kernel update';
    shop.host('h3').more = { refused_images: { 'shop/a': 'image waits: disk' } };
    await shop.deploy(web('a', { instances: 2 }));
    expect(shop.view.processes[0]?.unplaced).toEqual({
      h1: '256 MiB free of 768 MiB',
      h2: 'drained: kernel update',
      h3: 'image waits: disk',
    });
    shop.host('h2').drained = undefined;
    await shop.settle();
    expect(shop.hostsOf('web')).toEqual(['h1', 'h2']);
  });

  it('asks to repeat a deployment for which only a host that has not reported has room', async () => {
    const shop = new Shop(1);
    await shop.deploy(web('a', {}));
    const buttons = [{ role: 'shop', action: 'plan', release: web('b', {}), bytes: 0 }, shop.upload(web('b', {}))];
    const input = shop.input.bind(shop);
    shop.input = (given) => ({ ...input(given), hosts: {} });
    expect(await shop.round(...buttons)).toMatchObject([{ retry: true }, { retry: true }]);
    shop.input = input;
    shop.host('h1').drained = '';
    const [refusal] = await shop.round(...buttons);
    expect(refusal).toMatchObject({ refusal: expect.stringContaining('drained') });
    expect(refusal).not.toHaveProperty('retry');
  });

  it('limits instances by cores only if they reserve some', async () => {
    const shop = new Shop(1);
    const small = { memory: 2 ** 24, instances: 50 };
    await shop.deploy(web('a', { ...small, cpu: 0.1 }));
    expect(shop.view.processes[0]).toMatchObject({ ready: 40, unplaced: { h1: '0.00 of 4 cores free' } });
    const before = [...shop.host('h1').running.keys()];
    // The same image, as when this version deploys a project of version 0.2.0 again.
    await shop.deploy({ ...web('a', { ...small, cpu: 0 }), image: 'b' });
    expect([...shop.host('h1').running.keys()]).toEqual(expect.arrayContaining(before));
    expect(shop.view.processes[0]).toMatchObject({ ready: 50, unplaced: null });
    const release = releaseOf('c', { app: 'big', processes: { web: processOf('c', { cpu: 4, instances: 1 }) } });
    expect(await shop.round({ role: 'big', action: 'plan', release, bytes: 0 })).toMatchObject([
      { processes: [{ hosts: { h1: 1 } }] },
    ]);
  });

  it('leaves out hosts of another architecture, and refuses a release that no host can start', async () => {
    const shop = new Shop(3);
    shop.host('h1').more = { architecture: 'amd64' };
    shop.host('h2').more = { architecture: 'arm64' };
    shop.host('h3').more = { architecture: 'amd64', emulated: 'arm64' };
    await shop.deploy(web('a', { architecture: 'arm64', instances: 4 }));
    expect(new Set(shop.hostsOf('web'))).toEqual(new Set(['h2', 'h3']));
    for (const name of ['h2', 'h3']) shop.host(name).more = { architecture: 'amd64' };
    const release = web('b', { architecture: 'arm64' });
    expect(await shop.round({ role: 'shop', action: 'plan', release, bytes: 0 })).toMatchObject([
      { refusal: expect.stringContaining('h1   its processor is amd64, but the program is built for arm64') },
    ]);
  });

  it('plans without a change, and refuses taken names and full disks', async () => {
    const shop = await shopWith(releaseOf('a'));
    const before = shop.parents;
    const plan = (release: object, bytes = 0) => ({ role: 'blog', action: 'plan', release, bytes });
    const blog = releaseOf('b', { app: 'blog' });
    expect(
      await shop.round(plan(blog), plan(releaseOf('b')), plan(blog, 2 ** 40), plan({ ...blog, routes: 1 })),
    ).toMatchObject([
      { release: 1, urls: ['http://blog.test'], processes: [{ hosts: { h1: 1, h2: 1, h3: 1 } }] },
      { refusal: expect.stringContaining('shop.test belongs to the app shop') },
      { refusal: expect.stringContaining('h3 is left out') },
      { refusal: 'The release is invalid at "routes".' },
    ]);
    expect(shop.parents).toEqual(before);
  });

  it('stops an instance only after all hosts have taken it out of their doors', async () => {
    const shop = await shopWith(releaseOf('a'));
    shop.host('h1').isStuck = true;
    await shop.press('scale', { process: 'web', instances: 1 });
    await shop.settle();
    expect([shop.remote(), shop.running().length]).toEqual([{ '10.0.0.1': 1 }, 3]);
    shop.host('h1').isStuck = false;
    await shop.round();
    await shop.settle();
    expect(shop.hostsOf('web')).toEqual(['h1']);
  });

  it('drains a quarter at a time, and afterwards moves one instance back to have two hosts', async () => {
    const shop = await shopWith(web('a', { instances: 8 }), 2);
    shop.host('h2').drained = '';
    await shop.settle();
    expect(shop.history[0]).toHaveLength(10);
    expect(shop.hostsOf('web')).toEqual(Array(8).fill('h1'));
    shop.host('h2').drained = undefined;
    await shop.settle();
    expect(shop.hostsOf('web')).toEqual([...Array(7).fill('h1'), 'h2']);
  });

  it('moves nothing if a lost host returns before the replacement is ready', async () => {
    const shop = await shopWith(releaseOf('a'));
    shop.behave = (_, name) => (name.endsWith('-3') ? {} : ready);
    shop.host('h3').isDead = true;
    await shop.settle();
    expect(shop.remote()).toEqual({ '10.0.0.1': 1, '10.0.0.2': 1 });
    shop.host('h3').isDead = false;
    await shop.settle();
    expect(shop.hostsOf('web')).toEqual(['h1', 'h2', 'h3']);
  });

  it('keeps a volume on its host through a drain, a loss and a removal, until it is moved or deleted', async () => {
    const shop = await shopWith(withDb('a'));
    const dbAfter = async (change: unknown) => {
      await change;
      await shop.settle();
      return shop.hostsOf('db');
    };
    const home = shop.host('h1');
    shop.leader = 'h2';
    expect(await dbAfter(Object.assign(home, { drained: '' }))).toEqual(['h1']);
    expect(await dbAfter(shop.round({ role: 'hosts', action: 'stop-rest', host: 'h1' }))).toEqual([]);
    expect(await dbAfter(Object.assign(home, { drained: undefined }))).toEqual(['h1']);
    expect(await dbAfter(Object.assign(home, { isDead: true }))).toEqual([]);
    expect(shop.view.warnings).toEqual([expect.stringContaining('stellwerk volumes move shop/db HOST')]);
    // Only its agent may have ended.
    expect(shop.remote('db')).toEqual({ '10.0.0.1': 1 });
    expect(
      await dbAfter(
        shop.press('move', { process: 'db', host: 'h3', off: Object.values(shop.state.apps.shop!.volumes) }),
      ),
    ).toEqual(['h3']);
    expect(await dbAfter(shop.press('remove'))).toEqual([]);
    expect(shop.state.apps.shop?.doors).toEqual({});
    expect(await dbAfter(shop.deploy(withDb('a')))).toEqual(['h3']);
    await dbAfter(shop.press('remove', { volumes: true }));
    expect([shop.state.apps.shop?.removed, shop.state.apps.shop?.volumes]).toEqual([true, {}]);
  });

  it('replaces one failing instance after a minute, but none if all fail', async () => {
    const shop = await shopWith(releaseOf('a'));
    const names = async (failing: RegExp) => {
      shop.behave = (_, name) => (failing.test(name) ? { ...ready, failing: true, detail: 'fails' } : ready);
      await shop.settle();
      const open = Object.keys(shop.remote() ?? {}).length;
      shop.nowMs += 60_000;
      await shop.settle();
      return [open, ...Object.keys(shop.state.apps.shop?.instances ?? {})];
    };
    expect(await names(/web/)).toEqual([3, 'web-r1-0', 'web-r1-1', 'web-r1-2']);
    expect(await names(/-0$/)).toEqual([2, 'web-r1-1', 'web-r1-2', 'web-r1-3']);
  });
});

describe('the included scheduler', () => {
  it('keeps the roles of another scheduler', async () => {
    const shop = new Shop(1);
    const other = {
      roles: { old: { template: 'old' } },
      nodes: { h1: { roles: { old: { list: [1] } } } },
      state: { old: 1 },
    };
    shop.parents = [{}, other];
    await shop.deploy(web('a', {}));
    await shop.deploy(web('b', {}));
    expect(shop.parents[0]).toMatchObject(other);
    expect(shop.running()).toEqual(['web-r2']);
  });

  it('neither loses nor restores apps when schedules meet', async () => {
    const [shop, other] = [await shopWith(releaseOf('a')), new Shop(3)];
    await other.round(other.upload(releaseOf('b', { app: 'blog' })));
    const old = shop.parents;
    shop.parents = [...other.parents, ...old];
    await shop.settle();
    expect(new Set(Object.values(shop.state.apps).map(({ doors }) => doors.web)).size).toBe(2);
    await shop.press('remove');
    shop.parents = [...old, ...shop.parents];
    await shop.settle();
    expect(shop.hostsOf('web')).toEqual([]);
  });

  it('decides the same after defaults has copied it, except for an edited line', async () => {
    const dir = mkdtempSync(join(tmpdir(), 'defaults-'));
    onTestFinished(() => rmSync(dir, { recursive: true }));
    const [before, after] = [new Shop(2), new Shop(2)];
    before.sources = readSources(dir, appsLibrary).files;
    writeDefaults(dir, appsLibrary);
    expect(() => writeDefaults(dir, appsLibrary)).toThrow('exists already');
    expect((await checkConfigDir(dir, appsLibrary)).problems).toEqual([]);
    const { files } = readSources(dir, appsLibrary);
    const path = 'stellwerk/apps/doors.lua';
    after.sources = { ...files, [path]: (files[path] ?? '').replace('constants.first_door', '21000') };
    for (const shop of [before, after]) await shop.deploy(releaseOf('a'));
    expect(JSON.stringify(after.parents)).toBe(JSON.stringify(before.parents).replace(/\b20000\b/g, '21000'));
  });

  it('reaches the wanted state after any sequence of actions and faults', async () => {
    const odd = fc.constantFrom<unknown>(undefined, 0, 1, 2, 1.5, 'web', 'db', 'h2', true, {});
    const action = fc.constantFrom(
      'deploy',
      'rollback',
      'scale',
      'restart',
      'pause',
      'remove',
      'move',
      'run',
      'end-run',
      'plan',
    );
    const button = fc.record({
      action,
      release: odd,
      to: odd,
      process: odd,
      instances: odd,
      host: odd,
      volumes: odd,
      bytes: odd,
    });
    const event = fc.oneof(
      button,
      fc.constantFrom('good', 'bad', 'plain', 'lose', 'drain', 'wait', 'rollback', 'restart'),
    );
    await fc.assert(
      fc.property(fc.array(event, { minLength: 15, maxLength: 40 }), async (events) => {
        const shop = await shopWith(withDb('a'), 3, 2 ** 31);
        shop.leader = 'h3';
        shop.behave = (image, name) =>
          name.includes('prepare') ? { result: { ok: true, text: '' } } : image.startsWith('bad') ? {} : ready;
        for (const [index, each] of events.entries()) {
          const [host, id] = [shop.host(`h${1 + (index % 2)}`), `${each === 'bad' ? each : 'image'}${index}`];
          if (typeof each === 'object') await shop.press(each.action, each);
          else if (each === 'lose') host.isDead = !host.isDead;
          else if (each === 'drain') host.drained = host.drained ? undefined : 'test';
          else if (each === 'wait') shop.nowMs += 40_000;
          else if (each === 'rollback' || each === 'restart') await shop.press(each);
          else if (each === 'plain') await shop.round(shop.upload(releaseOf(id)));
          else
            await shop.round(
              shop.upload(withDb(id, { prepare: programOf(id), shell: programOf(id) }, `pg${index % 2}`)),
            );
          await shop.round();
          expect(new Set(shop.hostsOf('db')).size).toBe(shop.hostsOf('db').length);
        }
        for (const host of shop.hosts.values())
          Object.assign(host, { isDead: false, drained: undefined, memory: 2 ** 34 });
        await shop.settle();
        expect(shop.view.settled).toBe(true);
        for (const { name, wanted, ready } of shop.view.processes)
          expect([ready, shop.hostsOf(name).length]).toEqual([wanted, wanted]);
      }),
      { numRuns: process.env.STELLWERK_THOROUGH ? 150 : 4, endOnFailure: true },
    );
    // It only computes, so a limit of real time would measure the machine.
  }, 0);
});

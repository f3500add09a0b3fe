import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { appEvents } from '../../../src/agent/events/of-apps.ts';
import { loadRules } from '../../../src/apps/host/load/series.ts';
import type { Autoscale } from '../../../src/apps/model/autoscale.ts';
import type { Release, ReleaseProcess } from '../../../src/apps/model/release.ts';
import { readManifest } from '../../../src/apps/project/manifest/read.ts';
import { sketchRelease } from '../../../src/apps/simulate/sketch.ts';
import { appLines, hasProblem } from '../../../src/cli/apps/status-text.ts';
import { LoadedShop } from '../../apps/data-model/loaded-shop.ts';
import { valueIn } from '../../apps/policy-value.ts';
import { ready, web } from '../../apps/scheduled.ts';
import { processOf, programOf, releaseOf } from '../../support/model-cluster.ts';

const ranged = (autoscale: Autoscale): Partial<ReleaseProcess> => ({ instances: autoscale.min, autoscale });
const byRequests = ranged({ min: 2, max: 8, requests: 50 });
/** Each host has room for three instances. */
const small = 2 ** 31;

async function loaded(release: Release, hosts = 3, memory?: number): Promise<LoadedShop> {
  const shop = new LoadedShop(hosts, memory);
  expect(await shop.deploy(release)).toMatchObject({ outcome: 'done' });
  await shop.play(20);
  return shop;
}

const statusOf = (shop: LoadedShop): string => appLines({ ...shop.view, usage: null }, shop.nowMs).join('\n');

describe('a range of instances', () => {
  it('has the same rules on the hosts and in the scheduler', async () => {
    const fields = '{ nowMs = now_ms, calmMs = calm_ms, surge = surge, deviations = deviations, slack = slack }';
    expect(await valueIn('apps/autoscale', fields)).toEqual(loadRules);
  });

  it('grows within 10 s, shrinks in steps after four minutes, and says why', async () => {
    const shop = await loaded(web('a', byRequests));
    shop.rate = 1_000;
    await shop.play(10);
    expect(shop.count()).toBe(8);
    expect(statusOf(shop)).toMatch(
      /8 of 8.* \(2 to 8\).*web grows from \d to 8 instances: \d+ requests\/s, with a target of 50/s,
    );
    shop.rate = 30;
    await shop.play(230);
    expect(shop.count()).toBe(8);
    await shop.play(100);
    const steps = shop.texts.flatMap(
      (text) => /^web shrinks from \d to (\d) instances: for 4 min at most/.exec(text)?.[1] ?? [],
    );
    const counts = [8, ...steps.map(Number)];
    expect(counts.filter((count, index) => 2 * count < (counts[index - 1] ?? 0))).toEqual([]);
    expect([counts.at(-1), shop.count()]).toEqual([2, 2]);
    expect(appEvents(shop.state.apps.shop!).map(({ text }) => text)).toEqual(expect.arrayContaining(shop.texts));
  });

  it('makes no schedule under a steady load, and no round without a load', async () => {
    const shop = await loaded(web('a', byRequests));
    await shop.play(300);
    shop.rounds = 0;
    await shop.play(600);
    expect(shop.rounds).toBe(0);
    shop.rate = 240;
    await shop.play(60);
    shop.schedules = 0;
    for (const rate of [225, 255, 230, 260, 235, 250]) {
      shop.rate = rate;
      await shop.play(60);
    }
    expect([shop.count(), shop.schedules]).toEqual([5, 0]);
  });

  it('follows the CPU, without that of instances that have just started', async () => {
    const shop = await loaded(web('a', ranged({ min: 1, max: 8, cpu: 0.5 })));
    shop.cores = 1.9;
    await shop.play(60);
    expect([shop.count(), shop.texts.at(-1)]).toEqual([4, expect.stringContaining('cores, with a target of 0.5')]);
  });

  it.each([
    [{}, 5],
    [{ combine: 'sum' }, 8],
  ] as const)('follows a metric with %j, and holds while it is missing', async (more, count) => {
    const shop = await loaded(
      web('a', ranged({ min: 2, max: 8, metric: { name: 'queue_length', target: 100, ...more } })),
    );
    shop.queue = 450;
    await shop.play(40);
    shop.queue = null;
    await shop.play(600);
    expect(shop.count()).toBe(count);
    expect(statusOf(shop)).toContain('web holds its size: the metric queue_length is missing from h1');
    shop.queue = 0;
    await shop.play(330);
    expect([shop.count(), shop.view.processes[0]?.scaling?.held]).toEqual([2, null]);
  });

  it('shrinks while the process that offers its metric sleeps', async () => {
    const metric = { name: 'queue_length', target: 100, process: 'web' };
    const processes = {
      web: processOf('a', { instances: 1, autoscale: { min: 0, max: 1, sleepAfterMs: 15_000 } }),
      worker: processOf('a', ranged({ min: 1, max: 3, metric })),
    };
    const shop = await loaded(releaseOf('a', { processes }));
    shop.queue = 250;
    await shop.play(40);
    expect(shop.count('worker')).toBe(3);
    shop.behave = (_, name) => (name.includes('web') ? { ...ready, asleep: 5 } : ready);
    await shop.play(200);
    expect([shop.count('worker'), statusOf(shop)]).toEqual([3, expect.not.stringContaining('holds its size')]);
    await shop.play(160);
    expect([shop.count('worker'), shop.texts.at(-1)]).toEqual([
      1,
      expect.stringContaining('web sleeps, so its metric counts as 0'),
    ]);
  });

  it('holds during an update, and begins with the number that it has', async () => {
    const shop = await loaded(web('a', { instances: 4 }));
    const running = [...shop.host('h1').running.keys()];
    await shop.deploy({ ...web('a', byRequests), image: 'ranged' });
    expect([shop.count(), [...shop.host('h1').running.keys()]]).toEqual([4, running]);
    const slow = processOf('b', byRequests);
    await shop.round(shop.upload(web('b', { ...slow, update: { ...slow.update, watchMs: 60_000 } })));
    shop.rate = 400;
    await shop.play(40);
    expect(shop.view.processes[0]).toMatchObject({ wanted: 4, scaling: { held: 'an update is running' } });
    await shop.play(60);
    expect(shop.running()).toEqual(Array(8).fill('web-r3'));
  });

  it('obeys scale until it is released, or the range changes', async () => {
    const shop = await loaded(web('a', byRequests));
    await shop.press('scale', { process: 'web', instances: 2, by: 'anna' });
    shop.rate = 300;
    await shop.play(60);
    expect(shop.count()).toBe(2);
    expect(statusOf(shop)).toMatch(/scale, by anna; stellwerk.yaml says 2 to 8.*stellwerk scale shop web=auto/s);
    await shop.press('scale', { process: 'web', instances: 'auto' });
    await shop.settle();
    expect(shop.count()).toBe(6);
    await shop.press('scale', { process: 'web', instances: 12 });
    await shop.deploy(web('b', byRequests));
    expect(shop.count()).toBe(12);
    await shop.deploy(web('c', ranged({ min: 2, max: 7, requests: 50 })));
    expect([shop.count(), shop.view.processes[0]?.scaled]).toEqual([7, null]);
  });
});

describe('giving way', () => {
  const filler = (priority: number, app = 'batch') =>
    releaseOf('f', {
      app,
      routes: [],
      processes: { work: processOf('f', { ...ranged({ min: 1, max: 20 }), priority }) },
    });
  const fillers = (shop: LoadedShop) => Object.keys(shop.state.apps.batch?.instances ?? {}).length;

  async function filled(release: Release, priority: number): Promise<LoadedShop> {
    const shop = await loaded(release, 3, small);
    await shop.round(shop.upload(filler(priority)));
    await shop.play(20);
    return shop;
  }

  it('gives the table of the example from its manifest', async () => {
    const manifest = readManifest(readFileSync('examples/deploy/scaling/stellwerk.yaml'));
    const shop = await loaded(sketchRelease(manifest, 'shop'));
    const sizesAt = async (perMinute: number, seconds: number) => {
      shop.rate = perMinute / 60;
      await shop.play(seconds);
      expect(hasProblem(shop.view), statusOf(shop)).toBe(false);
      return [shop.count('web'), shop.count('worker')];
    };
    expect(await sizesAt(9_900, 60)).toEqual([10, 5]);
    expect(await sizesAt(10_300, 60)).toEqual([20, 2]);
    expect(statusOf(shop)).toContain('worker holds its size: it is preempted by web');
    expect(await sizesAt(50_000, 60)).toEqual([20, 2]);
    expect(await sizesAt(9_000, 330)).toEqual([10, 5]);
    expect(shop.texts.join('\n')).toMatch(
      /worker shrinks from 5 to 2 .* is preempted by web.*worker grows from \d to 5 .* room again/s,
    );
  });

  it.each([
    [-1, 8, 1],
    [0, 2, 7],
    [1, 2, 7],
  ])('with the priority %d in another app leaves %d instances to web', async (priority, count, left) => {
    const shop = await filled(web('a', byRequests), priority);
    expect([fillers(shop), shop.state.apps.batch?.processes.work]).toEqual([7, { release: 1, wanted: 7, port: 3000 }]);
    shop.rate = 1_000;
    await shop.play(120);
    expect([shop.count(), fillers(shop), hasProblem(shop.view)]).toEqual([count, left, count < 8]);
  });

  it('makes room for prepare, an update and the minimum of the same priority, and grows back', async () => {
    const shop = await filled(web('a', { instances: 1 }), 0);
    shop.behave = (_, name) => (name.includes('prepare') ? { result: { ok: true, text: '' } } : ready);
    expect(await shop.deploy({ ...web('b', { instances: 4 }), prepare: programOf('b') })).toMatchObject({
      outcome: 'done',
    });
    await shop.play(120);
    expect([shop.running().filter((name) => name === 'web-r2').length, fillers(shop)]).toEqual([4, 5]);
  });

  it('accepts a new app on full hosts only if a process will give way', async () => {
    const shop = await filled(web('a', { instances: 1 }), 1);
    const blog = (priority: number) =>
      releaseOf('b', { app: 'blog', processes: { web: processOf('b', { priority, instances: 2 }) } });
    expect(await shop.round(shop.upload(blog(0)))).toMatchObject([
      { error: expect.stringContaining('No host can take') },
    ]);
    await shop.round(shop.upload(blog(2)));
    await shop.play(120);
    expect([shop.state.apps.blog?.updates[0]?.outcome, fillers(shop)]).toEqual(['done', 6]);
  });
});

describe('rebalancing', () => {
  const join = (shop: LoadedShop) => shop.hosts.set('h3', { ...shop.host('h1'), more: {}, running: new Map() });

  it('moves one instance at a time to a new host, the new one first', async () => {
    const shop = await loaded(web('a', { instances: 6 }), 2);
    join(shop);
    await shop.play(55);
    expect(shop.hostsOf('web')).not.toContain('h3');
    shop.check = () =>
      expect([shop.view.processes[0]?.ready, shop.count()].map((each) => each === 6 || each === 7)).toEqual([
        true,
        true,
      ]);
    await shop.play(60);
    expect(shop.hostsOf('web')).toEqual(['h1', 'h1', 'h2', 'h2', 'h3', 'h3']);
    expect([shop.texts[0], shop.state.balance]).toEqual([
      expect.stringMatching(/^An instance of web moves from h\d to h3/),
      undefined,
    ]);
  });

  it('evens out the hosts if each process is spread already', async () => {
    const pair = processOf('a', { instances: 2 });
    const shop = await loaded(releaseOf('a', { processes: { web: pair, api: pair, mail: pair } }), 2);
    join(shop);
    await shop.play(150);
    expect([...shop.hosts.values()].map(({ running }) => running.size)).toEqual([2, 2, 2]);
  });

  it('gives a host that returns its share, but moves nothing after a restart', async () => {
    const shop = await loaded(web('a', { instances: 6 }));
    shop.host('h3').isDead = true;
    await shop.play(20);
    shop.host('h3').isDead = false;
    await shop.play(120);
    expect(shop.hostsOf('web')).toEqual(['h1', 'h1', 'h2', 'h2', 'h3', 'h3']);
    // The hosts are uneven, and no host has come.
    shop.host('h3').memory = 2 ** 30;
    await shop.press('scale', { process: 'web', instances: 12 });
    await shop.settle();
    shop.host('h3').memory = 2 ** 34;
    const before = shop.hostsOf('web');
    shop.behave = (_, name) => (shop.state.apps.shop!.instances[name.slice(5)]!.since > since ? {} : ready);
    const since = shop.nowMs;
    shop.host('h3').isDead = true;
    await shop.play(4);
    shop.host('h3').isDead = false;
    await shop.play(200);
    expect([shop.hostsOf('web'), shop.texts.length, shop.state.balance]).toEqual([before, 2, undefined]);
    // It has returned with its instances, so what it loses a little later is no reason either.
    shop.host('h3').isDead = true;
    await shop.play(4);
    shop.host('h3').isDead = false;
    await shop.play(20);
    expect(shop.state.balance).toBeUndefined();
  });

  it.each<[string, Release]>([
    ['rebalance: false', web('a', { instances: 6, rebalance: false })],
    ['sticky sessions', { ...web('a', { instances: 6 }), router: { sticky: true } }],
    ['stop-first', web('a', { instances: 6, update: { ...processOf('a').update, order: 'stop-first' } })],
    [
      'volumes, or a single instance with data of its own',
      releaseOf('a', {
        processes: {
          web: processOf('a', { instances: 1, imageMode: true }),
          ...Object.fromEntries(['a', 'b', 'c'].map((name) => [name, processOf('a', { instances: 1 })])),
          ...Object.fromEntries(['d', 'e'].map((name) => [name, processOf('a', { volumes: [name] })])),
        },
      }),
    ],
  ])('leaves instances with %s', async (_, release) => {
    const shop = new LoadedShop(2);
    await shop.deploy(release);
    join(shop);
    await shop.play(120);
    expect([shop.view.release, shop.host('h3').running.size, shop.state.balance]).toEqual([1, 0, undefined]);
  });

  it('gives up on a host whose instance does not get ready', async () => {
    const shop = await loaded(web('a', { instances: 6 }), 2);
    const before = [...shop.host('h1').running.keys()];
    join(shop);
    shop.behave = (_, name) => (shop.host('h3').running.has(name) ? {} : ready);
    await shop.play(300);
    expect([[...shop.host('h1').running.keys()], shop.count(), shop.state.balance]).toEqual([before, 6, undefined]);
    expect(shop.texts).toEqual([expect.stringContaining('moves'), expect.stringContaining('did not get ready')]);
  });
});

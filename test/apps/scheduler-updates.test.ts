import { describe, expect, it } from 'vitest';
import { keepLists } from '../../src/apps/host/images.ts';
import type { JsonObject } from '../../src/base/json.ts';
import { processOf, programOf, releaseOf } from '../support/model-cluster.ts';
import { ready, Shop, shopWith, web, withDb } from './scheduled.ts';

const three = (name: string) => [name, name, name];
const roomForOne = 2 ** 30;

describe('an update', () => {
  it('watches one new instance, starts the others before the old ones stop, and keeps the sites', async () => {
    const shop = await shopWith(releaseOf('a'));
    const { roles } = shop.parents[0] as JsonObject;
    const update = await shop.deploy(releaseOf('b'));
    expect(update?.steps.map(({ name }) => name)).toEqual(['start', 'watch', 'start', 'serve']);
    expect(shop.history[0]).toEqual([...three('web-r1'), 'web-r2']);
    expect(Math.min(...shop.history.map((each) => each.length))).toBe(3);
    expect(shop.running()).toEqual(three('web-r2'));
    expect(shop.hostsOf('web')).toEqual(['h1', 'h2', 'h3']);
    expect(shop.parents[0]?.roles).toEqual(roles);
    expect(shop.view).toMatchObject({ release: 2, settled: true, urls: ['http://shop.test'] });
  });

  it.each([
    ['ends', { ends: 3, last_end: 'with code 1' }, /has ended 3 times with code 1/],
    ['is never ready', { detail: 'does not listen on any port' }, /not ready after 60 s: it does not listen/],
    ['cannot start', { fatal: true, detail: 'cannot start: no such file' }, /no such file/],
    ['ends in the watch', { ...ready, ends: 2, last_end: 'by signal 11' }, /2 times by signal 11/],
    ['fails its check in the watch', { ...ready, detail: 'fails its check' }, /fails its check/],
  ] as const)('goes back if the new instance %s', async (_, facts, text) => {
    const shop = await shopWith(releaseOf('a'));
    shop.behave = (image) => (image === 'b' ? facts : ready);
    const failure = { text: expect.stringMatching(text), container: 'app@shop/web-r2-3.0' };
    expect(await shop.deploy(releaseOf('b'))).toMatchObject({ outcome: 'failed', failure });
    for (const each of shop.history) expect(each.slice(0, 3)).toEqual(three('web-r1'));
    await shop.press('restart');
    await shop.settle();
    expect(shop.running()).toEqual(three('web-r1'));
  });

  it.each([
    ['more errors', { requests: 100, errors: 5, requests_before: 100, errors_before: 1 }, 'failed'],
    ['as many errors as before', { requests: 100, errors: 5, requests_before: 100, errors_before: 4 }, 'done'],
    ['too few requests', { requests: 6, errors: 6, requests_before: 0, errors_before: 0 }, 'done'],
    ['unknown counts', null, 'failed'],
  ])('judges %s', async (_, requests, outcome) => {
    const shop = await shopWith(releaseOf('a'));
    shop.requests = requests;
    expect(await shop.deploy(releaseOf('b'))).toMatchObject({ outcome });
  });

  it.each([
    ['is renamed', ['web'], { '/': 'web' }, ['main'], { '/': 'main' }],
    ['is added', ['web'], { '/': 'web' }, ['web', 'api'], { '/': 'web', '/api': 'api' }],
    ['had no address', ['web', 'api'], { '/': 'web' }, ['web', 'api'], { '/': 'web', '/api': 'api' }],
    ['is the first with an address', ['web'], {}, ['web'], { '/': 'web' }],
  ])('serves a process with http that %s', async (_, oldNames, oldPaths, names, paths) => {
    const routed = (image: string, all: readonly string[], byPath: Readonly<Record<string, string>>) =>
      releaseOf(image, {
        processes: Object.fromEntries(all.map((name) => [name, processOf(image, { instances: 1 })])),
        routes: Object.entries(byPath).map(([path, process]) => ({ domain: 'shop.test', path, process })),
      });
    const shop = await shopWith(routed('a', oldNames, oldPaths));
    expect(await shop.deploy(routed('b', names, paths))).toMatchObject({ outcome: 'done', failure: null });
    expect(shop.running()).toEqual(names.map((name) => `${name}-r2`).sort());
  });

  it('waits for an old instance as long as its stop-within allows', async () => {
    const database = (image: string, more = {}) => web(image, { volumes: ['data'], ...more });
    const shop = await shopWith(database('a', { stopWithinMs: 600_000 }), 1);
    await shop.round(shop.upload(database('b')));
    shop.host('h1').isStuck = true;
    shop.host('h1').running.set('shop/web-r1-0', 'a');
    shop.nowMs += 590_000;
    await shop.round();
    await shop.round();
    expect(shop.view.updates[0]).toMatchObject({ outcome: 'running', failure: null });
    shop.host('h1').isStuck = false;
    expect(await shop.settle()).toMatchObject({ outcome: 'done' });
  });

  it('omits the addresses that a process sets itself, and restarts it for that', async () => {
    const shop = await shopWith(web('a', { instances: 1 }), 1);
    await shop.deploy({ ...web('a', { instances: 1, ownAddresses: ['WEB_HOST'] }), image: 'b' });
    expect(shop.running()).toEqual(['web-r2']);
    expect(JSON.stringify(shop.parents[0]?.nodes)).toMatch(
      /"environ":\{(?:"STELLWERK_\w+":"[^"]*",)*"WEB_PORT":"\d+"\}/,
    );
  });

  it('runs prepare after the database and before the program, and leaves an unchanged database alone', async () => {
    const shop = new Shop(3);
    shop.behave = (image, name) =>
      name.includes('prepare') ? { result: { ok: image !== 'c', text: 'ended' } } : ready;
    await shop.deploy(withDb('a', { prepare: programOf('a') }));
    expect([...new Set(shop.history.flat())]).toEqual(['db-r1', 'prepare-r1', 'web-r1']);
    await shop.deploy(withDb('b', { prepare: programOf('b') }));
    expect(shop.running()).toEqual(['db-r1', 'web-r2', 'web-r2']);
    expect(await shop.deploy(withDb('c', { prepare: programOf('c') }))).toMatchObject({ outcome: 'failed' });
    expect(shop.history.flat()).not.toContain('web-r3');
    expect(await shop.press('rollback')).toMatchObject({ release: 1, note: expect.stringContaining('not undone') });
  });

  it('never runs two instances on one volume, also on the way back', async () => {
    const shop = await shopWith(withDb('a'));
    const home = shop.hostsOf('db');
    shop.behave = (image) => (image === 'pg2' ? { ends: 3, last_end: 'with code 1' } : ready);
    expect(await shop.deploy(withDb('b', {}, 'pg2'))).toMatchObject({ outcome: 'failed' });
    const sequence = shop.history.map((each) => each.filter((name) => name.startsWith('db')).join());
    expect(sequence.filter((name, index) => name !== sequence[index - 1])).toEqual(['db-r1', '', 'db-r2', '', 'db-r1']);
    expect(shop.hostsOf('db')).toEqual(home);
  });

  it('does not stop a changed database for a release that does not start', async () => {
    const shop = await shopWith(withDb('a'));
    shop.behave = (image) => (image === 'b' ? {} : ready);
    expect(await shop.deploy(withDb('b', {}, 'pg2'))).toMatchObject({ outcome: 'failed' });
    for (const each of shop.history) expect(each).toContain('db-r1');
  });

  it('waits for the end of an instance with a volume whose host was lost meanwhile', async () => {
    const shop = await shopWith(withDb('a'));
    shop.leader = 'h2';
    await shop.press('restart', { process: 'db' });
    shop.host('h1').isDead = true;
    await shop.settle();
    shop.host('h1').isDead = false;
    shop.history = [];
    await shop.settle();
    expect(shop.history.some((each) => !each.includes('db-r1'))).toBe(true);
    expect(shop.hostsOf('db')).toEqual(['h1']);
  });

  it('refuses a job that would make later rounds fail', async () => {
    const shop = new Shop(1);
    const report = { ...programOf('a'), at: '@daily', volumes: 5 as never };
    expect(await shop.round(shop.upload(releaseOf('a', { jobs: { report } })))).toEqual([
      { code: 'invalid', error: 'The release is invalid at "jobs.report.volumes".' },
    ]);
  });

  it('runs prepare with the new database if the image of the old one is lost', async () => {
    const shop = await shopWith(withDb('a'));
    shop.images.clear();
    shop.behave = (image, name) => {
      if (name.includes('prepare')) return { result: { ok: shop.running().includes('db-r2'), text: 'no database' } };
      return ['a', 'pg'].includes(image) ? {} : ready;
    };
    await shop.settle();
    expect(await shop.deploy(withDb('b', { prepare: programOf('b') }, 'pg2'))).toMatchObject({ outcome: 'done' });
  });

  it('replaces one instance at a time on full hosts', async () => {
    const shop = await shopWith(releaseOf('a'), 3, roomForOne);
    expect(await shop.deploy(releaseOf('b'))).toMatchObject({ outcome: 'done' });
    expect(new Set(shop.history.map((each) => each.length))).toEqual(new Set([2, 3]));
    expect(shop.running()).toEqual(three('web-r2'));
  });

  it('pauses a single instance only with stop-first', async () => {
    const shop = await shopWith(web('a', {}), 1, roomForOne);
    expect(await shop.round(shop.upload(web('b', {})))).toEqual([
      { code: 'no-place', error: expect.stringContaining('stop-first') },
    ]);
    await shop.deploy(web('c', { update: { ...processOf('c').update, order: 'stop-first' } }));
    expect(shop.running()).toEqual(['web-r2']);
  });

  it('is superseded by a later one, and ignores a repeated action', async () => {
    const shop = await shopWith(releaseOf('a'));
    const later = shop.upload(releaseOf('c', { by: 'bert' }));
    await shop.round(shop.upload(releaseOf('b')));
    expect(await shop.round(later, later)).toMatchObject([{ release: 3 }, { release: 3 }]);
    await shop.settle();
    expect(shop.view.updates[1]).toMatchObject({ outcome: 'superseded', successor: { release: 3, by: 'bert' } });
    expect(shop.running()).toEqual(three('web-r3'));
  });

  it.each([0, 1, 5, 11, 12, 13])('completes if the leader and its files are lost after %i rounds', async (rounds) => {
    const shop = await shopWith(releaseOf('a'));
    await shop.round(shop.upload(releaseOf('b')));
    for (let left = rounds; left > 0; left--) await shop.round();
    shop.host('h1').isDead = true;
    Object.assign(shop, { leader: 'h2', releases: {} });
    expect(await shop.settle()).toMatchObject({ outcome: 'done' });
    expect(shop.running()).toEqual(three('web-r2'));
  });

  it('keeps five releases, and rolls back step by step without a watch', async () => {
    const shop = new Shop(1);
    for (const image of 'abcdefg') await shop.deploy(web(image, {}));
    expect(keepLists(shop.state)['keep-apps']).toBe('shop/g\nshop/f\nshop/e\nshop/d\nshop/c\n');
    for (const release of [6, 5]) {
      expect(await shop.press('rollback')).toMatchObject({ release });
      expect((await shop.settle())?.steps.map(({ name }) => name)).toEqual(['start', 'serve']);
    }
    expect(await shop.press('rollback', { to: 2 })).toEqual({
      code: 'not-found',
      error: 'shop has no release r2. It has: r7, r6, r5, r4, r3.',
    });
  });

  it('keeps the number of scale until the manifest changes', async () => {
    const shop = await shopWith(web('a', { instances: 4 }));
    await shop.press('scale', { process: 'web', instances: 6, by: 'anna' });
    await shop.deploy(web('b', { instances: 4 }));
    expect(shop.view.processes).toMatchObject([{ ready: 6, scaled: { by: 'anna', manifest: 4 } }]);
    await shop.deploy(web('c', { instances: 2 }));
    expect(shop.view.processes).toMatchObject([{ ready: 2, scaled: null }]);
  });

  it.each([
    ['done', 'blog'],
    ['failed', 'shop'],
  ])('ends as %s if the router lacks only the static files of %s', async (outcome, app) => {
    const shop = new Shop(1);
    const partlyRouted = { serial: 99, except: { [app]: true } };
    shop.host('h1').more = { applied: { doors: 99, roles: 99, routes: 0 }, partlyRouted };
    expect(await shop.deploy(releaseOf('a'))).toMatchObject({ outcome });
  });

  it('fails if no router serves the first release', async () => {
    const shop = new Shop(1);
    shop.host('h1').more = { applied: { doors: 99, roles: 99, routes: 0 } };
    expect(await shop.deploy(releaseOf('a'))).toMatchObject({ outcome: 'failed' });
    expect(shop.running()).toEqual([]);
  });
});

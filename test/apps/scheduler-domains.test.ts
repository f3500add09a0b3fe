import { describe, expect, it } from 'vitest';
import type { Release } from '../../src/apps/model/release.ts';
import type { RouterRole } from '../../src/apps/model/sites.ts';
import { routingOf } from '../../src/apps/router/routing.ts';
import type { JsonObject } from '../../src/base/json.ts';
import { processOf, releaseOf } from '../support/model-cluster.ts';
import { ready, Shop } from './scheduled.ts';

type Roles = readonly string[] | 'all' | undefined;

class Sites extends Shop {
  roles: Roles = 'all';
  #count = 0;

  constructor() {
    super(1);
  }

  override input(buttons: readonly object[]): JsonObject {
    const actions = buttons.map((button, index) => [
      index + 1,
      { button, ...(this.roles && { sender_roles: this.roles }) },
    ]);
    return { ...super.input(buttons), actions: Object.fromEntries(actions) };
  }

  /** The app of each address. */
  get served(): Record<string, string> {
    const { sites } = (this.parents[0] as unknown as { roles: { router: RouterRole } }).roles.router;
    const entries = Object.entries(sites).flatMap(([domain, { locations }]) =>
      Object.entries(locations).map(([path, { app }]) => [domain + path, app]),
    );
    return Object.fromEntries(entries);
  }

  release(app: string, addresses: readonly string[], more: Partial<Release> = {}): Release {
    const image = `i${this.#count++}`;
    const routes = addresses.map((address) => {
      const [, domain = '', path] = /^([^/]*)(.*)/.exec(address) ?? [];
      return { domain, path: path || '/', process: 'web' };
    });
    const update = { ...processOf(image).update, watchMs: 0 };
    return releaseOf(image, { app, routes, processes: { web: processOf(image, { update }) }, ...more });
  }

  /** Returns the refusal, or runs the update to its end. */
  async send(button: object): Promise<string | undefined> {
    const [answer] = await this.round(button);
    while (Object.values(this.state.apps).some(({ updates }) => updates[0]?.outcome === 'running')) await this.round();
    return (answer as { error?: string }).error;
  }

  claim(app: string, addresses: readonly string[], more: Partial<Release> = {}, ...takeFrom: readonly string[]) {
    return this.send({ ...this.upload(this.release(app, addresses, more)), ...(takeFrom.length > 0 && { takeFrom }) });
  }

  async plan(release: Release) {
    return (await this.round({ role: release.app, action: 'plan', release }))[0] as {
      refusal?: string;
      warnings: string[];
    };
  }
}

describe('a domain', () => {
  const assets = { static: { '/assets': '/work' } };

  it('moves with its paths, stays there, and returns', async () => {
    const sites = new Sites();
    await sites.claim('shop', ['a.test'], assets);
    expect(await sites.claim('next', ['a.test'])).toContain('stellwerk deploy --take-from shop');
    for (sites.roles of [['next'], undefined])
      expect(await sites.claim('next', ['a.test'], {}, 'shop')).toContain('the right to act on both');
    sites.roles = ['shop', 'next'];
    await sites.claim('next', ['a.test'], {}, 'shop');
    expect([sites.served, sites.view.urls]).toEqual([{ 'a.test/': 'next' }, []]);

    sites.roles = ['shop'];
    expect((await sites.plan(sites.release('shop', ['a.test']))).warnings).toEqual([
      expect.stringContaining('--take-from next'),
    ]);
    expect(await sites.claim('shop', ['a.test'], assets)).toBeUndefined();
    expect(await sites.send({ role: 'shop', action: 'rollback' })).toBeUndefined();
    sites.roles = ['next'];
    expect(await sites.claim('next', ['a.test'])).toBeUndefined();
    expect(sites.served).toEqual({ 'a.test/': 'next' });

    sites.roles = 'all';
    await sites.send({ role: 'shop', action: 'deploy', release: 1, takeFrom: ['next'] });
    expect(sites.served).toEqual({ 'a.test/': 'shop', 'a.test/assets': 'shop' });
    await sites.claim('next', ['a.test'], {}, 'shop');
    expect(sites.served).toEqual({ 'a.test/': 'next' });
    await sites.send({ role: 'next', action: 'remove' });
    expect(sites.served).toEqual({ 'a.test/': 'shop', 'a.test/assets': 'shop' });
  });

  it('stays if the release fails, and returns with a rollback of the new app', async () => {
    const sites = new Sites();
    await sites.claim('shop', ['a.test']);
    await sites.claim('next', ['b.test']);
    const before = sites.served;
    sites.behave = (image) => (image === 'i2' ? { fatal: true, detail: 'cannot start' } : ready);
    await sites.claim('next', ['a.test'], {}, 'shop');
    expect(sites.served).toEqual(before);
    await sites.claim('next', ['a.test'], {}, 'shop');
    expect(sites.served).toEqual({ 'a.test/': 'next' });
    await sites.send({ role: 'next', action: 'rollback' });
    expect(sites.served).toEqual(before);
    await sites.round({ ...sites.upload(sites.release('next', ['a.test'])), takeFrom: ['shop'] });
    expect(await sites.claim('next', ['a.test']), 'a later release needs the option too').toContain(
      'belongs to the app shop',
    );
  });

  it.each([
    ['a.test', 'early', 'a.test', ['shop']],
    ['a.test', 'then', 'a.test', ['shop']],
    ['a.test', 'blog', 'a.test/blog', []],
    ['*.a.test', 'blog', 'blog.a.test', []],
  ])('%s stays until the first release of %s is ready for %s', async (domain, app, address, takeFrom) => {
    const sites = new Sites();
    await sites.claim('shop', [domain]);
    const before = sites.served;
    sites.behave = (image) => (image === 'i1' ? {} : ready);
    await sites.round({ ...sites.upload(sites.release(app, [address, 'own.test'])), takeFrom });
    for (let count = 0; count < 5; count++) await sites.round();
    expect(sites.served).toEqual({ ...before, 'own.test/': app });
    sites.behave = () => ready;
    while (sites.state.apps[app]?.updates[0]?.outcome === 'running') await sites.round();
    expect(sites.served[address.includes('/') ? address : `${address}/`]).toBe(app);
  });

  it('stays with the app for all names until the first release of another is ready', async () => {
    const sites = new Sites();
    await sites.deploy(releaseOf('all', { routes: [{ path: '/', process: 'web' }] }));
    const before = sites.served;
    await sites.round(sites.upload(sites.release('next', ['a.test'])));
    expect([Object.values(before), sites.served]).toEqual([['shop'], before]);
    while (sites.state.apps.next?.updates[0]?.outcome === 'running') await sites.round();
    expect(sites.served).toEqual({ ...before, 'a.test/': 'next' });
  });

  it('leaves the old app deployable, although no router counts its requests any more', async () => {
    const sites = new Sites();
    await sites.claim('shop', ['a.test']);
    await sites.claim('next', ['a.test'], {}, 'shop');
    sites.requests = null;
    const watched = sites.release('shop', ['a.test'], { processes: { web: processOf('watched') } });
    expect(await sites.deploy(watched)).toMatchObject({ outcome: 'done' });
  });

  it('keeps the instances of a removed app while a slow router still sends it requests', async () => {
    const sites = new Sites();
    await sites.claim('next', ['a.test']);
    const { serial } = sites.state;
    sites.host('h1').more = { applied: { doors: serial + 9, roles: serial + 9, routes: serial } };
    await sites.round({ role: 'next', action: 'remove' });
    sites.nowMs += 20_000;
    await sites.round();
    expect(sites.running()).toEqual(['next/web-r1']);
  });

  it('lets another app in only with the consent of its owner', async () => {
    const sites = new Sites();
    await sites.round({ role: 'hosts', action: 'domain', name: 'apps.test' });
    await sites.claim('shop', ['a.test', '*.w.test', 'x.part.test/shop']);
    await sites.claim('blog', ['a.test/blog']);
    sites.roles = ['blog'];
    const refusalOf = async (address: string, more = {}) =>
      (await sites.plan(sites.release('blog', [address], more))).refusal;
    for (const address of [
      'a.test/x',
      'a.test/blogs',
      'x.w.test',
      '*.x.w.test/a',
      'shop.apps.test',
      'x.part.test',
      '*.part.test',
    ])
      expect(await refusalOf(address), address).toContain('stellwerk domains delegate shop ');
    expect(await refusalOf('a.test/blog', assets)).toContain('a.test/assets is part of a.test');
    expect(await refusalOf('b.test', { redirects: ['x.w.test'] })).toContain('x.w.test is part of *.w.test');
    for (const address of ['a.test/blog', 'a.test/blog/feed', 'sub.a.test', 'w.test', 'blog.apps.test'])
      expect(await refusalOf(address), address).toBeUndefined();

    const delegate = { role: 'shop', action: 'delegate', address: 'a.test/news', to: 'blog' };
    expect(await sites.send({ ...delegate, role: 'blog' })).toBe('a.test/news does not belong to the app blog.');
    expect(await sites.send(delegate)).toBeUndefined();
    expect(await refusalOf('a.test/x')).toContain('belongs to the app shop');
    expect(await sites.claim('blog', ['a.test/news'])).toBeUndefined();
    await sites.send({ ...delegate, remove: true });
    expect(await sites.claim('blog', ['a.test/news'])).toBeUndefined();
    sites.roles = ['blog', 'shop'];
    expect(await refusalOf('x.w.test')).toBeUndefined();
  });
});

describe('the domain of the web UI', () => {
  const publish = (domain?: unknown, allow?: unknown) => ({ role: 'hosts', action: 'publish-ui', domain, allow });
  const routed = ({ parents }: Sites) =>
    routingOf((parents[0] as unknown as { roles: { router: RouterRole } }).roles.router.sites).servers;

  it('is refused for the domain of an app, and for malformed values', async () => {
    const sites = new Sites();
    await sites.claim('shop', ['a.test/api']);
    expect(await sites.send(publish('a.test'))).toContain('belongs to the app shop');
    for (const domain of ['*.test', 'a;b', '_', 7, false, {}])
      expect(await sites.send(publish(domain))).toContain('not a domain');
    for (const allow of ['::1', ['a; }'], [false], { a: '::1' }])
      expect(await sites.send(publish('ui.test', allow))).toContain('networks');
    expect(sites.state.ui).toBeUndefined();
  });

  it('goes to no app by a route, a redirect, a rollback or a wildcard', async () => {
    const sites = new Sites();
    await sites.claim('shop', ['ui.w.test']);
    await sites.claim('shop', ['*.w.test', '*.w.test/v1']);
    expect(await sites.round(publish('ui.w.test'))).toMatchObject([
      { note: expect.stringContaining('The app shop has answered') },
    ]);
    const refusal = 'is the address of the web UI';
    expect(await sites.claim('blog', ['ui.w.test/blog'])).toContain(refusal);
    expect(await sites.claim('blog', ['b.test'], { redirects: ['ui.w.test'] })).toContain(refusal);
    expect(await sites.send({ role: 'shop', action: 'rollback' })).toContain(refusal);
    expect(routed(sites).find(({ ui }) => ui)).toMatchObject({ domain: 'ui.w.test', locations: [] });
    await sites.send(publish());
    expect(await sites.claim('blog', ['ui.w.test/blog'])).toBeUndefined();
  });

  it('is needed by an app with a login, as is a domain', async () => {
    const sites = new Sites();
    const router = { login: 'team' } as const;
    expect(await sites.claim('shop', ['a.test'], { router })).toContain('stellwerk ui publish DOMAIN');
    await sites.send(publish('ui.test'));
    expect(await sites.claim('shop', [], { router, routes: [{ path: '/', process: 'web' }] })).toContain(
      'needs a domain',
    );
    expect(await sites.claim('shop', ['a.test'], { router })).toBeUndefined();
    expect(routed(sites)[0]?.locations).toMatchObject([{ options: router }]);
    expect(await sites.round(publish())).toMatchObject([
      { note: expect.stringContaining('Nobody can log in to shop') },
    ]);
  });

  it('does not become the default domain of an app', async () => {
    const sites = new Sites();
    await sites.claim('ops', [], { routes: [{ path: '/', process: 'web' }] });
    await sites.send(publish('ops.new.test'));
    expect(await sites.send({ role: 'hosts', action: 'domain', name: 'new.test' })).toContain('The app ops would get');
  });

  it('keeps its list of addresses until another one is given, and its sessions until it moves', async () => {
    const sites = new Sites();
    await sites.send(publish('ui.test', ['10.0.0.0/8']));
    const first = sites.state.ui?.since;
    await sites.send(publish('other.test'));
    const { since, allow } = sites.state.ui!;
    expect([since === first, allow]).toEqual([false, ['10.0.0.0/8']]);
    await sites.send(publish('other.test', []));
    expect([sites.state.ui?.since, routed(sites)[0]?.ui]).toEqual([since, { allow: null }]);
  });

  it('stays off after a partition, also if the clock of the former leader was ahead', async () => {
    const sites = new Sites();
    await sites.send(publish('ui.test'));
    Object.assign(sites.state.ui!.mark, { since: sites.state.ui!.mark.since + 600_000 });
    const outdated = sites.parents;
    await sites.send(publish());
    sites.parents = [...outdated, ...sites.parents];
    await sites.round();
    expect(routed(sites)).toEqual([]);
  });
});

// Whom the routers admit to a stage that has data from elsewhere.
import { describe, expect, it } from 'vitest';
import type { Release } from '../../src/apps/model/release.ts';
import type { RouterOptions } from '../../src/apps/model/router-options.ts';
import type { RouterRole } from '../../src/apps/model/sites.ts';
import { stateKey } from '../../src/apps/model/state.ts';
import { blocksOf } from '../../src/apps/router/blocks.ts';
import { locationsOf, routingOf } from '../../src/apps/router/routing.ts';
import { type JsonObject, objectOf } from '../../src/base/json.ts';
import { inFirstFormat, processOf, releaseOf } from '../support/model-cluster.ts';
import { Shop } from './scheduled.ts';

const stage = 'shop_pr-1';
const hash = `{SHA}${'a'.repeat(27)}=`;
const [anna, ben] = ['$apr1$u6lTeWZd$W5KYK7r/sLkmJMs1vxam..', '$apr1$5cxyyYkW$u2dbsR8vOrjXE0hFzTYLr/'];
const closed = { basicAuth: {} };

class Copies extends Shop {
  roles: readonly string[] = ['shop'];
  #count = 0;

  override input(buttons: readonly object[]): JsonObject {
    const actions = buttons.map((button, index) => [index + 1, { button, sender_roles: this.roles }]);
    return { ...super.input(buttons), actions: Object.fromEntries(actions) };
  }

  /** Production has `router`, and the stage a copy of its data. */
  static async create(router?: RouterOptions, hasUi = false): Promise<Copies> {
    const cluster = new Copies(1);
    await cluster.act('hosts', { action: 'domain', name: 'apps.test' });
    if (hasUi) await cluster.act('hosts', { action: 'publish-ui', domain: 'ui.test' });
    await cluster.send('shop', router && { router });
    await cluster.act(stage, { action: 'copy-data', from: 'shop' });
    await cluster.send(stage);
    return cluster;
  }

  /** Returns the refusal, when the apps are at rest. */
  async act(role: string, button: object): Promise<string | undefined> {
    const [answer] = await this.round({ role, ...button });
    const isBusy = () =>
      Object.values(this.state.apps).some((app) => app.updates[0]?.outcome === 'running' || app.removing);
    for (let rounds = 0; rounds < 2 || (rounds < 20 && isBusy()); rounds++) await this.round();
    return (answer as { error?: string }).error;
  }

  async send(app: string, more: Partial<Release> = {}): Promise<void> {
    const image = `i${this.#count++}`;
    const web = processOf(image, { update: { ...processOf(image).update, watchMs: 0 } });
    const release = releaseOf(image, {
      app,
      routes: [{ path: '/', process: 'web' }],
      processes: { web },
      tls: 'auto',
      ...more,
    });
    expect(await this.act(app, this.upload(release))).toBeUndefined();
  }

  get sites(): RouterRole['sites'] {
    const { sites } = (this.parents[0] as unknown as { roles: { router: RouterRole } }).roles.router;
    expect(routingOf(sites).problems).toEqual([]);
    return sites;
  }

  options(label = 'shop--pr-1'): RouterOptions | undefined {
    return this.sites[`${label}.apps.test`]?.locations['/']?.router;
  }
}

describe('a stage without a record of its data', () => {
  const dayMs = 86_400_000;

  it.each([
    ['is closed at the conversion if its volume is old', 7, 1, true, closed],
    ['is closed at the conversion if its volume has moved', 1, 2, true, closed],
    ['stays open if its host can still tell', 1, 1, true, undefined],
    ['stays open if this version has created it', 7, 2, false, undefined],
  ])('%s', async (_, days, generation, isFormer, options) => {
    const cluster = await Copies.create();
    const stored = inFirstFormat(cluster.parents[0]!, ['copied']);
    const state = objectOf(objectOf(stored.state)[stateKey]);
    const rows = { id: 'a', generation, since: cluster.nowMs - days * dayMs, host: 'h1' };
    Object.assign(objectOf(objectOf(state.apps)[stage]), { volumes: { rows: 'h1' }, identities: { rows } });
    if (!isFormer) Object.assign(state, { format: 2 });
    cluster.parents = [stored];
    await cluster.round();
    expect([cluster.options(), cluster.options('shop')]).toEqual([options, undefined]);
  });
});

describe('a stage with the data of a public app', () => {
  it('admits nobody until it has a password, which no later request replaces', async () => {
    const cluster = await Copies.create();
    expect([cluster.options(), cluster.options('shop')]).toEqual([closed, undefined]);
    await cluster.act(stage, { action: 'stage-password', hash });
    await cluster.send(stage);
    expect(await cluster.act(stage, { action: 'stage-password', hash: hash.replace('a', 'b') })).toContain('needs no');
    expect(cluster.options()).toEqual({ basicAuth: { preview: hash } });
  });

  it('gets the login if the web UI is published', async () => {
    expect((await Copies.create(undefined, true)).options()).toEqual({ login: 'team' });
  });

  it('may have its own restriction instead, but does not open when a branch drops that', async () => {
    const cluster = await Copies.create();
    await cluster.send(stage, { router: { basicAuth: { ben } } });
    expect(cluster.options()).toEqual({ basicAuth: { ben } });
    await cluster.send(stage);
    expect(cluster.options()).toEqual(closed);
  });

  it('asks before login: off opens it', async () => {
    const doubtsOf = async (cluster: Copies, more: Partial<Release>) => {
      const [plan] = await cluster.round({
        role: stage,
        action: 'plan',
        release: releaseOf('next', { app: stage, routes: [{ path: '/', process: 'web' }], ...more }),
      });
      return (plan as { doubts?: string[] }).doubts;
    };
    const cluster = await Copies.create();
    expect(await doubtsOf(cluster, {})).toBeUndefined();
    expect(await doubtsOf(cluster, { isPublic: true })).toEqual([expect.stringContaining('shows it to everybody')]);
    await cluster.send(stage, { isPublic: true });
    expect(await doubtsOf(cluster, { isPublic: true })).toBeUndefined();
    expect(await doubtsOf(await Copies.create({ basicAuth: { anna } }), { isPublic: true })).toBeUndefined();
  });

  it('opens with login: off, and not by a rollback to that', async () => {
    const cluster = await Copies.create();
    await cluster.send(stage, { isPublic: true });
    expect(cluster.options()).toBeUndefined();
    await cluster.send(stage);
    expect(await cluster.act(stage, { action: 'rollback' })).toBeUndefined();
    expect(cluster.options()).toEqual(closed);
  });

  it('is public again after its volumes were removed, until data returns', async () => {
    const cluster = await Copies.create();
    await cluster.act(stage, { action: 'remove', volumes: true });
    await cluster.send(stage);
    expect(cluster.options()).toBeUndefined();
    const restore = { action: 'promote', host: 'h1', snapshots: { data: 'first' } };
    expect(await cluster.act(stage, restore)).toContain('has not restricted shop_pr-1 yet');
    expect(cluster.options()).toEqual(closed);
  });
});

describe('a stage with the data of a restricted app', () => {
  it.each<[RouterOptions, Partial<Release>, RouterOptions]>([
    [{ basicAuth: { anna } }, { isPublic: true }, { basicAuth: { anna } }],
    [{ basicAuth: { anna } }, { router: { basicAuth: { anna: ben, ben } } }, { basicAuth: { anna } }],
    [{ allow: ['192.0.2.0/24'] }, { router: { basicAuth: { ben } } }, { allow: ['192.0.2.0/24'], basicAuth: { ben } }],
    [
      { allow: ['192.0.2.0/24', '2001:db8::/32', '198.51.100.7'] },
      { router: { allow: ['192.0.0.0/8', '2001:db8:1::5', '2001:db9::1', '198.51.100.70'] } },
      { allow: ['192.0.2.0/24', '2001:db8:1::5'] },
    ],
    [{ allow: ['192.0.2.1'] }, { router: { allow: ['::/0'] } }, { allow: ['0.0.0.0'] }],
    [
      { login: 'team', loginExempt: ['/hooks'] },
      { router: { login: 'team', loginExempt: ['/hooks/mail', '/hooks2', '/admin'] } },
      { login: 'team', loginExempt: ['/hooks/mail'] },
    ],
  ])('admits no more than %j with %j', async (source, own, expected) => {
    const cluster = await Copies.create(source, true);
    await cluster.send(stage, own);
    expect(cluster.options()).toEqual(expected);
  });

  it('follows its source, also through another stage, and keeps the restrictions of a removed one', async () => {
    const cluster = await Copies.create({ basicAuth: { anna } });
    await cluster.act('shop_a', { action: 'copy-data', from: stage });
    await cluster.send('shop_a');
    await cluster.send('shop', { router: { basicAuth: { ben } } });
    await cluster.act('shop', { action: 'remove', volumes: true });
    expect([cluster.options(), cluster.options('shop--a')]).toEqual([{ basicAuth: { ben } }, { basicAuth: { ben } }]);
  });

  it('shows these only to someone who may act on it', async () => {
    const cluster = await Copies.create({ basicAuth: { anna } });
    cluster.roles = ['shop_'];
    expect(await cluster.act('shop_a', { action: 'copy-data', from: 'shop' })).toContain('on which you may act');
  });
});

it('a stage tells search engines to stay away, whatever headers it inherits', async () => {
  const router = { headers: { '/': { 'x-robots-tag': 'all' } } };
  const cluster = await Copies.create(router);
  await cluster.send(stage, { router });
  const blocks = blocksOf(locationsOf(routingOf(cluster.sites)), true);
  expect(Object.fromEntries(blocks.map(({ app, headers }) => [app, headers.map(({ value }) => value)]))).toEqual({
    shop: ['"all"'],
    [stage]: ['"noindex"'],
  });
});

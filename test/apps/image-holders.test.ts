import { describe, expect, it } from 'vitest';
import { revokedImageFindings } from '../../src/agent/problems/images.ts';
import { HostImages, surplusMs } from '../../src/apps/host/host-images.ts';
import { candidatesOf, imageNeeds, imagePlan } from '../../src/apps/host/image-needs.ts';
import type { Release } from '../../src/apps/model/release.ts';
import { type Candidate, holdersOf } from '../../src/sync/holders.ts';
import { releaseOf } from '../support/model-cluster.ts';
import { ModelImages } from '../support/model-images.ts';
import { Shop, web } from './scheduled.ts';

const hostsOf = (count: number): Candidate[] =>
  Array.from({ length: count }, (_, index) => ({ name: `h${index + 1}` }));
const apps = Array.from({ length: 600 }, (_, index) => `app${index}`);

describe('the holders of an app', () => {
  it('are the same in all versions and for any order of the hosts', () => {
    expect(holdersOf('shop', hostsOf(8)).able).toEqual(['h2', 'h8', 'h5']);
    expect(holdersOf('shop', hostsOf(8).reverse())).toEqual(holdersOf('shop', hostsOf(8)));
  });

  it('are spread evenly, and a new host takes only its own part', () => {
    const [before = [], after = []] = [hostsOf(9), hostsOf(10)].map((hosts) =>
      apps.map((app) => holdersOf(app, hosts).able),
    );
    for (const { name } of hostsOf(10)) {
      const count = after.filter((holders) => holders.includes(name)).length;
      expect(Math.abs(count - 180), name).toBeLessThan(40);
    }
    const added = after.flatMap((holders, index) => holders.filter((name) => !before[index]?.includes(name)));
    expect(new Set(added)).toEqual(new Set(['h10']));
  });

  it.each([2, 3, 4])('are in as many of %i zones as possible', (zones) => {
    const hosts = hostsOf(12).map((host, index) => ({ ...host, zone: `z${Math.min(index, zones - 1)}` }));
    for (const app of apps) {
      const { able } = holdersOf(app, hosts);
      const used = new Set(hosts.filter(({ name }) => able.includes(name)).map(({ zone }) => zone));
      expect([able.length, used.size]).toEqual([3, Math.min(3, zones)]);
    }
  });
});

/** The real scheduler, and hosts that fetch and delete as their keep lists say. */
class LargeShop extends Shop {
  readonly store = new ModelImages(this);

  override async round(...buttons: readonly object[]) {
    this.store.distribute();
    const answers = await super.round(...buttons);
    this.store.step();
    return answers;
  }

  /** Until all copies that will go have gone. */
  async rest() {
    for (const ms of [0, 600_000, surplusMs]) {
      this.nowMs += ms;
      await this.settle();
      while (this.store.step());
    }
  }

  copies(image: string) {
    return [...this.store.copiesOf(`/apps/shop/${image}`)].sort();
  }

  get holders() {
    return [...holdersOf('shop', candidatesOf(this.state)).able].sort();
  }
}

async function largeShop(hosts: number, ...releases: readonly Release[]) {
  const shop = new LargeShop(hosts);
  await shop.round();
  for (const release of releases) expect(await shop.deploy(release)).toMatchObject({ outcome: 'done' });
  await shop.rest();
  return shop;
}

const single = (image: string) => web(image, { instances: 1 });

describe('the images of an app', () => {
  it('go only to its holders, which run it', async () => {
    const shop = await largeShop(8, releaseOf('a'), releaseOf('b'));
    expect([shop.copies('a'), shop.copies('b'), shop.hostsOf('web')]).toEqual(Array(3).fill(shop.holders));
    expect([...shop.store.hosts.values()].reduce((sum, { fetched }) => sum + fetched, 0)).toBe(6);
  });

  it('are on all of three hosts', async () => {
    expect((await largeShop(3, single('a'))).state.images).toBeUndefined();
  });

  it('are fetched at once by all hosts that further instances need, and deleted after these have gone', async () => {
    const shop = await largeShop(8, releaseOf('a'));
    await shop.press('scale', { process: 'web', instances: 6 });
    expect(shop.copies('a')).toHaveLength(6);
    await shop.rest();
    expect([new Set(shop.hostsOf('web')).size, shop.state.images?.awaited]).toEqual([6, {}]);
    await shop.press('scale', { process: 'web', instances: 0 });
    await shop.rest();
    expect(shop.copies('a')).toEqual(shop.holders);
  });

  it('do not delay an instance for long if the best host does not get them', async () => {
    const shop = await largeShop(4, releaseOf('a'));
    for (const name of shop.hosts.keys()) shop.store.stalled.add(name);
    await shop.press('scale', { process: 'web', instances: 4 });
    expect(shop.hostsOf('web')).toHaveLength(3);
    shop.nowMs = shop.state.wake ?? 0;
    await shop.round();
    expect(shop.hostsOf('web')).toHaveLength(4);
  });

  it('let the only instance start at once after the loss of its host, and get a new holder for a rollback', async () => {
    const shop = await largeShop(8, single('a'), single('b'));
    const [lost = ''] = shop.hostsOf('web');
    shop.leader = [...shop.hosts.keys()].find((name) => name !== lost) ?? '';
    shop.host(lost).isDead = true;
    await shop.round();
    expect(shop.hostsOf('web')).toHaveLength(1);
    // The serving release comes first.
    expect([shop.copies('a').length, shop.copies('b').length]).toEqual([2, 3]);
    await shop.rest();
    expect([shop.copies('a'), shop.holders.includes(lost)]).toEqual([shop.holders, false]);
    await shop.press('rollback');
    expect(await shop.settle()).toMatchObject({ outcome: 'done', release: 1 });
  });

  it.each(['drained', 'forgotten', 'full'])('get another holder if one is %s', async (what) => {
    const shop = await largeShop(8, single('a'));
    const name = shop.holders.find((each) => each !== shop.leader) ?? '';
    if (what === 'drained') shop.host(name).drained = '';
    if (what === 'forgotten') shop.hosts.delete(name);
    if (what === 'full') shop.host(name).more = { refused_images: { 'shop/b': 'image waits: disk' } };
    await shop.rest();
    expect(shop.copies('a').filter((each) => each !== name)).toHaveLength(3);
  });

  it('are on all routers if they have static files', async () => {
    const site = (image: string) => releaseOf(image, { processes: {}, static: { '/': '/' }, routes: [{ path: '/' }] });
    const shop = new LargeShop(6);
    shop.host('h6').more = { router: undefined };
    await shop.round();
    for (const image of ['a', 'b']) expect(await shop.deploy(site(image))).toMatchObject({ outcome: 'done' });
    expect(shop.copies('b')).toEqual([...new Set(['h1', 'h2', 'h3', 'h4', 'h5', ...shop.holders])]);
  });

  it('reach the only host that can take a container of `run`', async () => {
    const shell = { ...releaseOf('a').processes.web!, labels: { disk: 'ssd' } };
    const { image, config, memory, cpu, reaches, labels } = shell;
    const shop = await largeShop(8, releaseOf('a', { shell: { image, config, memory, cpu, reaches, labels } }));
    const other = [...shop.hosts.keys()].find((name) => !shop.holders.includes(name));
    shop.host(other).labels = labels;
    expect(await shop.press('run')).toMatchObject({ retry: true });
    await shop.round();
    expect(await shop.press('run')).toMatchObject({ host: other });
  });
});

describe('a host that does not need an image', () => {
  const path = '/apps/shop/a';
  async function scene() {
    const shop = await largeShop(6, single('a'));
    const host = [...shop.hosts.keys()].find((name) => !shop.holders.includes(name)) ?? '';
    const placedOn = (names: readonly string[]) => Object.fromEntries(names.map((name) => [name, [path]]));
    return { state: shop.state, holders: shop.holders, others: [...shop.hosts.keys()], host, placedOn };
  }

  it('counts only the copies of holders, because other hosts may delete theirs at the same time', async () => {
    const { state, holders, others, host, placedOn } = await scene();
    const plan = (names: readonly string[]) => imagePlan(imageNeeds(state, host), host, placedOn(names));
    expect(plan([host, ...holders])).toEqual({ needed: [], scarce: [], surplus: [path] });
    expect(plan(others.filter((name) => name !== holders[0]))).toEqual({ needed: [], scarce: [path], surplus: [] });
  });

  it('deletes it after a minute with all holders, but not while sync starts or a backup reads it', async () => {
    const { state, holders, host, placedOn } = await scene();
    let placed = placedOn(holders);
    const images = new HostImages({ hostname: host, placed: () => placed, select() {}, onChange() {} });
    const listAt = (minutes: number, names: readonly string[]) => {
      placed = placedOn(names);
      return images.lists(state, minutes * surplusMs)['keep-apps'];
    };
    const all = [host, ...holders];
    expect(listAt(0, holders)).toBeUndefined();
    expect([listAt(1, all), listAt(1.5, all.slice(0, -1)), listAt(2, all), listAt(2.9, all)]).toEqual(
      Array(4).fill('shop/a\n'),
    );
    const giveBack = images.borrow(path);
    expect(listAt(3, all)).toBe('shop/a\n');
    giveBack();
    expect(listAt(3, all)).toBe('');
  });
});

it('a serving image is a problem if its signer has lost the right, because no further host accepts it', async () => {
  const { state } = await largeShop(4, single('a'));
  const kinds = (signer: string, keepsAccepted = false) => {
    const facts = {
      apps: { state },
      sync: { shares: [{ keepsAccepted, images: [{ path: '/apps/shop/a', signer }] }] },
    };
    return revokedImageFindings(facts as unknown as Parameters<typeof revokedImageFindings>[0]).map(({ kind }) => kind);
  };
  expect([kinds('anna'), kinds('SHA256:abc')]).toEqual([[], ['image-key-revoked']]);
  expect(kinds('SHA256:abc', true)).toEqual([]);
});

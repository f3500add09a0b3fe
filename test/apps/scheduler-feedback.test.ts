import { describe, expect, it } from 'vitest';
import { processOf } from '../support/model-cluster.ts';
import { type Shop, shopWith, web } from './scheduled.ts';

const fine = { requests: 50, failed: 0, median_ms: 10 };
const failing = { ...fine, failed: 40 };
const texts = (shop: Shop) => (shop.state.apps.shop?.adjustments ?? []).map(({ text }) => text);
const router = (shop: Shop) => [...shop.hosts.values()][0]!;

/** Lets a router report these answers, by the position of the host, for one round. */
async function compare(shop: Shop, ...answers: readonly object[]): Promise<void> {
  shop.nowMs += 61_000;
  const hosts = [...shop.hosts.keys()];
  const entries = Object.entries(shop.state.apps.shop!.instances);
  const instances = Object.fromEntries(entries.map(([name, { host }]) => [name, answers[hosts.indexOf(host)] ?? fine]));
  router(shop).more = { comparisons: { 'shop/web': { since: shop.nowMs, instances } } } as never;
  await shop.round();
  router(shop).more = {};
  await shop.settle();
}

describe('an instance that answers worse than its siblings', () => {
  it('is replaced, and its host is avoided for a growing time if that repeats', async () => {
    const shop = await shopWith(web('a', { instances: 3 }));
    const [first] = shop.hosts.keys();
    await compare(shop, failing);
    expect(texts(shop)).toEqual([expect.stringMatching(/is replaced: 80 % of its requests fail, and 0 %/)]);
    expect(shop.hostsOf('web')).toContain(first);
    await compare(shop, { ...fine, median_ms: 900 });
    expect(texts(shop)[0]).toMatch(/take 900 ms.*avoids this host for 5 min/);
    expect(shop.hostsOf('web')).toHaveLength(3);
    expect(shop.hostsOf('web')).not.toContain(first);
    shop.nowMs += 300_000;
    await shop.press('scale', { process: 'web', instances: 4 });
    await shop.settle();
    await compare(shop, failing);
    expect(texts(shop)[0]).toMatch(/avoids this host for 10 min/);
  });

  it.each([
    ['all fail alike', [failing, failing, { ...fine, failed: 30 }]],
    ['there are few samples', [{ requests: 6, failed: 6, median_ms: 900 }]],
    ['the quick ones fail', [{ ...fine, median_ms: 900, failed: 30 }, failing, failing]],
  ])('stays if %s', async (_, answers) => {
    const shop = await shopWith(web('a', { instances: 3 }));
    await compare(shop, ...answers);
    expect(texts(shop)).toEqual([]);
  });
});

describe('errors that rise after an update', () => {
  async function risen(more: object, errorsBefore = 0, otherFacts = {}): Promise<Shop> {
    const shop = await shopWith(web('a', {}));
    await shop.deploy(web('b', { update: { ...processOf('b').update, ...more } }));
    const counts = { requests: 100, errors: 30, requests_before: 100, errors_before: errorsBefore };
    router(shop).more = { rises: { 'shop/web': { update: shop.view.updates[0]!.id, since: shop.nowMs, ...counts } } };
    [...shop.hosts.values()][1]!.more = otherFacts;
    await shop.round();
    expect(shop.view.warnings).toEqual([]);
    shop.nowMs += 30_000;
    await shop.settle();
    return shop;
  }

  it('are reported with the release and the command to go back, until they end', async () => {
    const shop = await risen({});
    expect(shop.view.warnings).toEqual([
      expect.stringMatching(/^Since r2 serves, 30.0 %.*stellwerk rollback shop r1$/),
    ]);
    router(shop).more = {};
    await shop.settle();
    expect(shop.view).toMatchObject({ release: 2, warnings: [] });
  });

  it('cause a rollback if the app asks for it', async () => {
    const shop = await risen({ rollback: 'auto' });
    expect(shop.view).toMatchObject({ release: 1, warnings: [] });
    expect(texts(shop)).toEqual([expect.stringContaining('goes back to r1')]);
  });

  it('do not count while another host has a broken path to the app', async () => {
    const shop = await risen({ rollback: 'auto' }, 0, { cut_off: { shop: true } });
    expect(shop.view).toMatchObject({ release: 2, warnings: [] });
    expect((await risen({ rollback: 'auto' }, 0, { cut_off: { wiki: true } })).view.release).toBe(1);
  });

  it('are compared with those of the earlier release', async () => {
    expect((await risen({ rollback: 'auto' }, 25)).view).toMatchObject({ release: 2, warnings: [] });
  });
});

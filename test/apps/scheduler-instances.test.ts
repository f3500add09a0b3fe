import { describe, expect, it } from 'vitest';
import { type Shop, shopWith, web } from './scheduled.ts';

/** Gives the app the state that version 0.5.0 has stored. */
async function upgraded(hosts: number): Promise<Shop> {
  const shop = await shopWith(web('a', {}), hosts);
  shop.storeInFirstFormat();
  await shop.settle();
  return shop;
}

describe('a process without the key instances', () => {
  it('has one instance on several hosts', async () => {
    expect((await shopWith(web('a', {}))).running()).toEqual(['web-r1']);
  });

  it('keeps the two instances of version 0.5.0 through deployments and rollbacks, until its author sets a number', async () => {
    const shop = await upgraded(3);
    expect(shop.running()).toEqual(['web-r1', 'web-r1']);
    await shop.deploy(web('b', {}));
    expect(shop.running()).toEqual(['web-r2', 'web-r2']);
    await shop.deploy(web('c', { instances: 1 }));
    expect(shop.running()).toEqual(['web-r3']);
    await shop.press('rollback');
    await shop.settle();
    expect(shop.running()).toEqual(['web-r2', 'web-r2']);
  });

  it('keeps the one instance of version 0.5.0 when a second host joins', async () => {
    const shop = await upgraded(1);
    shop.hosts.set('h2', { ...shop.host('h1'), running: new Map() });
    await shop.settle();
    expect(shop.running()).toEqual(['web-r1']);
  });

  it('has one instance in a new app with the name of a removed one', async () => {
    const shop = await upgraded(3);
    await shop.press('remove');
    await shop.settle();
    await shop.deploy(web('b', {}));
    expect(shop.running()).toEqual(['web-r2']);
  });
});

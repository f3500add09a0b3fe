import { describe, expect, it } from 'vitest';
import { localInstances } from '../../src/apps/host/containers.ts';
import { withDamage } from '../../src/apps/host/damaged-images.ts';
import { ready, shopWith, web } from './scheduled.ts';

describe('an instance with a damaged image', () => {
  it('is marked if it cannot start, or has started before the repair', async () => {
    const shop = await shopWith(web('a', { instances: 1 }), 1);
    const locals = localInstances(shop.state, 'h1');
    const isMarked = (startedAtMs: number | null, image: object, nowMs = 9) => {
      const containers =
        startedAtMs === null ? [] : [{ name: locals[0]!.container, phase: 'running', startedAtMs } as const];
      const images = [{ path: '/apps/shop/a', since: 5, ...image }];
      return withDamage({ 'shop/web-r1-0': {} }, locals, containers, images, nowMs)['shop/web-r1-0']?.damaged_image;
    };
    const damaged = { damage: 'x' };
    expect([isMarked(null, damaged), isMarked(4, {})]).toEqual([true, true]);
    expect([isMarked(4, damaged), isMarked(6, {}), isMarked(null, {}), isMarked(2, {}, 3)]).not.toContain(true);
  });

  it('is replaced after the repair, and serves until then', async () => {
    const shop = await shopWith(web('a', { instances: 1 }));
    shop.behave = (_, name) => (name === 'shop/web-r1-0' ? { ...ready, damaged_image: true } : ready);
    await shop.settle();
    expect(Object.keys(shop.state.apps.shop!.instances)).toEqual(['web-r1-1']);
    expect(shop.history).not.toContainEqual([]);
  });

  it('starts on another host if its own refuses it', async () => {
    const shop = await shopWith(web('a', { instances: 1 }), 2);
    // Shortly after an update, an instance waits for the best host to get the image.
    shop.nowMs += 60_000;
    await shop.press('scale', { process: 'web', instances: 2 });
    const { host } = shop.state.apps.shop!.instances['web-r1-1']!;
    shop.imagesOn = (name) => (name === host ? [] : [...shop.images]);
    shop.behave = (_, name) => (name === 'shop/web-r1-1' ? { fatal: true, damaged_image: true } : ready);
    await shop.round();
    shop.behave = () => ready;
    await shop.settle();
    expect(shop.hostsOf('web')).toHaveLength(2);
    expect(shop.hostsOf('web')).not.toContain(host);
  });
});

import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type VerifyRoutesOptions, verifyRoutes } from '../../src/agent/apps/verify-routes.ts';
import { ImageGuard, type ImageGuardOptions } from '../../src/apps/host/image-guard.ts';
import { hasArrived } from '../../src/apps/router/static-files.ts';
import type { HttpRequest } from '../../src/http/route.ts';
import type { ImageView } from '../../src/sync/api.ts';
import type { Verified } from '../../src/sync/protocols.ts';

const role = { processes: { web: { image: 'a', instances: 1 } } };
const damaged = { state: 'wanted', damage: '"/more" was added', percent: 0 } as const;

/** Each app has the image `a`, which no other host has. The test takes the place of the mover. */
function host(apps: readonly string[], answer: () => Promise<Verified>) {
  const images = apps.map((app) => ({ path: `/apps/${app}/a`, state: 'ready', since: 0 }) as ImageView);
  const asked: string[] = [];
  const call = (_: string, { path }: { path: string }) => {
    asked.push(path);
    return answer();
  };
  const sync = { summary: { shares: [{ name: 'apps', images }], ready: {} }, mover: () => ({ call }) };
  const options = { sync, hasContainer: async () => false, log: () => {} };
  const set = (view: Partial<ImageView>, index = 0): void => {
    images[index] = { path: `/apps/${apps[index]}/a`, since: 0, ...view } as ImageView;
  };
  return { guard: new ImageGuard(options as unknown as ImageGuardOptions), asked, set };
}

const sound = async (): Promise<Verified> => ({ damage: null, isComplete: true });

describe('the guard of images', () => {
  it('lets the starts of a round share one wait, and still refuses known damage', async () => {
    const apps = Array.from({ length: 20 }, (_, index) => `app${index}`);
    let answer = (): Promise<Verified> => new Promise(() => {});
    const { guard, asked, set } = host(apps, () => answer());
    const startMs = performance.now();
    for (const app of apps) await guard.beforeStart(app, role, null, 'first');
    expect(performance.now() - startMs).toBeLessThan(15_000);
    expect(asked).toHaveLength(20);
    set({ ...damaged, state: 'waits: source' });
    await expect(guard.beforeStart('app0', role, null, 'first')).rejects.toThrow('is damaged');

    answer = () =>
      new Promise((resolve) =>
        setTimeout(() => {
          set({ ...damaged, state: 'waits: source' }, 1);
          resolve({ damage: damaged.damage, isComplete: true });
        }, 200),
      );
    await expect(guard.beforeStart('app1', role, null, 'second')).rejects.toThrow('is damaged');
  }, 30_000);

  it('waits for a repair that needs no other host', async () => {
    const { guard, set } = host(['shop'], sound);
    set(damaged);
    setTimeout(() => set({ state: 'ready', isRepaired: true }), 400);
    await expect(guard.beforeStart('shop', role, null, 'first')).resolves.toBeUndefined();
  });

  it.each([
    ['h1', { state: 'ready', isRepaired: true }, []],
    ['h2', { state: 'ready', isRepaired: true }, []],
    ['h1', { ...damaged, state: 'waits: source' }, ['/apps/shop/a']],
    ['h2', { ...damaged, state: 'waits: source' }, ['/apps/shop/a']],
  ] as const)('tells a rollback on %s that after %j on h1, %j are lost', async (asked, end, lost) => {
    const holder = host(['shop'], sound);
    const routesOn = (hostname: string): ReturnType<typeof verifyRoutes> =>
      verifyRoutes({
        guard: hostname === 'h1' ? holder.guard : host([], sound).guard,
        placed: () => ({ h1: ['/apps/shop/a'] }),
        state: () => ({ apps: { shop: { releases: [{ number: 1, images: 'a' }] } } }),
        peers: {
          self: { id: hostname, hostname },
          members: () => (hostname === 'h1' ? [] : [{ id: 'h1', hostname: 'h1', addr: 'h1', liveness: 'alive' }]),
        },
        http: {
          async postOnce(addr: string, _: string, body: unknown) {
            const answer = await routesOn(addr)[1]?.handle({ principal: 'cluster', body } as HttpRequest);
            return (answer as { json: unknown }).json;
          },
        },
      } as unknown as VerifyRoutesOptions);
    holder.set(damaged);
    setTimeout(() => holder.set(end), 300);
    const request = { params: { app: 'shop' }, body: { release: 1 } } as unknown as HttpRequest;
    expect(await routesOn(asked)[0]?.handle(request)).toMatchObject({ json: { damaged: [{ host: 'h1' }], lost } });
  });

  it('keeps the router from linking again until the repair', () => {
    const root = mkdtempSync(join(tmpdir(), 'image-guard-'));
    onTestFinished(() => rmSync(root, { recursive: true }));
    const missing = { app: 'shop', image: 'a', folder: join(root, 'a'), isCurrent: true };
    const { guard, set } = host(['shop'], sound);
    const arrivesWith = (view: Partial<ImageView>): boolean => {
      set(view);
      guard.follow(() => null);
      return hasArrived(missing, guard);
    };
    expect(arrivesWith({ state: 'fetching' })).toBe(false);
    mkdirSync(missing.folder);
    expect([arrivesWith(damaged), arrivesWith({ state: 'ready', isRepaired: true })]).toEqual([false, true]);
  });
});

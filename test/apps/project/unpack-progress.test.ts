import { expect, it, onTestFinished, vi } from 'vitest';
import { BuildCache } from '../../../src/apps/project/cache.ts';
import { unpack } from '../../../src/apps/project/sources/oci-unpack.ts';
import type { Image } from '../../../src/oci/layout.ts';
import type { OpenImage } from '../../../src/vagga/build/oci/open-image.ts';
import { scratchFolder } from '../../support/scratch.ts';

it('keeps reporting while one layer of an image takes long, and stops afterwards', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const bring = async (): Promise<void> => {
    vi.advanceTimersByTime(30_000);
    throw new Error('the registry is gone');
  };
  const image = { layers: [{ size: 5e6 }] } as unknown as Image;
  const told: string[] = [];
  const { dir, remove } = scratchFolder('unpack-', 'disk');
  onTestFinished(remove);
  const context = { cache: new BuildCache({ XDG_CACHE_HOME: dir }), tell: (text: string) => void told.push(text) };
  await expect(unpack({ bring } as unknown as OpenImage, image, '/unused', context, 'postgres:17')).rejects.toThrow(
    'the registry is gone',
  );
  for (const seconds of [10, 20, 30])
    expect(told).toContainEqual(
      expect.stringContaining(`[postgres:17] download and unpack, ${seconds} s: layer 1 of 1`),
    );
  expect(vi.getTimerCount()).toBe(0);
});

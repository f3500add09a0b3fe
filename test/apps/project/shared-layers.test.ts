import { mkdirSync, mkdtempSync, readdirSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import * as fc from 'fast-check';
import { afterAll, expect, it } from 'vitest';
import { BuildCache } from '../../../src/apps/project/cache.ts';
import { pack } from '../../../src/apps/project/image/pack.ts';
import { type Items, Tree } from '../../../src/apps/project/image/tree.ts';
import { unpackFlat } from '../../../src/apps/project/sources/oci-flat.ts';
import type { Image, Layer } from '../../../src/oci/layout.ts';
import { sha256 } from '../../../src/oci/source.ts';
import type { OpenImage } from '../../../src/vagga/build/oci/open-image.ts';
import { scratchFolder } from '../../support/scratch.ts';
import { type TarEntry, tarOf } from './oci-archive.ts';
import { unpackOnDisk } from './unpack-on-disk.ts';

const { dir, remove } = scratchFolder('layers-');
afterAll(remove);

const newFolder = (): string => mkdtempSync(join(dir, 'folder-'));

function imageOf(tars: readonly Buffer[], diffIds = tars.map(sha256)) {
  const brought: string[] = [];
  const layers = diffIds.map((diffId, index) => ({ name: `${index}`, digest: null, diffId, size: null }));
  const source = { open: (name: string) => Readable.from([tars[Number(name)]]), sizeOf: () => 0 };
  const opened = { source, bring: async ({ name }: Layer) => void brought.push(name) } as unknown as OpenImage;
  return {
    brought,
    unpack: (cache: string) =>
      unpackFlat(opened, { layers }, newFolder(), new BuildCache({ XDG_CACHE_HOME: cache }), () => {}),
    onDisk: () => unpackOnDisk(opened, { layers } as unknown as Image, newFolder()),
  };
}

function textsOf(items: Items): Record<string, string> {
  const tree = new Tree(items);
  return Object.fromEntries(items.map(([path]) => [path, String(tree.read(path))]));
}

it('images share a layer, and keep their files when the cache has lost it', async () => {
  const cache = join(newFolder(), 'cache');
  mkdirSync(cache);
  const base = await tarOf([
    { name: 'a', content: 'base' },
    { name: 'b', content: 'base' },
  ]);
  const first = imageOf([base, await tarOf([{ name: '.wh.a' }, { name: 'b', content: 'first' }])]);
  const second = imageOf([base, await tarOf([{ name: 'c', content: 'second' }])]);
  const items = [await first.unpack(cache), await second.unpack(cache)];
  expect([first.brought, second.brought]).toEqual([['0', '1'], ['1']]);
  rmSync(cache, { recursive: true });
  expect(items.map(textsOf)).toEqual([{ '/b': 'first' }, { '/a': 'base', '/b': 'base', '/c': 'second' }]);
});

it.each([rmSync, truncateSync])('a cached layer with a damaged file is unpacked again', async (damage) => {
  const cache = newFolder();
  const image = imageOf([await tarOf([{ name: 'a', content: 'base' }])]);
  await image.unpack(cache);
  const files = readdirSync(cache, { recursive: true, encoding: 'utf8' }).filter((path) => /files.0$/.test(path));
  for (const file of files) damage(join(cache, file));
  expect(textsOf(await image.unpack(cache))).toEqual({ '/a': 'base' });
  expect(image.brought).toEqual(['0', '0']);
});

it.each<[string, TarEntry]>([
  ['longer than 255 bytes', { name: 'a'.repeat(256), content: '' }],
  ['has no target', { name: 'a', type: 'symlink', linkname: '' }],
])('refuses what Linux cannot store: %s', async (message, entry) => {
  await expect(imageOf([await tarOf([entry])]).unpack(newFolder())).rejects.toThrow(message);
});

it('a layer with a wrong digest does not reach the next image', async () => {
  const cache = newFolder();
  const [right, wrong] = [
    await tarOf([{ name: 'a', content: 'right' }]),
    await tarOf([{ name: 'a', content: 'wrong' }]),
  ];
  await expect(imageOf([wrong], [sha256(right)]).unpack(cache)).rejects.toThrow('another digest');
  expect(textsOf(await imageOf([right]).unpack(cache))).toEqual({ '/a': 'right' });
});

it('merged layers give the image that the file system gives', async () => {
  const folder = fc.constantFrom('', '', 'a/', 'b/', 'a/a/', 'a/b/', 'b/a/');
  const path = fc.tuple(folder, fc.constantFrom('a', 'b', 'c')).map((parts) => parts.join(''));
  const entry: fc.Arbitrary<TarEntry> = fc.oneof(
    fc.record({ name: path, content: fc.string() }),
    fc.record({ name: path, type: fc.constant('directory' as const), uid: fc.nat(9) }),
    fc.record({ name: path, type: fc.constantFrom('symlink' as const, 'link' as const), linkname: path }),
    fc.record({
      name: fc.tuple(folder, fc.constantFrom('.wh.a', '.wh.b', '.wh..wh..opq')).map((parts) => parts.join('')),
    }),
  );
  const indexOf = (items: Items): string => String(pack(new Tree(items), '', true).scan.index());
  const cache = newFolder();
  await fc.assert(
    fc.property(fc.array(fc.array(entry, { maxLength: 4 }), { minLength: 2, maxLength: 3 }), async (layers) => {
      const image = imageOf(await Promise.all(layers.map(tarOf)));
      const expected = await image.onDisk().catch(() => null);
      fc.pre(expected !== null);
      expect(indexOf(await image.unpack(cache))).toBe(indexOf(expected));
    }),
    { numRuns: 100 },
  );
});

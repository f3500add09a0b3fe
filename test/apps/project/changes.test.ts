import { mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { placedImages } from '../../../src/agent/apps/placed-images.ts';
import { compareReleases } from '../../../src/apps/changes/compare.ts';
import type { ImageReader } from '../../../src/apps/model/contents.ts';
import type { Release } from '../../../src/apps/model/release.ts';
import type { Sync } from '../../../src/sync/shell.ts';
import { writeArchive } from './oci-archive.ts';
import { build, folder, useProjectFolder, write } from './project-folder.ts';

useProjectFolder();

const base = 'image: ./one.tar\nrun: [/bin/httpd]\n';

beforeEach(async () => {
  for (const name of ['one', 'two']) {
    const files = ['bin/httpd', 'bin/sh', ...Array.from({ length: 9 }, (_, index) => `lib/${index}.so`)];
    const entries = files.map((path) => ({ name: path, content: name, mode: 0o755 }));
    await writeArchive(join(folder, `${name}.tar`), {}, entries);
  }
});

/** `edit` runs between the two builds. */
async function compare(first: string, second: string, edit = () => {}, lacksOld = false) {
  const files = new Map<string, Buffer>();
  const releaseOf = async (manifest: string, isKept: boolean): Promise<Release> => {
    const { content, open } = await build(manifest);
    for (const { image, config } of isKept ? Object.values(content.processes) : []) {
      const { scan, pieces } = open(image);
      const chunks = pieces.flat().filter(({ places }) => places.some(({ file }) => file.path === config));
      files.set(image + config, scan.read?.(chunks) as Buffer);
    }
    for (const { image } of isKept ? [content, ...Object.values(content.processes)] : [])
      files.set(image, open(image).scan.index());
    return { ...content, app: 'shop', by: 'anna', secrets: {} };
  };
  const before = await releaseOf(first, !lacksOld);
  edit();
  const images: ImageReader = {
    config: async (image, path) => files.get(image + path)?.toString() ?? null,
    index: async (image) => files.get(image) ?? null,
  };
  return compareReleases(before, await releaseOf(second, true), images);
}

describe('the changes of a release', () => {
  it('name limits with their values, and variables without', async () => {
    const first = `${base}memory: 64Mi\nenviron: { GREETING: one }`;
    expect(await compare(first, `${base}memory: 80Mi\nenviron: { GREETING: two, CACHE: none }`)).toEqual({
      changes: ['memory: 64 MiB → 80 MiB', 'variables: CACHE added, GREETING changed'],
      isComplete: true,
      hasOtherSecrets: false,
    });
    expect((await compare(first, first)).changes).toEqual([]);
  });

  it('tell the files of the project from those of the image', async () => {
    write({ 'app/a b.js': '1', 'app/gone.js': '1', 'app/same.js': '1', 'app-x/z': '1' });
    const files = 'files: [app, app-x]';
    const { changes } = await compare(base + files, base.replace('one', 'two') + files, () => {
      write({ 'app/a b.js': '2', 'app/"ü".js': '1' });
      rmSync(join(folder, 'app/gone.js'));
    });
    expect(changes).toEqual([
      'files: app/"ü".js added, app/a b.js changed, app/gone.js removed',
      'image: 11 files differ',
    ]);
  });

  it('list a few of many files of a static site', async () => {
    write({ 'public/index.html': '1' });
    const pages = Object.fromEntries(Array.from({ length: 12 }, (_, index) => [`public/p${index + 10}.html`, '1']));
    const manifest = 'files: [public]\nstatic: { /: public }';
    const { changes } = await compare(manifest, manifest, () => write(pages));
    expect(changes).toEqual([expect.stringMatching(/^files: public\/p10.html added, .* and 7 more$/)]);
  });

  it('name the process, and hide its arguments', async () => {
    const manifest = (word: string, more = '') =>
      `processes:\n  web: { image: ./one.tar, run: [/bin/httpd] }\n  db: { image: ./two.tar, run: [/bin/httpd, ${word}] }\n${more}`;
    const { changes } = await compare(
      manifest('password1'),
      manifest('password2', '  mail: { run: [/bin/sh] }\ntls: off'),
    );
    expect(changes).toEqual(['programs: mail added', 'command of db: changed', 'tls: auto → off']);
  });

  it('say so if an image is missing', async () => {
    expect(await compare(`${base}memory: 64Mi`, `${base}memory: 80Mi`, undefined, true)).toEqual({
      changes: ['memory: 64 MiB → 80 MiB', expect.stringContaining('could not be compared')],
      isComplete: false,
      hasOtherSecrets: false,
    });
  });
});

it('an agent reads no config from outside of the image', async () => {
  write({ 'apps/blog/b1/config/web.yaml': 'of blog', 'apps/shop/a1/config/web.yaml': 'of shop' });
  mkdirSync(join(folder, 'apps/shop/a2'));
  symlinkSync('../../blog/b1/config', join(folder, 'apps/shop/a2/config'));
  const { config } = placedImages({} as Sync, join(folder, 'apps'), 'shop');
  expect(await config('a1', '/config/web.yaml')).toBe('of shop');
  expect(await config('a2', '/config/web.yaml')).toBeNull();
  expect(await config('a1', '/../../blog/b1/config/web.yaml')).toBeNull();
});

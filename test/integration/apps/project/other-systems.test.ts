import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, win32 } from 'node:path';
import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { BuildCache } from '../../../../src/apps/project/cache.ts';
import { pack } from '../../../../src/apps/project/image/pack.ts';
import { type Items, Tree } from '../../../../src/apps/project/image/tree.ts';
import { lockFolder } from '../../../../src/apps/project/portable-lock.ts';
import { drivePathOf, placeOf } from '../../../../src/apps/project/sources/image-place.ts';
import { unpackFlat } from '../../../../src/apps/project/sources/oci-flat.ts';
import { localPaths } from '../../../../src/base/local-path.ts';
import { linuxOnlyText } from '../../../../src/cli/program/linux-only.ts';
import { isBelow } from '../../../../src/config/paths.ts';
import { listTree } from '../../../../src/native/sync.ts';
import type { Image } from '../../../../src/oci/layout.ts';
import { parseReference } from '../../../../src/oci/reference.ts';
import { sha256 } from '../../../../src/oci/source.ts';
import { listFolder, modeOf } from '../../../../src/sync/push/portable-files.ts';
import type { OpenImage } from '../../../../src/vagga/build/oci/open-image.ts';
import { type TarEntry, tarOf } from '../../../apps/project/oci-archive.ts';
import { build, folder, top, useProjectFolder, write } from '../../../apps/project/project-folder.ts';
import { unpackOnDisk } from '../../../apps/project/unpack-on-disk.ts';
import { skippedWithout } from '../../../support/skipped.ts';

const noGit = skippedWithout('projects in git', 'git');

useProjectFolder();

describe('the paths of Windows', () => {
  const { resolve, relative, join: joined, dirname } = localPaths(win32);

  it('get slashes, so that they can be compared and used in a release', () => {
    const project = resolve('C:\\Users\\anna\\shop');
    const bound = resolve(project, '.\\conf\\nginx');
    expect([bound, dirname(project)]).toEqual(['C:/Users/anna/shop/conf/nginx', 'C:/Users/anna']);
    expect(isBelow(bound, project)).toBe(true);
    expect([relative(project, bound), joined('/etc/nginx', 'key.pem')]).toEqual(['conf/nginx', '/etc/nginx/key.pem']);
  });

  it('can name an image file with its drive', () => {
    const reference = parseReference(placeOf(resolve('D:\\images\\shop.tar')));
    expect('place' in reference && drivePathOf(reference.place)).toBe('D:/images/shop.tar');
    expect(drivePathOf(placeOf('/srv/shop.tar'))).toBeNull();
  });
});

describe.skipIf(noGit)('a checkout as on Windows', () => {
  const git = (...words: readonly string[]) => execFileSync('git', words, { cwd: folder, stdio: 'ignore' });

  it('gives the same image, because git knows the executable bits and the links', async () => {
    write({ 'index.html': 'x', 'bin/start': '#!/bin/sh\n' });
    symlinkSync('index.html', join(folder, 'home.html'));
    git('init');
    git('add', '.');
    const { image } = (await build()).content;
    chmodSync(join(folder, 'bin/start'), 0o644);
    rmSync(join(folder, 'home.html'));
    write({ 'home.html': 'index.html' });
    expect((await build()).content.image).not.toBe(image);
    for (const key of ['core.fileMode', 'core.symlinks']) git('config', key, 'false');
    expect((await build()).content.image).toBe(image);
  });

  it('gets a warning for a script with CRLF', async () => {
    write({ 'index.html': 'x\r\n', 'bin/start': '#!/bin/sh\r\n' });
    expect((await build()).warnings).toEqual([
      expect.stringContaining('CRLF line ends, which Linux cannot start: bin/start.'),
    ]);
  });

  it('gives the same release with CRLF in the manifest', async () => {
    write({ 'bin/server': 'x', 'bin/sh': 'x', 'bin/sleep': 'x', 'config/web.yaml': 'executable: /bin/server' });
    const manifest = 'environ:\n  A: one # comment\n  B: |\n    two\n    lines\nmemory: 64Mi\n';
    expect((await build(manifest.replaceAll('\n', '\r\n'))).content).toEqual((await build(manifest)).content);
  });
});

describe('without the addons', () => {
  async function bothWays(...all: readonly (readonly TarEntry[])[]) {
    const tars = await Promise.all(all.map(tarOf));
    const layers = tars.map((tar, index) => ({ name: `${index}`, digest: null, diffId: sha256(tar), size: null }));
    const source = { open: (name: string) => Readable.from([tars[Number(name)]]), sizeOf: () => 0 };
    const [opened, found] = [{ source, async bring() {} } as unknown as OpenImage, { layers } as unknown as Image];
    for (const name of ['flat', 'usual']) mkdirSync(join(top, name));
    const indexOf = (items: Items) => [true, false].map((kept) => String(pack(new Tree(items), '', kept).scan.index()));
    return {
      flat: async () =>
        indexOf(
          await unpackFlat(
            opened,
            found,
            join(top, 'flat'),
            new BuildCache({ XDG_CACHE_HOME: join(top, 'layers') }),
            () => {},
          ),
        ),
      usual: async () => indexOf(await unpackOnDisk(opened, found, join(top, 'usual'))),
    };
  }

  it('the layers of an image give the same index', async () => {
    const { flat, usual } = await bothWays(
      [
        { name: 'usr/', type: 'directory', mode: 0o750, uid: 7 },
        { name: 'usr/bin/tool', mode: 0o4755, content: Buffer.alloc(300_000, 1), mtime: new Date(1e12) },
        { name: 'bin', type: 'symlink', linkname: '/usr/bin' },
        { name: 'bin/alias', type: 'link', linkname: 'bin/tool' },
        ...['Name', 'name', 'aux', 'a:b?', 'größe', 'gone/a', 'hidden/a', 'hidden/in/b', 'swap/a', 'pipe'].map(
          (name) => ({ name, content: name }),
        ),
        { name: 'shadow', mode: 0o000, content: 'x' },
      ],
      [
        { name: '.wh.gone' },
        { name: 'hidden/in/new', content: 'new' },
        { name: 'hidden/.wh..wh..opq' },
        { name: 'swap', content: 'a file now' },
        { name: 'name/', type: 'directory' },
        { name: 'pipe', type: 'fifo' },
        { name: 'bin/third', type: 'link', linkname: 'usr/bin/alias' },
        { name: 'bin/tool', content: 'replaced' },
      ],
    );
    expect(await flat()).toEqual(await usual());
    expect(readdirSync(join(top, 'flat')).join('')).toMatch(/^\d+$/);
  });

  it.each([
    [{ name: '../out' }, 'points outside the image'],
    [{ name: 'a', type: 'link', linkname: 'none' }, 'finds no file'],
  ] as const)('the entry %o is refused', async (entry, text) => {
    await expect((await bothWays([entry])).flat()).rejects.toThrow(text);
  });

  it('a folder has the same listing', () => {
    write({ 'b/größe': 'x', 'a.txt': '', 'a/b': 'y', 'bin/Z': 'z' });
    symlinkSync('a/b', join(folder, 'link'));
    expect(listFolder(folder)).toEqual(listTree(folder));
    expect([0o100666, 0o40666].map((mode) => modeOf(mode, 'win32'))).toEqual([0o100644, 0o40755]);
  });

  it('a lock has one holder, and outlasts no process', async () => {
    const events: string[] = [];
    writeFileSync(join(folder, `${2 ** 22 + 1}-0`), '');
    const release = await lockFolder(folder, () => {});
    const second = lockFolder(folder, () => {}).then(() => events.push('locked again'));
    await new Promise(setImmediate);
    events.push('released');
    release();
    await second;
    expect(events).toEqual(['released', 'locked again']);
  });
});

it('only the commands that work on the machine itself need Linux', () => {
  for (const [name = '', ...args] of [['doctor'], ['vagga', 'run'], ['sync', 'place']]) {
    expect(linuxOnlyText(name, args, 'darwin')).toContain('needs Linux');
    expect(linuxOnlyText(name, args, 'linux')).toBeNull();
  }
  for (const [name = '', ...args] of [['deploy'], ['sync', 'push'], ['cantal', 'top'], ['setup', '--help']])
    expect(linuxOnlyText(name, args, 'win32')).toBeNull();
});

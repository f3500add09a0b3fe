import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { BuildContext } from '../../../src/apps/project/sources/source.ts';
import type { ImageConfig } from '../../../src/oci/layout.ts';
import { writeArchive } from './oci-archive.ts';
import { build, folder, lithosImage, useProjectFolder, write } from './project-folder.ts';

useProjectFolder();

async function built(manifest = '', config: ImageConfig = {}, more: Partial<BuildContext> = {}) {
  await writeArchive(join(folder, 'image.tar'), { Cmd: ['/bin/app'], ...config }, [
    { name: 'bin/app', mode: 0o4750, gid: 44, content: 'x'.repeat(1_000) },
    { name: 'bin/alias', type: 'link', linkname: 'bin/app' },
    { name: 'etc/passwd', content: 'root:x:0:0::/root:/bin/sh\nada:x:1000:1001::/home/ada:/bin/sh\n' },
    { name: 'etc/group', content: 'video:x:44:bob,ada\nadmin:x:45:adam\n' },
    { name: 'etc/shadow', mode: 0o200, content: 'secret' },
    { name: 'srv', type: 'directory', mode: 0o2770, uid: 1000, gid: 1001, mtime: new Date(5_000) },
    { name: 'srv/www/index.html', mode: 0o600, uid: 70_000, content: 'hello' },
    { name: 'config', type: 'directory', mode: 0o755 },
  ]);
  const result = await build(`image: ./image.tar\n${manifest}`, [], more);
  const { web } = result.content.processes;
  const { entries, bytes } = result.open(web?.image);
  const at = (path: string) => entries.find((entry) => entry.path === path);
  return { ...result, web, config: result.configOf(web), at, bytes };
}

describe('an image in the image mode', () => {
  it('keeps owners, modes and hard links, but no set-id bits', async () => {
    const { at, bytes } = await built('volumes: {/srv: data}');
    expect(at('/bin/alias')).toMatchObject({ kind: 'file', mode: 0o750, uid: 0, gid: 44 });
    expect(at('/bin/app')).toMatchObject({ kind: 'hard-link', target: '/bin/alias' });
    expect(at('/etc/shadow')).toMatchObject({ mode: 0o200 });
    expect(at('/srv')).toMatchObject({ mode: 0o770, uid: 1000, gid: 1001, mtime: 5 });
    expect(at('/srv/www/index.html')).toMatchObject({ uid: 65_534 });
    expect(at('/tmp')).toMatchObject({ mode: 0o1777 });
    expect(bytes).toBeLessThan(2_500);
  });

  it('is closed to the users of the host, and leaves /config to its program', async () => {
    const { at, web } = await built();
    expect(at('/')).toMatchObject({ mode: 0o700, uid: 0 });
    expect([web?.config, at('/config/web.yaml')]).toEqual(['/.stellwerk/web.yaml', undefined]);
  });

  it.each([
    [{}, '', [0, 0, [0], '/root']],
    [{ User: 'ada' }, '', [1000, 1001, [1001, 44], '/home/ada']],
    [{ User: 'ada:7' }, '', [1000, 7, [7], '/home/ada']],
    [{ User: '5' }, '', [5, 0, [0], '/']],
    [{}, 'user: ada', [1000, 1001, [1001, 44], '/home/ada']],
  ])('with %j and %j has the user, groups and home of Docker', async (image, manifest, expected) => {
    const { config } = await built(manifest, image);
    expect([config.userId, config.groupId, config.supplementaryGroups, config.environ.get('HOME')]).toEqual(expected);
    expect([config.imageMode, config.volumes.size]).toEqual([true, 0]);
  });

  it.each([
    [[22, 3000], '', 3000, 1],
    [[80, 443], '', 80, 1],
    [[80, 8080], '', 'find', 1],
    [[22, 3000], 'http: none', 'find', 0],
    [[5432], '', 5432, 0],
    [[5432], 'http: /', 5432, 1],
  ])('that exposes %j with %j has the port %j and %i routes', async (ports, manifest, port, routes) => {
    const ExposedPorts = Object.fromEntries(ports.map((each) => [`${each}/tcp`, {}]));
    const { web, content } = await built(manifest, { ExposedPorts });
    expect([web?.port, content.routes.length]).toEqual([port, routes]);
  });

  it('gives the router a public copy of its static folders', async () => {
    const { content, open, web } = await built('static: {/: /srv/www}');
    expect(content.image).not.toBe(web?.image);
    expect(open(content.image).entries).toMatchObject([
      ...['/', '/srv', '/srv/www'].map((path) => ({ path, mode: 0o755, uid: 0 })),
      { path: '/srv/www/index.html', mode: 0o644, uid: 0 },
    ]);
  });
});

describe('the strict mode', () => {
  const upgraded = { withoutImageMode: { hosts: ['web2'], isInUse: false } };

  it('is selected by read-only, and keeps hard links', async () => {
    const { config, at, warnings } = await built('read-only: true', {}, upgraded);
    expect([config.imageMode, at('/bin/app')?.kind, warnings]).toEqual([false, 'hard-link', []]);
    expect(at('/srv')).toMatchObject({ mode: 0o755, uid: 0 });
  });

  it('remains with a warning if a host lacks the image mode, unless the app needs that', async () => {
    const text = /not allowed on web2; run "sudo stellwerk setup --image-mode" there/;
    const { web, at, warnings } = await built('processes: {worker: {}}', {}, upgraded);
    expect([web?.imageMode, at('/bin/app')?.kind, warnings]).toEqual([
      undefined,
      'hard-link',
      [expect.stringMatching(text)],
    ]);
    await expect(built('read-only: false', {}, upgraded)).rejects.toThrow(text);
    const inUse = { withoutImageMode: { hosts: ['web2'], isInUse: true } };
    await expect(built('', {}, inUse)).rejects.toThrow(text);
  });

  it('is the default of other sources', async () => {
    write(lithosImage);
    expect((await build()).content.processes.web?.imageMode).toBeUndefined();
    expect((await build('read-only: false')).content.processes.web?.imageMode).toBe(true);
  });
});

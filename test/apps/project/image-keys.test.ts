import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { writeArchive } from './oci-archive.ts';
import { build, folder, lithosImage, useProjectFolder, write } from './project-folder.ts';

useProjectFolder();

beforeEach(async () => {
  write({ 'init/1.sql': 'one', 'init/more/2.sql': 'two', 'db.conf': 'own' });
  const entries = [
    { name: 'bin/start', mode: 0o755, content: 'x' },
    { name: 'bin/sleep', mode: 0o755, content: 'x' },
    { name: 'etc/passwd', content: 'root:x:0:0::/root:\ndb:x:70:71::/data:\n' },
    { name: 'etc/group', content: 'staff:x:50:\n' },
    { name: 'etc/db.conf', content: 'of the image' },
    { name: 'init.d/0.sql', content: 'of the image' },
  ];
  await writeArchive(join(folder, 'db.tar'), { Entrypoint: ['start', '-e'], Cmd: ['serve'] }, entries);
  await writeArchive(join(folder, 'plain.tar'), { Cmd: ['start'] }, entries);
});

const buildDb = (keys: string) => build(`image: ./db.tar\n${keys}`);

describe('args', () => {
  it.each([
    ['image: ./db.tar\nargs: [-c, a=1 2, 010]', ['/bin/start', '-e', '-c', 'a=1 2', '010']],
    ['image: ./db.tar\nargs: []', ['/bin/start', '-e']],
    ['image: ./plain.tar\nargs: [sleep, 5]', ['/bin/sleep', '5']],
    ['args: [new]', ['/bin/server', 'new']],
  ])('in %j gives %j, also when the plan is the manifest', async (manifest, words) => {
    write({ ...lithosImage, 'config/web.yaml': 'executable: /bin/server\narguments: [old]' });
    const first = await build(manifest);
    for (const { content, configOf } of [first, await build(first.plan.join('\n'))]) {
      const { executable, arguments: args } = configOf(content.processes.web);
      expect([executable, ...args]).toEqual(words);
    }
  });

  it('does not reach prepare or the shell', async () => {
    const { content, configOf } = await buildDb('args: [a]\nprepare: start migrate');
    expect([configOf(content.prepare).arguments, configOf(content.shell).arguments]).toEqual([['migrate'], []]);
  });
});

describe('cpu', () => {
  it.each([
    ['', 0, 102],
    ['cpu-limit: 0.05', 0, 51],
    ['cpu: 0.5', 0.5, 5120],
    ['cpu: 64', 64, 262_144],
  ])('%j reserves %d cores with the weight %d', async (keys, cpu, cpuShares) => {
    const first = await buildDb(keys);
    for (const { content, configOf } of [first, await build(first.plan.join('\n'))])
      expect([content.processes.web?.cpu, configOf(content.processes.web).cpuShares]).toEqual([cpu, cpuShares]);
  });
});

describe('user', () => {
  it.each([
    ['db', 70, 71],
    ['db:staff', 70, 50],
    ['1000', 1000, 0],
    ['1000:1001', 1000, 1001],
  ])('%s owns the volume, and runs the process and prepare', async (user, userId, groupId) => {
    const { content, configOf } = await buildDb(`user: ${user}\nvolumes: {/data: d}\nprepare: start`);
    const config = configOf(content.processes.web);
    expect([config, configOf(content.prepare)]).toMatchObject(Array(2).fill({ userId, groupId }));
    expect(config.volumes.get('/data')?.value).toMatchObject({ user: userId, group: groupId });
  });
});

describe('mounts', () => {
  it('hide what the image has at their paths', async () => {
    symlinkSync('db.conf', join(folder, 'link.conf'));
    const { files } = await buildDb('mounts: {/init.d/own.conf: db.conf, /init.d: ./init/, /etc/db.conf: link.conf}');
    expect(
      files
        .filter(({ path }) => /init|db\.conf/.test(path))
        .map(({ path, size }) => `${path} ${size}`)
        .sort(),
    ).toEqual(['/etc/db.conf 3', '/init.d/1.sql 3', '/init.d/more/2.sql 3', '/init.d/own.conf 3']);
  });

  it('are read-only, also inside a volume, unless they are its first content', async () => {
    const { content, configOf } = await buildDb(
      'mounts: {/init.d: init, /data/a: db.conf, /seeded: init}\nvolumes: {/data: d, /seeded: s}',
    );
    expect(configOf(content.processes.web).readOnlyPaths).toEqual(['/init.d', '/data/a']);
  });

  it('belong to the program if they are the first content of its volume', async () => {
    const { files } = await buildDb('user: db\nmounts: {/seeded: init}\nvolumes: {/seeded: s}');
    expect(files.find(({ path }) => path === '/seeded/more/2.sql')).toMatchObject({ uid: 70, gid: 71 });
  });

  it('can keep a path of the image', async () => {
    const { files } = await buildDb('mounts: {/etc: init, /etc/db.conf: "image:/etc/db.conf"}');
    expect(files.find(({ path }) => path === '/etc/db.conf')?.size).toBe('of the image'.length);
  });

  it('change only the image of their process', async () => {
    write({ 'bin/server': 'x' });
    const manifest = 'processes: {web: {image: ./db.tar}, other: {run: start, mounts: {/init.d: init}}}';
    const before = (await build(manifest)).content.processes;
    write({ 'init/1.sql': 'changed' });
    const after = (await build(manifest)).content.processes;
    expect(after.web).toEqual(before.web);
    expect(after.other?.image).not.toBe(before.other?.image);
  });
});

it.each([
  ['args: [a]\nrun: start', /:2:1: args: run replaces the entry point/],
  ['args: --a b', /:2:7: args: .*list/],
  ['user: nobody', /:2:1: user: .*nobody is not in its \/etc\/passwd/],
  ['user: 70000', /:2:1: user: .*only ids below 65536/],
  ['mounts: {/a: missing}', /:2:10: .*missing: not in the project/],
  ['mounts: {/a: /etc}', /relative to the project/],
  ['mounts: {/init.d: db.conf}', /\/init.d is a folder in the image, but must become a file/],
  ['mounts: {/data: init}\ntmpfs: {/data: {}}', /the writable folder \/data would hide it/],
  ['volumes: {/etc/db.conf: d}', /is a file in the image/],
  ['volumes: {/a: d/../e}', /without \. and \.\./],
  ['volumes: {/a: data}\nstorage: {date: {}}', /storage.date: no program has this volume; did you mean data/],
  ['volumes: {/a: d}\nstorage: {d: {copies: 0, failover: auto}}', /failover: it needs a copy/],
  ['groups: none', /group none is not in its \/etc\/group/],
  ['memory: 1Gi\nmemory-limit: 64Mi', /less than memory reserves/],
])('refuses %j', (keys, message) => expect(buildDb(keys)).rejects.toThrow(message));

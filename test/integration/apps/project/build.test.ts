import { execFileSync } from 'node:child_process';
import { chmodSync, rmSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { projectAt, projectIn } from '../../../../src/apps/project/locate.ts';
import { unbuiltSiteRefusal } from '../../../../src/apps/project/unbuilt-site.ts';
import type { ImageConfig } from '../../../../src/oci/layout.ts';
import { writeArchive } from '../../../apps/project/oci-archive.ts';
import { build, folder, lithosImage, top, useProjectFolder, write } from '../../../apps/project/project-folder.ts';
import { missingPrograms, skipped } from '../../../support/skipped.ts';

useProjectFolder();

function writeDatabase(): Promise<void> {
  const config = {
    Entrypoint: ['start'],
    Cmd: ['db'],
    ExposedPorts: { '5432/tcp': {} },
    Volumes: { '/var/lib/db': {} },
  };
  return writeArchive(join(top, 'db.tar'), config, [
    { name: 'usr/bin/start', mode: 0o700, content: 'x' },
    { name: 'etc/resolv.conf', type: 'symlink', linkname: '/run/resolver' },
    { name: 'var/run', type: 'symlink', linkname: '../run' },
    { name: 'run/db', type: 'directory', uid: 999, gid: 998 },
    { name: 'var/lib/db', type: 'directory', uid: 999, gid: 998, mode: 0o700 },
  ]);
}

describe('a project', () => {
  it('is found from a subfolder and named after its folder', () => {
    write({ 'stellwerk.yaml': 'cluster: a:1', 'public/index.html': '' });
    expect(projectIn(join(folder, 'public'))).toMatchObject({ folder, name: 'my-shop', cluster: ['a:1'] });
  });

  it('without a program is refused with a list of what was looked for', async () => {
    write({ 'config/database.yaml': 'host: x' });
    await expect(build()).rejects.toThrow(/"image".*vagga.yaml.*config\/NAME.yaml.*index.html/s);
  });

  it('has a plan with the origin of each value, which as a manifest gives the same process', async () => {
    write(lithosImage);
    const first = await build(
      'memory: 64Mi\nenviron: {A: "x\\ny", B: "null", C: ""}\njobs: {j: {run: server, at: "@daily"}}',
    );
    expect(first.plan.filter((line) => !/:$| # \S/.test(line))).toEqual([]);
    expect(first.plan.join('\n')).toMatch(
      /run: \[\/bin\/server\] +# config\/web.yaml\n +memory: 64Mi +# stellwerk.yaml:1\n/,
    );
    const second = await build(first.plan.join('\n'));
    expect(second.configOf(second.content.processes.web)).toEqual(first.configOf(first.content.processes.web));
    expect(second.content.routes).toEqual(first.content.routes);
  });
});

describe('a lithos image', () => {
  beforeEach(() => write(lithosImage));

  it('keeps the keys of its config that the manifest does not replace', async () => {
    write({
      'config/web.yaml':
        '---\n{executable: /bin/server, memory_limit: &m 1Gi, memory-high: *m, environ: {A: 010, B: old}, volumes: {/s: !Statedir {mode: 0o700}}}\n...\n',
    });
    const { content, configOf } = await build('memory: 2Gi\nenviron: {B: new}\nport: 81\nvolumes: {/data: d}');
    const config = configOf(content.processes.web);
    expect(config).toMatchObject({ executable: '/bin/server', memoryLimit: 2 ** 31, memoryHigh: 2 ** 30 });
    expect(Object.fromEntries(config.environ)).toMatchObject({ A: '010', B: 'new', PORT: '81' });
    expect(Object.fromEntries(config.volumes)).toMatchObject({
      '/s': { value: { mode: 0o700 } },
      '/data': { value: { path: '/volumes/d' } },
    });
    expect(content.processes.web).toMatchObject({
      instances: 1,
      check: '/',
      update: { order: 'stop-first', drainMs: 3_000 },
    });
  });

  it('gives jobs, prepare and the shell the variables, permissions and volumes of web', async () => {
    const { content, configOf } = await build(`prepare: server migrate
processes: {web: {environ: {A: b}, reaches: a/b, volumes: {/data: d}}, other: }
jobs: {j: {run: server, at: "@daily"}}`);
    for (const program of [content.prepare, content.jobs.j, content.shell]) {
      expect(program).toMatchObject({ image: content.image, reaches: ['a/b'] });
      expect(configOf(program).environ.get('A')).toBe('b');
      expect(configOf(program).volumes.has('/data')).toBe(true);
    }
    expect(content.processes.other).toMatchObject({ reaches: ['a/b'], check: 'auto' });
  });

  it.each([
    ['exec server -p=1', ['/bin/server', '-p=1']],
    ['server -p $PORT', ['/bin/sh', '-c', 'exec server -p $PORT', '--']],
    ['server a && server b', ['/bin/sh', '-c', 'server a && server b', '--']],
    ['A=1 server', ['/bin/sh', '-c', 'A=1 server', '--']],
    ['exit 3', ['/bin/sh', '-c', 'exit 3', '--']],
  ])('runs %s as %j', async (run, words) => {
    const { content, configOf } = await build(`run: ${run}`);
    const config = configOf(content.processes.web);
    expect([config.executable, ...config.arguments]).toEqual(words);
  });

  it.each([
    ['\nprepare: migrate', /:2:1: prepare: migrate is not in the PATH/],
    ['run: ./config/web.yaml', /not executable/],
    ['config: other.yaml', /:1:1: config: other.yaml: cannot be read/],
    ['command: x', /no vagga.yaml/],
    ['environ: {A: "@{b}"}', /reads @\{b\} as a variable/],
  ])('refuses %j', (manifest, message) => expect(build(manifest)).rejects.toThrow(message));
});

describe('an OCI image', () => {
  beforeEach(writeDatabase);

  it('runs in the strict mode as the owner of its data, with its port and writable runtime folders', async () => {
    const { content, configOf, warnings, files } = await build(
      'image: ../db.tar\nread-only: true\nvolumes: {/var/lib/db: data}',
    );
    const config = configOf(content.processes.web);
    expect(config).toMatchObject({ executable: '/usr/bin/start', arguments: ['db'], userId: 999, groupId: 998 });
    expect([...config.volumes.keys()]).toEqual(['/var/lib/db', '/tmp', '/var/tmp', '/run/db']);
    expect([content.processes.web?.port, configOf(content.shell).idle, warnings]).toEqual([5432, true, []]);
    expect(files.map(({ path, mode }) => `${path} ${mode.toString(8)}`)).toEqual(
      expect.arrayContaining(['/usr/bin/start 755', '/etc/resolv.conf 644']),
    );
  });

  it('causes a warning if its data can have no volume', async () => {
    expect((await build(`image: ${top}/db.tar\ninstances: 2`)).warnings.join()).toContain(
      'loses the content of /var/lib/db',
    );
  });

  it('keeps its id while the rest of the app changes, also on another machine', async () => {
    write(lithosImage);
    const manifest = 'processes: {web: , db: {image: ../db.tar}}\n';
    const before = (await build(manifest)).content;
    rmSync(join(top, 'stellwerk'), { recursive: true });
    write({ 'bin/server': 'y' });
    const after = (await build(`${manifest}prepare: server\nmemory: 1Gi`)).content;
    expect(after.image).not.toBe(before.image);
    expect(after.processes.db).toEqual(before.processes.db);
  });
});

describe('the files of a project', () => {
  beforeEach(() =>
    write({
      'index.html': 'a',
      '.env': 's',
      '.well-known/x': '',
      'dist/ä b.js': 'b',
      'dist/a.map': 'c',
      'dist/.key': 's',
    }),
  );

  it('make a static site without dot files and manifest', async () => {
    const { content, work } = await build('http: a.test/docs');
    expect(work).toEqual(['.well-known/x', 'dist/a.map', 'dist/ä b.js', 'index.html']);
    expect([content.processes, content.static]).toEqual([{}, { '/docs': '/work' }]);
    await expect(build('instances: 2')).rejects.toThrow('a static site runs no program');
  });

  it('are not published if static names a subfolder', async () => {
    rmSync(join(folder, 'index.html'));
    expect((await build('static: {/: dist}')).content.static).toEqual({ '/': '/work/dist' });
  });

  it('are selected by patterns', async () => {
    expect((await build('files: [./dist/, "*.html", "!**/*.map"]')).work).toEqual(['dist/ä b.js', 'index.html']);
    expect((await build('files: "!dist"')).work).toEqual(['.well-known/x', 'index.html']);
    await expect(build('files: [build]')).rejects.toThrow('build matches no file');
  });

  it('give an id that depends on their content, and a time that changes with it', async () => {
    const before = await build();
    utimesSync(join(folder, 'index.html'), 5, 5);
    chmodSync(join(folder, 'index.html'), 0o600);
    expect((await build('tls: off')).content.image).toBe(before.content.image);
    write({ 'index.html': 'b' });
    expect((await build()).files.at(-1)?.mtime).not.toBe(before.files.at(-1)?.mtime);
  });

  const noGit = missingPrograms('git');
  it.skipIf(skipped(noGit === null, 'files that git tracks', noGit ?? ''))('are those that git tracks', async () => {
    write({ '.gitignore': 'dist', 'new.html': '', 'deleted.html': '' });
    execFileSync('sh', ['-c', 'git init -q && git add index.html deleted.html .gitignore && rm deleted.html'], {
      cwd: folder,
    });
    const { work, warnings } = await build();
    expect([work, warnings]).toEqual([
      ['index.html'],
      ['left out: new.html.', 'left out: dist.'].map((text) => expect.stringContaining(text)),
    ]);
    expect((await build('static: {/js: dist}')).work).toEqual(['dist/a.map', 'dist/ä b.js', 'index.html']);
  });
});

describe('the program of an image', () => {
  const passwd = ['root:x:0:0::/root:/bin/sh', 'ada:x:1000:1000::/home/ada:/bin/sh', 'nobody:x:65534:65534::/:/bin/sh'];
  async function built(config: ImageConfig, manifest = '') {
    await writeArchive(join(folder, 'image.tar'), { Cmd: ['/bin/sleep'], ...config }, [
      { name: 'bin/sleep', mode: 0o755, content: 'x' },
      { name: 'etc/passwd', content: passwd.join('\n') },
      { name: 'home/ada/.wallet', type: 'symlink', linkname: '/srv/wallet/main' },
    ]);
    const result = await build(`image: ./image.tar\n${manifest}`);
    return { ...result, web: result.configOf(result.content.processes.web) };
  }

  it.each([
    ['a volume below the home', { User: 'ada' }, '/home/ada/.notes', '/home/ada'],
    ['a volume at the home', { User: '1000:5' }, '/home/ada', '/home/ada'],
    ['a volume above the home', { User: 'ada' }, '/home', '/home/ada'],
    ['a link from the home into a volume', { User: 'ada' }, '/srv/wallet', '/home/ada'],
    ['a temporary folder below the home', { User: 'ada', Volumes: { '/home/ada/x': {} } }, '/data', '/home/ada'],
    ['a volume below the home of root, who is replaced', {}, '/root/.models', '/root'],
    ['a dot folder of a user without a home', { User: '7' }, '/.config', '/'],
    ['a volume elsewhere', { User: 'ada' }, '/home/adam', '/tmp'],
    ['a volume elsewhere and the home /', {}, '/data', '/tmp'],
    ['a variable of the image', { User: 'ada', Env: ['HOME=/opt'] }, '/home/ada', '/opt'],
  ])('gets its HOME in the strict mode from %s', async (_, config, point, home) => {
    expect((await built(config, `read-only: true\nvolumes: {${point}: data}`)).web.environ.get('HOME')).toBe(home);
  });

  it('is stopped with the signal of the manifest, else of its config, else of the image', async () => {
    write({ 'own.yaml': 'stop-signal: SIGHUP\nkill-timeout: 30' });
    const stopOf = async (manifest: string) => {
      const { web, content } = await built({ StopSignal: 'SIGINT' }, manifest);
      return [web.stopSignal, web.killTimeout, content.processes.web?.stopWithinMs];
    };
    expect(await stopOf('')).toEqual([2, 10_000, undefined]);
    expect(await stopOf('config: own.yaml')).toEqual([1, 30_000, 30_000]);
    expect(await stopOf('config: own.yaml\nstop-signal: TERM\nstop-within: 5min')).toEqual([15, 300_000, 300_000]);
  });

  it('does not pass its signal on to other programs that run once', async () => {
    const { content, configOf } = await built({ StopSignal: 'SIGWINCH' }, 'prepare: /bin/sleep 1');
    expect([content.prepare, content.shell].map((each) => configOf(each).stopSignal)).toEqual([15, 15]);
  });

  it('gets SIGTERM and a warning if the signal of the image is invalid', async () => {
    const { web, warnings } = await built({ StopSignal: 'gently' });
    expect([web.stopSignal, warnings]).toEqual([15, [expect.stringMatching(/StopSignal.*ignored: "gently"/)]]);
  });

  it('keeps the addresses that the user sets, and those of the image only for their own process', async () => {
    const manifest = 'environ: {MY_DB_HOST: a, MAIL_HOST: b}\nprocesses: {my-db: {environ: {WEB_PORT: 1}}}';
    const { content } = await built({ Env: ['MY_DB_PORT=5432'] }, manifest);
    expect(content.processes).toMatchObject({
      web: { ownAddresses: ['MY_DB_HOST'] },
      'my-db': { ownAddresses: ['MY_DB_HOST', 'MY_DB_PORT', 'WEB_PORT'] },
    });
  });
});

describe('a front end with a build script', () => {
  const scripts = '{"scripts": {"build": "vite build"}}';
  async function judged(manifest: string, served?: string, packageJson = scripts) {
    write({ 'index.html': '', 'src/main.ts': '', 'dist/index.html': '', 'package.json': packageJson });
    write({ 'stellwerk.yaml': manifest });
    // As if no Dockerfile could be generated for it.
    const { content } = await build(manifest, [], { project: { ...projectAt(folder), kind: 'static' } });
    const serving = served === undefined ? null : { static: { '/': served } };
    return unbuiltSiteRefusal({ ...projectAt(folder), sentAs: () => ({ kind: 'folder' }) }, content, serving);
  }

  it('is refused, also if its folder is public already', async () => {
    const refused = expect.stringMatching(/would be public.*static: \{\/: dist\}/s);
    expect(await judged('')).toEqual(refused);
    expect(await judged('', '/work/dist')).toEqual(refused);
    expect(await judged('', undefined, `\ufeff${scripts}`)).toEqual(refused);
    expect(await judged('', undefined, `${scripts},`)).toEqual(refused);
    expect(await judged('', '/work')).toMatch(/would (be public|publish).*static: \{\/: dist\}/s);
  });

  it('is refused if static leaves the folder at its address', async () => {
    expect(await judged('static: {/assets: dist}')).toContain('static: {/: dist}');
  });

  it('is accepted if static names what is served, or if the script is another one', async () => {
    expect([await judged('static: {/: dist}'), await judged('static: {/: .}')]).toEqual([null, null]);
    expect(await judged('', undefined, '{"scripts": {"lint": "build"}}')).toBeNull();
  });
});

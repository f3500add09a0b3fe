import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { scriptReads } from '../../../../src/apps/project/sources/script-reads.ts';
import { projectView, staleSteps } from '../../../../src/apps/project/sources/vagga-stale.ts';
import { loadProject } from '../../../../src/vagga/config/project.ts';
import { build, folder, useProjectFolder, write } from '../../../apps/project/project-folder.ts';
import { skippedWithout } from '../../../support/skipped.ts';

const noGit = skippedWithout('projects in git', 'git');

useProjectFolder();

const sources = {
  ...{ 'page.txt': '', Makefile: '', 'package.json': '', 'go.mod': '', 'redis/a.conf': '', 'src/main.c': '' },
  'bin/make-page': '#!/bin/sh\ncat page.txt > /page',
};

describe('a script', () => {
  it.each([
    ['cp page.txt /srv', ['page.txt']],
    ['cc -o /bin/app "/work/src/main.c"', ['src/main.c']],
    ['cd src && cc *.c -o /bin/app main.c', ['src/main.c']],
    ['cc src/*.c', ['src']],
    ['cp -r redis /etc', ['redis']],
    ['cp * /srv', ['']],
    ['./bin/make-page', ['bin/make-page', 'page.txt']],
    ['make install', ['']],
    ['make -C /work install', ['']],
    ['CGO_ENABLED=0 go build -o /bin/app', ['']],
    ['pip install .', ['']],
    ['npm ci --omit=dev', ['package.json']],
    ['npm install -g yarn; go install example.com/tool@v1', []],
    ['apt-get install redis # see page.txt', []],
    ['cd /tmp/tool && make && cp page.txt .', []],
    ["sed -i 's/a.*/b/' /etc/hosts; sed -i '.*' /etc/passwd; . /etc/profile", []],
  ])('"%s" uses %j', (script, expected) => {
    write(sources);
    expect(scriptReads(script, '.', projectView(folder))).toEqual(expected);
  });
});

describe('a step that uses files of the project', () => {
  function warningsOf(app: string, base = ''): readonly string[] {
    write(sources);
    const yaml = `containers: { app: { setup: [${app}] }, base: { setup: [${base}] } }`;
    const loaded = loadProject(folder, ['vagga.yaml'], () => Buffer.from(yaml));
    if (loaded.kind !== 'loaded' || loaded.project.mistakes.size > 0) throw new Error(yaml);
    return staleSteps('app', { ...loaded.project, project: projectView(folder), writesOf: () => [] });
  }

  it('gets a warning unless they are in the version before it', () => {
    const copy = '!Sh cp page.txt /srv';
    const warning = expect.stringMatching(
      /"!Sh cp page.txt \/srv" of container app uses page.txt.*!Depends.*build-command/,
    );
    expect(warningsOf(copy)).toEqual([warning]);
    expect(warningsOf(`${copy}, !Depends page.txt`)).toEqual([warning]);
    expect(warningsOf(`!Depends page.txt, ${copy}`)).toEqual([]);
    expect(warningsOf(`!Container base, ${copy}`, '!Depends .')).toEqual([]);
  });

  it('gets a warning if the version has only a list of dependencies', () => {
    expect(warningsOf('!Depends go.mod, !Cmd [go, build]')).toHaveLength(1);
    expect(warningsOf('!Depends src, !Cmd [go, build]')).toEqual([]);
  });

  it('gets a warning in a container that the app is built from', () => {
    const warnings = warningsOf('!Build { container: base, path: /a }', '!RunAs { script: cc main.c, work-dir: src }');
    expect(warnings).toEqual([expect.stringContaining('of container base uses src/main.c')]);
  });
});

it.skipIf(noGit)('warns of build output that git ignores, until files decides about it', async () => {
  write({ 'index.html': '', '.gitignore': 'dist\n*.log', 'dist/a.js': '', 'a.log': '' });
  write({ 'admin/package.json': '{}', 'admin/dist/b.js': '' });
  execFileSync('sh', ['-c', 'git init -q && git add .'], { cwd: folder });
  expect((await build()).warnings).toEqual([expect.stringMatching(/^Ignored by git.*: dist, admin\/dist\. .*"files"/)]);
  expect((await build('files: ["!**/dist"]')).warnings).toEqual([]);
  expect(await build('files: [dist, index.html]')).toMatchObject({ warnings: [], work: ['dist/a.js', 'index.html'] });
  expect((await build('static: {/: dist, /admin: admin/dist}')).warnings).toEqual([]);
});

it('refuses build-command without a vagga.yaml', async () => {
  write({ 'index.html': '' });
  await expect(build('build-command: build')).rejects.toThrow(/stellwerk.yaml:1:.*there is no vagga.yaml/);
});

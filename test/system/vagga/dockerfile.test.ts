import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { missingForRootless, type Project, vaggaHost } from './host.ts';
import { makeLayout, missingForImages, missingRegistry, run, serveRegistry } from './images.ts';

const missing = missingForRootless();
const cannotRun = skipped(missing === null, 'Dockerfiles in vagga', missing ?? '');
const missingTool = missingForImages() ?? missingRegistry();
const noRegistry = cannotRun || skipped(missingTool === null, 'base images of !Dockerfile', missingTool ?? '');

const base = 'FROM scratch AS base\nADD root.tar.gz /\n';
let host: Awaited<ReturnType<typeof vaggaHost>>;

function says(project: Project, args: readonly string[], options?: Parameters<Project['vagga']>[1]) {
  const done = project.installed(args, options);
  expect(done.status, done.stderr).toBe(0);
  return done;
}

beforeAll(async () => {
  if (!cannotRun) host = await vaggaHost();
});
afterAll(() => host?.remove());

describe.skipIf(cannotRun)('a project with only a Dockerfile', () => {
  let project: Project;
  const dockerfile = `${base}ENV GREETING=hello PATH=/tools:/bin
RUN mkdir -p /tools /app/node_modules/left && echo 'echo tool' > /tools/own && sed -i '1i#!/bin/sh' /tools/own && chmod +x /tools/own
RUN rm -r /data /usr/bin/which-one && mkdir /data && touch /data/two && chown 5:6 /data/two && echo preparing
WORKDIR /app
COPY . .
USER 5
ENTRYPOINT ["false"]
`;
  const version = (): string => says(project, ['_version_hash', 'app']).stdout;

  beforeAll(() => {
    const files = { Dockerfile: dockerfile, '.dockerignore': 'notes\nDockerfile', 'src/page': 'one', 'notes/a': '' };
    project = host.project('user', '', files);
    rmSync(project.file('vagga.yaml'));
  });

  const step = story();

  step('explains itself, and builds nothing unless it may', () => {
    expect(project.vagga([])).toMatchObject({ status: 127, stderr: expect.stringMatching(/Dockerfile.*vagga sh/s) });
    const refused = project.vagga(['--no-build', 'true']);
    expect(refused).toMatchObject({ status: 29, stderr: expect.not.stringContaining('preparing') });
  });

  step('runs a program in the current folder, with the variables and files of the image', () => {
    const script = `echo $GREETING $HOME $PWD; stat -c %u:%g /data/*; ls /usr/bin /node_modules/; ls -d /app/.v*;
      touch made /bin/discarded; exit 3`;
    const done = project.installed(['sh', '-c', script], { cwd: project.file('notes') });
    expect(done.stdout, done.stderr).toBe('hello /root /work/notes\n5:6\n/node_modules/:\nleft\n\n/usr/bin:\n');
    expect(done.status).toBe(3);
    expect(done.stderr).toMatch(/\[app 1\/1\] !Dockerfile 3\/5 RUN rm .*\n3\/5 \| preparing\n/);
    expect(statSync(project.file('notes/made')).uid).toBe(host.uid);
    expect(existsSync(project.file('.vagga/app/bin/discarded'))).toBe(false);
    expect(says(project, ['own'])).toMatchObject({ stdout: 'tool\n', stderr: '' });
  });

  step('keeps the modes of the folders in an archive that is added to the root', () => {
    expect(says(project, ['stat', '-c', '%a', '/', '/bin', '/usr/local']).stdout).toBe('755\n755\n755\n');
  });

  step('keeps its version for comments, unused stages, times, ignored files and an empty cache', () => {
    const before = version();
    writeFileSync(project.file('Dockerfile'), `# A comment.\nFROM scratch AS unused\nRUN false\n${dockerfile}`);
    writeFileSync(project.file('notes/a'), 'changed');
    utimesSync(project.file('src/page'), 1, 1);
    const env = { XDG_CACHE_HOME: project.file('notes/cache') };
    expect(says(project, ['_version_hash', 'app'], { env }).stdout).toBe(before);
  });

  step('runs only the changed step after an edit, and shares the other files with the earlier root', () => {
    const { ino } = statSync(project.file('.vagga/app/bin/busybox'));
    writeFileSync(project.file('src/page'), 'two');
    const done = says(project, ['cat', '/app/src/page']);
    expect(done.stdout).toBe('two');
    expect(done.stderr).toMatch(/built anew:\n.*COPY \. \..*RUN rm .*: cached/s);
    expect(statSync(project.file('.vagga/app/bin/busybox')).ino).toBe(ino);
  });

  step('does not pass a write to its root on to the cache or to later builds', () => {
    writeFileSync(project.file('.vagga/app/tools/own'), '#!/bin/sh\necho damaged');
    writeFileSync(project.file('src/page'), 'three');
    expect(says(project, ['own'])).toMatchObject({
      stdout: 'tool\n',
      stderr: expect.not.stringContaining('| preparing'),
    });
  });

  step('names the line of a step that fails', () => {
    writeFileSync(project.file('Dockerfile'), `${base}RUN echo why && false`);
    const stderr = expect.stringMatching(/vagga: .*Dockerfile:3: RUN echo why.*\n +why/);
    expect(project.vagga(['true'])).toMatchObject({ status: 121, stderr });
  });
});

describe.skipIf(cannotRun)('!Dockerfile', () => {
  let project: Project;
  const env = { TOKEN: 'first-secret' };

  beforeAll(() => {
    const dockerfile = `${base}ARG WORD
ENV SEEN=$WORD
COPY . /context
RUN --mount=type=secret,id=a --mount=type=secret,id=b cat /run/secrets/a /run/secrets/b | wc -c > /length && rm /data/one
FROM base
RUN false
`;
    const yaml = `
containers:
  app:
    setup:
    - &step !Dockerfile
      file: docker/App
      context: web
      target: base
      args: { WORD: given }
      secrets: { a: { env: TOKEN }, b: { file: web/key } }
    - !Sh echo $SEEN > /later
  mixed: { setup: [!Text { /before: text }, *step] }
  heir: { setup: [!Container app] }
commands:
  show: !Command { container: heir, run: "cat /later /length /context/page; ls /context; echo $SEEN" }
`;
    project = host.project('user', yaml, { 'docker/App': dockerfile, 'web/key': 'abc', 'web/page': 'one\n' });
    cpSync(project.file('root.tar.gz'), project.file('web/root.tar.gz'));
  });

  const step = story();

  step('builds with its keys, and is a base for later steps and containers', () => {
    expect(project.vagga(['show'])).toMatchObject({
      status: 121,
      stderr: expect.stringContaining('secret a needs the variable TOKEN'),
    });
    expect(says(project, ['show'], { env }).stdout).toBe('given\n15\none\npage\nroot.tar.gz\ngiven\n');
  });

  step('needs no secret once it is built, and gets no plan for the fast path', () => {
    writeFileSync(project.file('web/key'), 'other');
    const { stderr } = says(project, ['show'], { env: { VAGGA_DEBUG_FAST_PATH: '1' } });
    expect(stderr).toContain('no plan: a version with !Dockerfile depends on more than files\n');
  });

  step('adds the image to the files of earlier steps, as a copy', () => {
    expect(says(project, ['_run', 'mixed', 'sh', '-c', 'cat /before /length; ls /data'], { env }).stdout).toBe(
      'text15\n',
    );
    const { ino } = statSync(project.file('.vagga/mixed/length'));
    const cache = join(project.folder, '../.cache/stellwerk/dockerfile');
    expect(execFileSync('find', [cache, '-inum', String(ino)], { encoding: 'utf8' })).toBe('');
  });
});

it.skipIf(noRegistry)('keeps the image of a tag, also without its registry, until a build is forced', async () => {
  const project = host.project('user', 'containers: { app: { setup: [!Dockerfile ] } }');
  const layout = project.file('layout');
  makeLayout(layout, project.file('scratch'));
  const registry = await serveRegistry(project.file('registry'));
  const image = `${registry.host}/base:latest`;
  const push = (tag: string) =>
    run('skopeo', 'copy', '--dest-tls-verify=false', `oci:${layout}:${tag}`, `docker://${image}`);
  const files = (): string => says(project, ['_run', 'app', 'ls', '/data']).stdout;
  try {
    writeFileSync(project.file('Dockerfile'), `FROM ${image}`);
    push('v1');
    const first = files();
    push('v2');
    expect(files()).toBe(first);
    expect(says(project, ['_build', '--force', 'app']).stderr).not.toContain('WARNING');
    expect(files()).not.toBe(first);
  } finally {
    registry.stop();
  }
  expect(says(project, ['_run', 'app', 'echo']).stderr).toBe('');
});

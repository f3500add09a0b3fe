import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../support/cluster/host.ts';
import { type Running, succeed } from '../../support/running.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { missingForRootless, withOwnMounts } from '../vagga/host.ts';

const obstacle = clusterObstacle() ?? missingForRootless();
const cannotRun = skipped(obstacle === null, 'the build command of a release', obstacle ?? '');

const compile = 'busybox mkdir -p dist && busybox cp page.txt dist/index.html';
const manifest = 'instances: 1\nport: 8080\nupdate: {watch: 0s}\nstatic: {/files: .}\n';

function vaggaFile(steps: string): string {
  return `containers: { app: { setup: [!Tar { url: /volumes/test/root.tar }, ${steps}] } }
commands:
  check: !Command { container: app, run: busybox test -s page.txt }
  build: !Command { container: app, prerequisites: [check], run: "${compile} && echo built && busybox chown 5 dist" }
  run: !Command { container: app, run: busybox httpd -f -p 8080 -h /work/dist }`;
}

describe.skipIf(cannotRun)('a vagga project of an ordinary user', () => {
  let cluster: DeployCluster;
  let home: string;
  let cwd: string;

  function write(files: Readonly<Record<string, string>>): void {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  }

  function asNobody(...words: readonly string[]): Running {
    const script = `chown -R 65534:65534 ~ && mount --bind ~/subids /etc/subuid && mount --bind ~/subids /etc/subgid &&
      exec setpriv --reuid=65534 --regid=65534 --clear-groups "$@"`;
    const key = readFileSync(join(cluster.home, '.ssh/id_ed25519'), 'utf8');
    const env = { HOME: home, STELLWERK_SYNC_KEY: key, VAGGA_SETTINGS: `external-volumes: { test: ${home} }` };
    return cluster.exec([...withOwnMounts, 'sh', '-c', script, 'sh', ...words], { cwd, env });
  }

  function deploy(...options: readonly string[]): Running {
    return asNobody(
      ...stellwerk,
      'deploy',
      ...options,
      '--to',
      cluster.entry.addr,
      '--token-file',
      join(home, 'tokens'),
    );
  }

  function get(path: string) {
    return cluster.entry.http(`http://site.apps.test/files/${path}`);
  }

  beforeAll(async () => {
    cluster = new DeployCluster(1);
    await cluster.start();
    home = cluster.sample('user');
    cwd = join(home, 'site');
    execFileSync('sh', ['-c', 'tar -cf root.tar bin $(ls -d lib* usr 2>/dev/null) && mkdir site'], { cwd: home });
    write({ '../tokens': `root admin ${cluster.token}\n`, '../subids': 'nobody:700000:65536\n' });
    write({ 'page.txt': 'one', '.gitignore': 'dist\nprivate', private: 'secret', 'stellwerk.yaml': manifest });
    write({ 'vagga.yaml': vaggaFile(`!Sh "${compile}"`) });
    await succeed(asNobody('sh', '-c', 'git init -q && git add .'));
  });
  afterAll(() => cluster?.stop());

  const step = story();

  step('gets warnings for a step that writes into the project, and for its ignored output', async () => {
    const plan = await deploy('--plan');
    expect(plan.output).toMatch(/warning: The step "!Sh .* wrote dist into the project.*"build-command"/);
    expect(plan.output).toMatch(/warning: Ignored by git, and therefore left out: dist\. .*"build-command"/);
    expect((await succeed(asNobody('git', 'status', '--short'))).output).not.toContain('.vagga');
  });

  step('deploys the output of its build command, and no old output or other ignored file', async () => {
    write({ 'vagga.yaml': vaggaFile(''), 'stellwerk.yaml': `${manifest}build-command: build`, 'dist/old.js': '' });
    write({ 'page.txt': 'two' });
    expect((await succeed(deploy('--yes'))).output.match(/warning.*/g)).toEqual([
      expect.stringContaining('static./files publishes source or private files: vagga.yaml.'),
    ]);
    expect(await cluster.entry.http('http://site.apps.test/')).toMatchObject({ status: 200, body: 'two' });
    for (const path of ['dist/old.js', 'private']) expect((await get(path)).status, path).toBe(404);
  });

  step('runs the command for each release, and leaves nothing behind', async () => {
    rmSync(join(cwd, 'dist'), { recursive: true });
    write({ 'page.txt': 'three' });
    expect((await succeed(deploy())).output).toContain('built\n');
    expect((await get('dist/index.html')).body).toBe('three');
    expect(existsSync(join(cwd, 'dist'))).toBe(false);
    expect(readdirSync(join(cwd, '.vagga/.transient'))).toEqual([]);
  });

  step('sends nothing if the command or a prerequisite fails', async () => {
    write({ 'page.txt': '' });
    const output = expect.stringMatching(
      /"vagga build" \(stellwerk.yaml:5\) ended with exit code 1.*Nothing was sent/s,
    );
    expect(await deploy()).toMatchObject({ code: 1, output });
    expect((await cluster.app('site')).release).toBe(2);
  });

  step(
    'with only a Dockerfile shares its steps between vagga and deploy, which warns of an incomplete context',
    async () => {
      cwd = join(home, 'docker');
      execFileSync('sh', ['-c', 'mkdir docker && cp root.tar docker && ln -s ../site docker/common'], { cwd: home });
      write({ Dockerfile: 'FROM scratch\nADD root.tar /\nCOPY . /app\nRUN echo > /made\nCMD ["/bin/server"]' });
      const layers = (): readonly string[] => readdirSync(join(home, '.cache/stellwerk/dockerfile/layers/65534/kept'));
      await succeed(asNobody(...stellwerk, 'vagga', 'busybox', 'test', '-f', '/made'));
      const before = layers();
      const { output } = await succeed(deploy('--plan'));
      expect(output).toMatch(/warning: Links whose target is not deployed: common -> \.\.\/site/);
      expect(output).not.toContain('vagga.yaml');
      expect(layers()).toEqual(before);
    },
  );
});

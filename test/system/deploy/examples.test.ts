import { execFileSync, spawn, spawnSync } from 'node:child_process';
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { freemem } from 'node:os';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { packageRoot } from '../../../src/native/load.ts';
import { writeArchive } from '../../apps/project/oci-archive.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../support/cluster/host.ts';
import { withLibraries } from '../../support/libraries.ts';
import { downloadEnv } from '../../support/node.ts';
import { follow, type Running, succeed } from '../../support/running.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { isThorough, longOnly } from '../../support/thorough.ts';
import { missingForRootless, withOwnMounts } from '../vagga/host.ts';

const obstacle = clusterObstacle();
const noCluster = skipped(obstacle === null, 'deployment of the examples', obstacle ?? '');
const mirror = 'http://deb.debian.org/debian/dists/bookworm/InRelease';
const answer = noCluster
  ? null
  : await fetch(mirror, { method: 'HEAD', signal: AbortSignal.timeout(15_000) }).catch(() => null);
const noDebian =
  noCluster || skipped(answer?.ok === true, 'examples that install Debian', `${mirror} cannot be reached`);
const missing = missingForRootless();
const noRootless = skipped(missing === null, 'deployment by an ordinary user', missing ?? '');

const password = 'correct-horse-4711';
const slow = { timeout: 900_000 };
let cluster: DeployCluster;
let builds: Promise<unknown> = Promise.resolve();
/** Examples that serve their first release. */
const deployed: string[] = [];

function path(app: string, file = ''): string {
  return join(cluster.home, app, file);
}

function run(app: string, ...words: readonly string[]): Running {
  return cluster.run(words, { cwd: path(app) });
}

async function output(app: string, ...words: readonly string[]): Promise<string> {
  return (await succeed(run(app, ...words))).output;
}

function edit(app: string, file: string, from: string | RegExp, to: string): void {
  writeFileSync(path(app, file), readFileSync(path(app, file), 'utf8').replace(from, to));
}

/** Copies an example and builds its containers, because the user's computer in the test network has no internet. */
async function copy(app: string, ...containers: readonly string[]): Promise<void> {
  const filter = (file: string): boolean => basename(file) !== '.vagga';
  cpSync(join(packageRoot(), 'examples/deploy', app), path(app), { recursive: true, filter });
  if (containers.length === 0) return;
  mkdirSync(join(cluster.dir, 'cache'), { recursive: true });
  const env = { VAGGA_SETTINGS: `cache-dir: ${join(cluster.dir, 'cache')}`, ...downloadEnv };
  const words = [...stellwerk.slice(1), 'vagga', '_build', ...containers];
  // One at a time, so that all share the layer of Debian.
  builds = builds.then(() => succeed(follow(spawn(process.execPath, words, { cwd: path(app), env }))));
  await builds;
}

async function expectPage(app: string, text: string, page = '/'): Promise<void> {
  for (const host of cluster.hosts)
    expect(await host.http(`http://${app}.apps.test${page}`)).toMatchObject({
      status: 200,
      body: expect.stringContaining(text),
    });
}

async function expectGreeting(app: string, word: string): Promise<void> {
  // Until they have ended, old instances answer on open connections, and old workers take tasks.
  const isAlone = async (): Promise<boolean> =>
    (await cluster.app(app)).processes.every(({ instances, wanted }) => instances.length === wanted);
  await cluster.until(`the end of the old instances of ${app}`, isAlone, { intervalMs: 250 });
  if (app !== 'worker') return expectPage(app, `${word} from`);
  const task = `task-${Date.now()}`;
  await output(app, 'run', app, 'sh', 'enqueue.sh', task);
  expect(await workerLog(task)).toContain(`${word} from the worker: ${task} is done`);
}

function workerLog(task: string): Promise<string> {
  const look = async (): Promise<string | false> => {
    const text = JSON.stringify(await cluster.entry.get('/v1/logs/app@worker?lines=1000'));
    return text.includes(`${task} is done`) && text;
  };
  return cluster.until(task, look, { intervalMs: 500 });
}

async function containersOf(app: string, process: string): Promise<readonly string[]> {
  const { processes } = await cluster.app(app);
  return processes.find(({ name }) => name === process)?.instances.map(({ container }) => container) ?? [];
}

interface Story {
  readonly app: string;
  /** Contains the greeting. */
  readonly file: string;
  readonly options?: readonly string[];
  damage(): void;
  readonly code?: number;
  readonly complaint: RegExp;
}

/** Changes a deployed example, breaks it and rolls it back. */
async function changeBreakAndRollBack({ app, file, options = [], damage, code = 1, complaint }: Story): Promise<void> {
  await expectGreeting(app, 'Hello');
  edit(app, file, 'Hello from', 'Howdy from');
  expect(await output(app, 'deploy', ...options)).toMatch(
    /^\S+ r2 +after r1\n {2}connect .*\n {2}build +\d files? changed/m,
  );
  await expectGreeting(app, 'Howdy');
  damage();
  expect(await run(app, 'deploy', ...options)).toMatchObject({ code, output: expect.stringMatching(complaint) });
  await expectGreeting(app, 'Howdy');
  await output(app, 'rollback');
  await expectGreeting(app, 'Hello');
  deployed.push(app);
}

async function tryStaticSite(): Promise<void> {
  const [app, file] = ['static', 'index.html'];
  await copy(app);
  expect(existsSync(path(app, 'stellwerk.yaml'))).toBe(false);
  await output(app, 'deploy');
  const damage = (): void => {
    writeFileSync(path(app, 'stellwerk.yaml'), '');
    rmSync(path(app, file));
  };
  await changeBreakAndRollBack({ app, file, damage, code: 2, complaint: /found no program/ });
}

let triedStaticSite: Promise<void> | undefined;
const staticSite = (): Promise<void> => (triedStaticSite ??= tryStaticSite());

describe.skipIf(noCluster)('on several hosts', () => {
  beforeAll(() => {
    // Deleting twelve copies of Debian from a disk can take minutes.
    cluster = new DeployCluster(isThorough ? 3 : 2, freemem() > 16 * 2 ** 30 ? 'memory' : undefined);
    return cluster.start();
  }, slow.timeout);
  afterAll(() => cluster?.stop(), slow.timeout);

  describe('a lithos image', () => {
    const manifest = 'memory: 16Mi\nsecrets: [KEY]\nupdate: {watch: 0s}\n';
    const setKey = (input: string): Running => cluster.run(['secrets', 'set', 'KEY'], { cwd: path('shop'), input });
    async function expectNothingSent(app: string): Promise<void> {
      expect(JSON.stringify(await cluster.entry.get('/v1/sync'))).not.toContain(`/${app}/`);
      expect(JSON.stringify(await cluster.entry.get('/v1/schedule'))).not.toContain(app);
    }

    const step = story();

    step('with an unknown key or a missing secret is refused before anything is sent', async () => {
      cluster.sample('shop', { manifest: `${manifest}instanses: 3` });
      expect(await run('shop', 'deploy')).toMatchObject({
        code: 2,
        output: expect.stringMatching(/stellwerk.yaml:4:1: .*did you mean instances/),
      });
      cluster.sample('shop', { manifest });
      expect(await run('shop', 'deploy')).toMatchObject({
        code: 1,
        output: expect.stringContaining('stellwerk secrets set shop KEY'),
      });
      await expectNothingSent('shop');
    });

    step('has a plan with origins and hosts that changes nothing', async () => {
      const files = readdirSync(cluster.sample('draft', { manifest: 'instances: 3' }), { recursive: true });
      const plan = await output('draft', 'deploy', '--plan');
      expect(plan).toMatch(/memory: 512Mi +# default\n.*instances: 3 +# stellwerk.yaml:1\n/s);
      const places = isThorough ? 'web1 1, web2 1, web3 1' : '(web1 2, web2 1|web1 1, web2 2)';
      expect(plan).toMatch(
        new RegExp(`draft would get r1 at http://draft\\.apps\\.test\\n {2}web {3}3 of 3 {3}${places}`),
      );
      expect(readdirSync(path('draft'), { recursive: true })).toEqual(files);
      await expectNothingSent('draft');
    });

    step('is deployed with its secret, and not again while nothing changes', async () => {
      await succeed(setKey('first\n'));
      const events = (await succeed(run('shop', 'deploy', '--json'))).stdout
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line));
      expect(events.filter(({ kind }) => kind === 'step').map(({ step }) => step)).toEqual([
        'connect',
        'build',
        'send',
        'start',
        'serve',
      ]);
      expect(events.at(-1)).toMatchObject({
        kind: 'result',
        outcome: 'done',
        release: 1,
        urls: ['http://shop.apps.test'],
      });
      await expectPage('shop', 'KEY=first\n', '/environ');
      expect(await output('shop', 'deploy', '--plan')).toContain(
        'shop would keep r1 at http://shop.apps.test\nNo diff',
      );
      expect(await output('shop', 'deploy')).toContain('Nothing has changed since shop r1');
    });

    step('cannot take the domain of another app', async () => {
      cluster.sample('rival', { manifest: 'http: shop.apps.test' });
      expect(await run('rival', 'deploy')).toMatchObject({
        code: 1,
        output: expect.stringMatching(/shop.apps.test.* shop\b/),
      });
      await expectNothingSent('rival');
    });

    step('gets a changed secret, which is in no file, answer or command line', async () => {
      const texts = [(await succeed(setKey(password))).output];
      texts.push(
        await output('shop', 'secrets'),
        await output('shop', 'deploy', '--plan'),
        await output('shop', 'logs'),
      );
      for (const route of [
        'schedule',
        'scheduler_input',
        'overview',
        'apps',
        'apps/shop/secrets',
        'apps/shop/releases/2',
      ])
        texts.push(JSON.stringify(await (await cluster.leader()).get(`/v1/${route}`)));
      texts.push(spawnSync('sh', ['-c', 'cat /proc/[0-9]*/cmdline'], { encoding: 'utf8' }).stdout);
      expect(texts.join()).toMatch(/KEY +\d{4}-.*\/bin\/server/s);
      expect(texts.filter((text) => text.includes(password))).toEqual([]);
      expect(spawnSync('grep', ['-rlF', password, cluster.dir], { encoding: 'utf8' }).stdout).toBe('');
      await cluster.until('the end of r1', async () => !(await containersOf('shop', 'web')).join().includes('-r1-'));
      await expectPage('shop', `KEY=${password}\n`, '/environ');
    });

    step('does not keep a secret that breaks it', async () => {
      const { code, output: text } = await cluster.run(['secrets', 'set', 'shop', 'EXIT'], { input: '3' });
      expect([code, text]).toEqual([1, expect.stringContaining('r3 was not deployed')]);
      expect(await output('shop', 'secrets')).not.toContain('EXIT');
    });

    step('returns to a kept release without waiting', async () => {
      expect(await output('shop', 'deploy', '--release', 'r1', '--no-wait')).toMatch(
        /r1 with the present secrets.*r4 is being deployed/s,
      );
      await cluster.until('r4', async () => (await cluster.app('shop')).release === 4);
    });
  });

  it.skipIf(noRootless)('an ordinary user deploys a container with private files of its other users', async () => {
    const cwd = cluster.sample('rootless', { manifest: 'prepare: cat /private/note\ninstances: 1\nfiles: []' });
    const setup = 'mkdir -m 700 /private && echo kept > /private/note && busybox chown -R 5:5 /private';
    const files = {
      'vagga.yaml': `containers: { app: { setup: [!Tar { url: ./root.tar }, !Sh "${setup}"] } }
commands: { run: !Supervise { children: { web: !Command { container: app, run: server } } } }`,
      tokens: `root admin ${cluster.token}\n`,
      subids: 'nobody:700000:65536\n',
    };
    execFileSync('tar', ['-cf', 'root.tar', ...readdirSync(cwd)], { cwd });
    for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
    const asNobody = `chown -R 65534:65534 . && mount --bind subids /etc/subuid && mount --bind subids /etc/subgid &&
      exec setpriv --reuid=65534 --regid=65534 --clear-groups "$@"`;
    const words = [...stellwerk, 'deploy', '--to', cluster.entry.addr, '--token-file', 'tokens'];
    const env = { HOME: cwd, STELLWERK_SYNC_KEY: readFileSync(path('.ssh', 'id_ed25519'), 'utf8') };
    const ended = await succeed(
      cluster.exec([...withOwnMounts, 'sh', '-c', asNobody, 'sh', ...words], {
        cwd,
        env,
      }),
    );
    expect(ended.output).toMatch(/ {4}kept\n {2}prepare done/);
    await expectPage('rootless', 'v1');
  });

  const isShort = longOnly('examples that install a distribution');
  describe.concurrent('an example is deployed, changed, broken and rolled back:', () => {
    // It installs two large images. deploy-images and deploy-updates always test a database and `prepare`.
    it.skipIf(noDebian || isShort)('Python with a database', slow, async () => {
      const app = 'python';
      await copy(app, 'app');
      await copy(app, 'postgresql');
      await succeed(cluster.run(['secrets', 'set', app, 'POSTGRES_PASSWORD'], { input: password }));
      expect(await output(app, 'deploy')).toContain('applying 001-notes.sql');
      await cluster.entry.http('http://python.apps.test/', { method: 'POST', body: 'Buy milk' });
      const database = await containersOf(app, 'db');
      writeFileSync(path(app, 'migrations/002.sql'), "INSERT INTO notes (body) VALUES ('Migrated')");
      const damage = (): void => writeFileSync(path(app, 'migrations/003.sql'), 'ALTER TABLE missing ADD x text');
      await changeBreakAndRollBack({
        app,
        file: 'notes.py',
        damage,
        complaint: /"missing" does not exist.*r3 was not deployed/s,
      });
      await expectPage(app, '- Migrated\n- Buy milk');
      expect(await containersOf(app, 'db')).toEqual(database);
    });

    // vagga-distro always tests a Debian root, and deploy-faults jobs.
    it.skipIf(noDebian || isShort)('a worker with a job', slow, async () => {
      const [app, file] = ['worker', 'work.sh'];
      await copy(app, 'app');
      expect(await output(app, 'deploy')).toContain('no public address');
      await changeBreakAndRollBack({
        app,
        file,
        damage: () => edit(app, file, /^done/m, ''),
        complaint: /wrote last:.*Syntax error/s,
      });
      await workerLog('report');
    });

    // The static site always tests the files that the router serves.
    it.skipIf(noDebian || isShort)('Node.js', slow, async () => {
      const [app, file] = ['node', 'server.mjs'];
      await copy(app, 'app');
      expect(await output(app, 'deploy')).toMatch(
        /node r1 +first release\n.*container app of vagga.yaml.*3 of 3 ready.*port 3000.*http:\/\/node.apps.test.*\nServes after/s,
      );
      await expectPage(app, 'sans-serif', '/assets/style.css');
      const complaint =
        /r2 serves alone again.*r3 was not deployed.*server.open is not a function.*logs node --release r3/s;
      await changeBreakAndRollBack({
        app,
        file,
        damage: () => appendFileSync(path(app, file), 'server.open();'),
        complaint,
      });
    });

    it('a static site', slow, () => staticSite());

    it.skipIf(noRootless)('a Dockerfile', slow, async () => {
      const [app, file] = ['dockerfile', 'pages/index.txt'];
      await copy(app);
      // A stage with this machine's BusyBox replaces the image from the public registry.
      cpSync('/bin/busybox', path(app, 'busybox'));
      edit(app, 'Dockerfile', /busybox:stable/g, 'base');
      edit(
        app,
        'Dockerfile',
        /^/,
        'FROM scratch AS base\nCOPY busybox /bin/\nRUN ["busybox", "--install", "-s", "/bin"]\n',
      );
      expect(await output(app, 'deploy')).toMatch(/build +\[pages 3\/3\] RUN mkdir.*1 of 1 ready/s);
      await expectGreeting(app, 'Hello');
      edit(app, file, 'Hello', 'Howdy');
      expect(await output(app, 'deploy')).not.toContain('[base');
      await expectGreeting(app, 'Howdy');
      edit(app, 'Dockerfile', 'mkdir /site', 'mkdir /no/site');
      expect(await run(app, 'deploy')).toMatchObject({
        code: 1,
        output: expect.stringMatching(/Dockerfile:8: RUN mkdir.*exit code 1\n +mkdir: can't create/),
      });
      await output(app, 'rollback');
      await expectGreeting(app, 'Hello');
    });

    it('an OCI image', slow, async () => {
      const app = 'oci';
      await copy(app);
      // An archive with this machine's BusyBox replaces the image from the public registry.
      await writeArchive(path(app, 'busybox.tar'), { Cmd: ['sh'] }, [
        ...withLibraries(['/bin/busybox']),
        { name: 'bin/httpd', type: 'link', linkname: 'bin/busybox' },
      ]);
      const options = ['--image', 'busybox.tar'];
      await output(app, 'deploy', ...options);
      const damage = (): void => edit(app, 'stellwerk.yaml', '/work/www', '/work/missing');
      await changeBreakAndRollBack({
        app,
        file: 'www/index.html',
        options,
        damage,
        complaint: /wrote last:.*\/work\/missing/s,
      });
    });
  });

  it('the examples keep working while each of them is moved by a drain', slow, async () => {
    // If this test runs alone or first, there is no example yet.
    await staticSite();
    const processes = async (app: string) => (await cluster.app(app)).processes;
    // An example may have its only instance on any host.
    for (const { name } of cluster.hosts) {
      const ended = await cluster.run(['hosts', 'drain', name]);
      const all = (await Promise.all(deployed.map(processes))).flat();
      const pinned = all.filter(({ volumes }) => volumes.some(({ host }) => host === name));
      expect(ended.code, ended.output).toBe(pinned.length > 0 ? 4 : 0);
      // The schedule lists an instance as leaving or draining until the round after its end.
      const staying = all.filter(({ instances }) =>
        instances.some(({ host, state }) => host === name && state !== 'leaving' && state !== 'draining'),
      );
      expect(staying).toEqual(pinned);
      for (const app of deployed) await expectGreeting(app, 'Hello');
      await succeed(cluster.run(['hosts', 'undrain', name]));
    }
  });
});

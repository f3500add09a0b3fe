import { execFileSync, spawnSync } from 'node:child_process';
import { appendFileSync, cpSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Release } from '../../../src/apps/model/release.ts';
import { ensureText } from '../../../src/apps/setup/files.ts';
import { packageRoot } from '../../../src/native/load.ts';
import { postgresVersion } from '../../soak/apps/project.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../support/cluster/host.ts';
import { serveImages } from '../../support/cluster/registry.ts';
import { type Running, succeed } from '../../support/running.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';
import { busyboxImage, nodeImage, postgresImage, redisImage } from '../../support/stack-images.ts';
import { story } from '../../support/story.ts';
import { patiently } from './deployed-shop.ts';

const postgres = postgresVersion();
const obstacle =
  clusterObstacle() ??
  missingPrograms('docker-registry', 'redis-server', '/usr/bin/python3') ??
  (postgres === null ? 'PostgreSQL is missing (apt-get install postgresql)' : null);
const noCluster = skipped(obstacle === null, 'deployment of Compose projects', obstacle ?? '');

const url = 'http://words.apps.test';
const password = 'correct-horse-4711';
/** Shortens the waits that follow an update. */
const quick = 'update: {watch: 0s, drain: 1s}';
const slow = { timeout: 300_000 };
let cluster: DeployCluster;
let env: NodeJS.ProcessEnv;

const path = (app: string, file = ''): string => join(cluster.home, app, file);
const run = (app: string, ...words: readonly string[]): Running => cluster.run(words, { cwd: path(app), env });
const output = async (app: string, ...words: readonly string[]) => (await succeed(run(app, ...words))).output;

function edit(file: string, from: string | RegExp, to: string): void {
  const text = readFileSync(path('words', file), 'utf8');
  expect(text).toMatch(from);
  writeFileSync(path('words', file), text.replace(from, to));
}

/** The processes of the containers of these services, on all hosts. */
async function programsOf(...services: readonly string[]): Promise<readonly string[]> {
  const running = await Promise.all(cluster.hosts.map((host) => host.running()));
  const found = running
    .flatMap((containers) => [...containers])
    .filter(([name]) => services.some((service) => name.startsWith(`app@words/${service}-r`)));
  expect(found).toHaveLength(services.length);
  return found.map((each) => each.join(' '));
}

/** After a pause, a POST uses no kept connection, which might still lead to an old instance. */
async function expectGreeting(word: string): Promise<void> {
  for (const host of cluster.hosts)
    expect((await host.http(url, { method: 'POST' })).body).toBe(`${word} from the word counter\n`);
}

async function upload(body: string, token: string): Promise<number> {
  const headers = { authorization: `Bearer ${token}` };
  return (await cluster.entry.http(`${url}/documents`, { method: 'POST', headers, body })).status;
}

/** The list comes from PostgreSQL, and the total from Redis. */
function expectCounts(...counts: readonly number[]): Promise<void> {
  const pages = () =>
    Promise.all(['documents', 'total'].map(async (page) => (await cluster.entry.http(`${url}/${page}`)).body));
  // After a crash, PostgreSQL skips some values of a sequence.
  const list = expect.stringMatching(`^${counts.map((count) => `\\d+: ${count} words\n`).join('')}$`);
  return expect.poll(pages, patiently).toEqual([list, `${counts.reduce((sum, count) => sum + count)}\n`]);
}

/** Expects that the stateless page always answers meanwhile, and that the data stores keep running. */
async function undisturbed(work: () => Promise<void>): Promise<void> {
  const stores = await programsOf('db', 'redis');
  const load = cluster.load(url, 30);
  await work().finally(() => load.stop());
  expect(load.report.failures).toEqual([]);
  expect(load.report.sent).toBeGreaterThan(0);
  expect(await programsOf('db', 'redis')).toEqual(stores);
}

describe.skipIf(noCluster)('on one host', slow, () => {
  beforeAll(async () => {
    cluster = new DeployCluster(1);
    const images = [busyboxImage(), redisImage(), postgresImage(postgres ?? ''), nodeImage(postgres ?? '')];
    [env] = await Promise.all([serveImages(cluster, await Promise.all(images)), cluster.start()]);
  }, slow.timeout);
  afterAll(() => cluster?.stop(), slow.timeout);

  describe('the Compose example', () => {
    beforeAll(() => {
      cpSync(join(packageRoot(), 'examples/deploy/compose'), path('words'), { recursive: true });
      // The base image has these packages already.
      edit('Dockerfile', /^RUN apk .*\n/m, '');
      writeFileSync(path('words', 'stellwerk.yaml'), `${quick}\nprocesses: {uploads: {${quick}}, worker: {${quick}}}`);
    });

    const step = story();

    step('names the variables that it needs', async () => {
      cpSync(path('words', '.env.example'), path('words', '.env'));
      expect(await run('words', 'deploy')).toMatchObject({
        code: 2,
        output: expect.stringMatching(/compose.yaml:\d+.*UPLOAD_TOKEN.*copy .env.example to .env/),
      });
    });

    step('reads an env file that is a pipe only once', async () => {
      const line =
        'printf "POSTGRES_PASSWORD=a\\nUPLOAD_TOKEN=b\\n" | "$@" deploy --plan --env-file /dev/stdin --to "$0"';
      const piped = cluster.exec(['sh', '-c', line, cluster.entry.addr, join(packageRoot(), 'bin/stellwerk')], {
        cwd: path('words'),
        env,
      });
      expect((await succeed(piped)).stdout).toContain('Nothing was sent.');
    });

    step('starts, and passes an upload through all its services', async () => {
      writeFileSync(path('words', '.env'), `POSTGRES_PASSWORD=${password}\nUPLOAD_TOKEN=first\n`);
      const text = await output('words', 'deploy');
      expect(text).toContain(url);
      // Four services have the same root, which is sent once.
      const [, total, sent] = /send +(\d+) MiB, of which (\d+) MiB were new/.exec(text) ?? [];
      expect(Number(sent)).toBeLessThan(Number(total) / 2);
      await expectGreeting('Hello');
      expect(await upload('one two three', 'first')).toBe(201);
      await expectCounts(3);
      const { processes } = await cluster.app('words');
      const ready = Object.fromEntries(processes.map(({ name, ready, once }) => [name, once ?? ready]));
      expect(ready).toEqual({ web: 2, uploads: 1, worker: 1, migrate: 'done', db: 1, redis: 1 });
    });

    step('shows the password in no plan, schedule or page', async () => {
      const texts = [await output('words', 'deploy', '--plan')];
      const ofApp = ['', '/secrets', '/usage', '/releases/1'].map((route) => `/v1/apps/words${route}`);
      for (const route of ['/v1/schedule', '/v1/scheduler_input', '/v1/overview', '/v1/apps', ...ofApp])
        texts.push(JSON.stringify(await (await cluster.leader()).get(route)));
      for (const host of cluster.hosts)
        texts.push(JSON.stringify([await host.get('/all_processes'), await host.tree.status()]));
      expect(texts.join()).toMatch(/PGPASSWORD.*\$\{POSTGRES_PASSWORD\}.*redis-server.*worker\.mjs/s);
      expect(texts.filter((text) => text.includes(password))).toEqual([]);
      const folders = cluster.hosts.map((host) => host.path());
      expect(spawnSync('grep', ['-rlF', password, ...folders], { encoding: 'utf8' }).stdout).toBe('');
    });

    step('keeps the published port of the database private', async () => {
      const db = (await cluster.app('words')).processes.find(({ name }) => name === 'db');
      const ports = [5432, db?.door, db?.instances[0]?.port].flatMap((port) => port ?? []);
      const probe = (ip: string, port: number) =>
        cluster.exec([`/usr/lib/postgresql/${postgres}/bin/pg_isready`, '-h', ip, '-p', `${port}`, '-t', '2']);
      const answers = await Promise.all(cluster.hosts.flatMap(({ ip }) => ports.map((port) => probe(ip, port))));
      expect(answers.map(({ stdout }) => stdout).filter((text) => !text.includes('no response'))).toEqual([]);
    });

    step('gets new code', () =>
      undisturbed(async () => {
        edit('app/web.mjs', 'Hello from', 'Howdy from');
        await output('words', 'deploy');
        await expectGreeting('Howdy');
        expect(await upload('four five', 'first')).toBe(201);
        await expectCounts(3, 2);
      }),
    );

    step('survives a migration that fails', () =>
      undisturbed(async () => {
        const others = await programsOf('uploads', 'worker');
        appendFileSync(path('words', 'app/schema.sql'), 'DROP TABLE missing;\n');
        expect(await run('words', 'deploy')).toMatchObject({
          code: 1,
          output: expect.stringMatching(
            /r3 was not deployed.*"missing" does not exist|"missing" does not exist.*r3 was not deployed/s,
          ),
        });
        expect(await programsOf('uploads', 'worker')).toEqual(others);
        edit('app/schema.sql', 'DROP TABLE missing;\n', '');
      }),
    );

    step('survives a web service that fails', () =>
      undisturbed(async () => {
        edit('app/web.mjs', 'serve(8000', 'serf(8000');
        expect(await run('words', 'deploy')).toMatchObject({
          code: 1,
          output: expect.stringMatching(/r4 was not deployed.*serf is not defined/s),
        });
        await expectGreeting('Howdy');
        edit('app/web.mjs', 'serf(8000', 'serve(8000');
      }),
    );

    step('is rolled back', () =>
      undisturbed(async () => {
        await output('words', 'rollback');
        await expectGreeting('Hello');
        await expectCounts(3, 2);
      }),
    );

    step('gets a changed variable of .env and a secret only where they are used', () =>
      undisturbed(async () => {
        const others = await programsOf('uploads', 'worker');
        edit('app/web.mjs', 'Howdy from', 'Hello from');
        edit('.env', 'first', 'second');
        await output('words', 'deploy');
        expect([await upload('six', 'first'), await upload('six', 'second')]).toEqual([401, 201]);
        await succeed(cluster.run(['secrets', 'set', 'UPLOAD_TOKEN'], { cwd: path('words'), input: 'third' }));
        expect([await upload('7 8 9 10', 'second'), await upload('7 8 9 10', 'third')]).toEqual([401, 201]);
        await expectCounts(3, 2, 1, 4);
        expect(await programsOf('uploads', 'worker')).toEqual(others);
      }),
    );

    step('keeps its values in a checkout without .env', () =>
      undisturbed(async () => {
        renameSync(path('words', '.env'), path('words.env'));
        appendFileSync(path('words', 'app/web.mjs'), '// An edit\n');
        expect(await output('words', 'deploy', '--strict')).toMatch(/Without .env.*POSTGRES_PASSWORD.*Serves after/s);
        await expectCounts(3, 2, 1, 4);
        renameSync(path('words.env'), path('words', '.env'));
      }),
    );

    step('has all its data after a restart of the host of the database', async () => {
      const db = (await cluster.app('words')).processes.find(({ name }) => name === 'db');
      const host = cluster.host(db?.instances[0]?.host ?? '');
      await host.switchOff();
      await host.switchOn();
      await expectCounts(3, 2, 1, 4);
      // The service may still be starting. When the document is counted, the worker runs too.
      await cluster.until('an upload', async () => (await upload('last', 'third')) === 201);
      await expectCounts(3, 2, 1, 4, 1);
      const files = await output('words', 'exec', 'words/worker', '--', 'sh', '-c', 'grep -h . /uploads/*');
      expect(new Set(files.trim().split('\n'))).toEqual(
        new Set(['one two three', 'four five', 'six', '7 8 9 10', 'last']),
      );
    });
  });

  describe.concurrent('a project', () => {
    const server = (page: string) => ['sh', '-c', `echo ${page} > /tmp/index.html; exec httpd -f -p 8080 -h /tmp`];
    const service = (page: string, port: number) => ({
      ...{ image: 'busybox:stable', command: server(page), init: true },
      ports: [`${port}:8080`],
    });
    const page = async (app: string) => (await cluster.entry.http(`http://${app}.apps.test/`)).body;

    it('with two possible web services asks on a terminal, and keeps the answer', async () => {
      const services = { shop: service('shop', 8001), admin: service('admin', 8002) };
      ensureText(path('two', 'compose.yaml'), JSON.stringify({ services }));
      ensureText(path('two', 'stellwerk.yaml'), quick);
      expect(await run('two', 'deploy')).toMatchObject({
        code: 2,
        output: expect.stringContaining('x-stellwerk: {http: /}'),
      });
      const inTerminal = ['/usr/bin/python3', '-c', 'import pty, sys; pty.spawn(sys.argv[1:])'];
      const words = [...inTerminal, ...stellwerk, 'deploy', '--to', cluster.entry.addr];
      const asking = cluster.exec(words, { cwd: path('two'), env, input: null });
      const question = 'Which service gets the address of the app: shop or admin?';
      await cluster.until('the question', () => asking.output().includes(question), { tell: asking.output });
      asking.child.stdin?.write('admin\n');
      expect((await asking).output).toContain('Later deployments keep this choice');
      expect(await page('two')).toBe('admin\n');
      expect(await output('two', 'deploy')).toContain('Nothing has changed');
    });

    it('is deployed after a first release that has failed before a service with a volume could start', async () => {
      const deploy = (command: readonly string[]) => {
        const services = {
          web: { ...service('repaired', 8001), volumes: ['data:/data'], depends_on: ['base'] },
          base: { image: 'busybox:stable', command, init: true },
        };
        ensureText(path('repaired', 'compose.yaml'), JSON.stringify({ services, volumes: { data: {} } }));
        ensureText(
          path('repaired', 'stellwerk.yaml'),
          `${quick}\nprocesses: {base: {${quick}, check: tcp, port: 8080}}`,
        );
        return run('repaired', 'deploy');
      };
      expect(await deploy(['sh', '-c', 'exit 3'])).toMatchObject({ code: 1 });
      expect(await deploy(server('base'))).toMatchObject({ code: 0 });
      expect(await page('repaired')).toBe('repaired\n');
    });

    it('keeps its host name and its data, gets its edits, and knows its address, as under Docker', async () => {
      const script = `wget -qO /dev/null http://search:7700/; echo $$BASE $$(hostname) $$(cat /site/note) >> /db/index.html
exec httpd -f -p 8080 -h /db`;
      const services = {
        web: {
          ...{ image: 'busybox:stable', command: ['sh', '-ec', script], init: true, ports: ['8000:8080'] },
          environment: { BASE: `\${STELLWERK_URL:-http://localhost:8000}` },
          ...{ volumes: ['./db:/db'], volumes_from: ['site'] },
        },
        site: {
          build: { dockerfile_inline: 'FROM busybox:stable\nRUN mkdir /site; echo shared > /site/note\nVOLUME /site' },
          ...{ command: 'true', 'x-stellwerk': { once: true } },
        },
        search: {
          ...{ image: 'busybox:stable', init: true },
          command: ['sh', '-c', 'until [ -e /tmp/index.html ]; do sleep 0.2; done; exec httpd -f -p 7700 -h /tmp'],
        },
      };
      const migrate = (name: string): void => {
        ensureText(path('edits', `db/${name}`), name);
        execFileSync('sh', ['-c', 'git init -q && git add -A'], { cwd: path('edits') });
      };
      ensureText(path('edits', 'compose.yaml'), JSON.stringify({ services }));
      ensureText(path('edits', 'stellwerk.yaml'), `${quick}\nprocesses: {search: {${quick}}}`);
      migrate('1.sql');
      const deployed = run('edits', 'deploy');
      await cluster.until(
        'the third end',
        async () =>
          (await cluster.entry.tree.status()).containers.some(
            ({ name, restarts }) => name.startsWith('app@edits/web') && restarts >= 3,
          ),
        { tell: deployed.output },
      );
      await output('edits', 'exec', 'edits/search', '--', 'touch', '/tmp/index.html');
      await succeed(deployed);
      migrate('2.sql');
      await output('edits', 'deploy');
      expect(await page('edits')).toBe('https://edits.apps.test web-0.app-edits shared\n'.repeat(2));
      expect((await cluster.entry.http('http://edits.apps.test/2.sql')).body).toBe('2.sql');
    });

    it('that comes from a template has its secrets and addresses everywhere, behind a password', async ({ expect }) => {
      const serve = (text: string) => [
        'sh',
        '-c',
        `mkdir -p /w\necho "${text}" > /w/index.html; exec httpd -f -p 8080 -h /w`,
      ];
      const services = {
        site: {
          image: 'busybox:stable',
          command: serve(`\${ADMIN_URL} $$(cat /etc/key)`),
          volumes: ['../files/key:/etc/key'],
        },
        admin: { image: 'busybox:stable', command: serve(`\${ADMIN_PASSWORD}`), environment: ['ADMIN_PASSWORD'] },
      };
      ensureText(path('template', 'docker-compose.yml'), JSON.stringify({ services }));
      ensureText(
        path('template', 'template.toml'),
        `variables = { key = "\${password:20}", admin = "\${domain}" }
        [config]
        env = ["ADMIN_PASSWORD=\${key}", "ADMIN_URL=https://\${admin}"]
        mounts = [{ filePath = "key", content = "key=\${key}" }]
        domains = [{ serviceName = "site", port = 8080 }, { serviceName = "admin", port = 8080, host = "\${admin}" }]`,
      );
      const init = cluster.exec([...stellwerk, 'init', '--template', path('template'), path('ready')]);
      const [, guard] = /password: (\w+)/.exec((await succeed(init)).output) ?? [];
      const manifest = path('ready', 'stellwerk.yaml');
      writeFileSync(
        manifest,
        readFileSync(manifest, 'utf8').replaceAll('port: 8080', `$&\n    init: true\n    ${quick}`),
      );
      const deploy = async () =>
        (await succeed(cluster.run(['deploy'], { cwd: path('ready'), env: { ...env, CI: '' } }))).output;
      const [, key = 'none'] = /ADMIN_PASSWORD: (\w{20})$/m.exec(await deploy()) ?? [];
      const urls = ['http://ready.apps.test', 'http://ready-admin.apps.test'];
      const headers = { authorization: `Basic ${btoa(`owner:${guard}`)}` };
      const pages = () => Promise.all(urls.map(async (each) => (await cluster.entry.http(each, { headers })).body));
      for (const each of urls) expect((await cluster.entry.http(each)).status).toBe(401);
      await expect
        .poll(pages, patiently)
        .toEqual([expect.stringMatching(`^https?://ready-admin.apps.test key=${key}\n$`), `${key}\n`]);
      expect(spawnSync('grep', ['-rlF', key, path('ready')], { encoding: 'utf8' }).stdout).toBe('');

      const file = path('ready', 'compose.yaml');
      writeFileSync(file, readFileSync(file, 'utf8').replace('key=', 'same='));
      expect(await deploy()).not.toContain(key);
      await expect.poll(pages, patiently).toEqual([expect.stringContaining(` same=${key}\n`), `${key}\n`]);
    });

    it('that was deployed from its Dockerfile keeps that source when a Compose file appears', async () => {
      const dockerfile = (text: string) => `FROM busybox:stable\nEXPOSE 8080\nCMD ${JSON.stringify(server(text))}\n`;
      ensureText(path('old', 'Dockerfile'), dockerfile('first'));
      ensureText(path('old', 'stellwerk.yaml'), `${quick}\ninstances: 1\ninit: true\n`);
      await output('old', 'deploy');
      ensureText(path('old', 'Dockerfile'), dockerfile('second'));
      const services = { app: { build: '.', command: server('compose'), ports: ['8080:8080'] } };
      ensureText(path('old', 'compose.yaml'), JSON.stringify({ services }));
      expect(await output('old', 'deploy')).toContain('compose.yaml is not used, because old was deployed without it');
      await cluster.until('the new page', async () => (await page('old')) === 'second\n');
      expect((await cluster.entry.get<Release>('/v1/apps/old/releases/2')).source).toBeUndefined();
    });

    it('that was deployed from Compose files is not replaced by its Dockerfile when they get a name', async () => {
      const services = { app: { build: '.', command: server('compose'), ports: ['8080:8080'] } };
      ensureText(path('named', 'Dockerfile'), 'FROM busybox:stable\nCMD ["true"]\n');
      ensureText(path('named', 'stellwerk.yaml'), `${quick}\ninit: true\n`);
      ensureText(path('named', 'compose.yaml'), JSON.stringify({ services }));
      await output('named', 'deploy');
      ensureText(path('named', 'compose.yaml'), JSON.stringify({ name: 'other', services }));
      expect(await output('named', 'deploy', '--plan')).toMatch(/^name: other\b/m);
    });
  });
});

import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { writeArchive } from '../../apps/project/oci-archive.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { type Host, stellwerk } from '../../support/cluster/host.ts';
import { withLibraries } from '../../support/libraries.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { patiently } from '../deploy/deployed-shop.ts';

const reason = clusterObstacle();

/** The program notes its start and its end in the volume, and needs a second to end. */
const script = `server & trap 'sleep 1; echo $WHO ends >> /data/log; exit' TERM; echo $WHO starts >> /data/log; wait`;
const processText = (name: string, volume: string | null, more = '') =>
  `  ${name}: { config: /config/web.yaml, memory: 32Mi, port: 8080, update: { watch: 0s }, ${more}
    ${volume === null ? 'instances: 1' : `run: ${JSON.stringify(['/bin/sh', '-c', script])}, environ: { WHO: ${name} }, volumes: { /data: ${volume} }`} }\n`;

describe.skipIf(skipped(reason === null, 'volumes of deployed apps', reason ?? ''))('volumes of deployed apps', () => {
  let cluster: DeployCluster;
  const project = (...processes: string[]) =>
    cluster.sample('ledger', { manifest: `tls: off\nprocesses:\n${processes.join('')}` });
  async function run(code: number, line: string, cwd = cluster.home) {
    const ended = await cluster.run(line.split(' '), { cwd });
    expect(ended.code, ended.output).toBe(code);
    return ended.output;
  }
  const holder = async () => (await cluster.app('ledger')).processes.find(({ volumes }) => volumes.length > 0)!;
  const home = async () => cluster.host((await holder()).volumes[0]?.host ?? '');
  const folder = (host: Host, name = 'data') => host.path('data/volumes/ledger', name);
  const log = (host: Host) =>
    readFileSync(join(folder(host), 'log'), 'utf8')
      .trim()
      .split('\n');
  const status = async () => (await cluster.run(['status'])).output;
  const isReady = () => expect.poll(async () => (await holder()).ready, patiently).toBe(1);
  function copy(from: Host, to: Host) {
    rmSync(folder(to, ''), { recursive: true, force: true });
    execFileSync('cp', ['-a', folder(from, ''), to.path('data/volumes/')]);
  }

  beforeAll(async () => {
    cluster = new DeployCluster(2, 'disk');
    await cluster.start();
    await run(0, 'deploy', project(processText('db', 'data')));
  }, 240_000);
  afterAll(() => cluster?.stop());

  const step = story();

  step('stops the former holder first after a rename, a change of process and a rollback', async () => {
    await run(0, 'deploy', project(processText('pg', 'data')));
    await run(0, 'deploy', project(processText('pg', null), processText('web', 'data')));
    await run(0, 'rollback ledger r1');
    expect(log(await home()).join()).toBe('db starts,db ends,pg starts,pg ends,web starts,web ends,db starts');
  });

  step('lets lithos keep a second holder waiting, whatever the schedule says', async () => {
    const host = await home();
    await expect.poll(async () => (await host.tree.status()).containers.length, patiently).toBe(1);
    const file = host.path('lithos/processes/app@ledger.yaml');
    const text = readFileSync(file, 'utf8');
    const before = JSON.parse(text);
    writeFileSync(file, JSON.stringify({ ...before, second: Object.values(before)[0] }));
    await host.tree.reload();
    // The next tree must find out what the running container holds.
    await host.kill('tree');
    await host.start('tree');
    expect((await host.tree.status()).containers).toMatchObject([
      { name: 'app@ledger/db-r1-0.0', phase: 'running' },
      { name: 'app@ledger/second.0', phase: 'waiting', waitsFor: 'app@ledger/db-r1-0.0' },
    ]);
    writeFileSync(file, text);
    await host.tree.reload();
  });

  step('warns of a volume that a release leaves unused, asks on a terminal, and lists it', async () => {
    const host = await home();
    const cwd = project(processText('db', 'store'));
    const warning = `The release does not use the volume "data". Its data stays on ${host.name}.`;
    expect(await run(0, 'deploy --plan', cwd)).toContain(warning);
    const onTerminal = async (line: string, answer: string) => {
      const command = [...stellwerk, line, '--to', cluster.entry.addr].join(' ');
      return cluster.exec(['script', '-qec', command, '/dev/null'], { cwd, input: `${answer}\n` });
    };
    expect(await onTerminal('deploy', 'n')).toMatchObject({
      code: 1,
      output: expect.stringContaining('anyway? [y/N]'),
    });
    for (const line of ['apps remove ledger --volumes', `volumes move ledger/db ${host.name} --empty --force`])
      expect(await onTerminal(line, 'n')).toMatchObject({
        code: 1,
        output: expect.stringMatching(/ledger\/data .*\[y\/N]/s),
      });
    expect((await cluster.app('ledger')).release).toBe(1);
    const output = await run(0, 'deploy --yes', cwd);
    expect(output).toContain(warning);
    expect(output).toMatch(/"store" at \/\S+ instead of "data".*rename ledger\/data store/s);
    await expect.poll(status, patiently).toMatch(new RegExp(`ledger/data +unused volume +${host.name} +\\d`));
    expect(await onTerminal('rollback', 'y')).toMatchObject({
      code: 0,
      output: expect.stringMatching(/not use the volume "store".*anyway\?/s),
    });
    expect(await home()).toBe(host);
  });

  step('keeps the process running on a host that gets a new name', async () => {
    const host = await home();
    const before = log(host);
    await host.rename('vault');
    await expect
      .poll(async () => (await holder()).instances, patiently)
      .toMatchObject([{ host: 'vault', state: 'ready' }]);
    await expect.poll(status, patiently).toMatch(/db +1 of 1 +vault, volume data/);
    expect(log(host)).toEqual(before);
  });

  step('waits for a disk that is not mounted, and continues when it is back', async () => {
    const host = await home();
    const before = log(host);
    await host.switchOff();
    renameSync(host.path('data/volumes'), host.path('data/disk'));
    await host.switchOn();
    await cluster.leader();
    await expect.poll(status, patiently).toContain(`the volume "data" is missing on ${host.name}`);
    await run(1, 'status');
    expect(existsSync(folder(host))).toBe(false);
    rmSync(host.path('data/volumes'), { recursive: true, force: true });
    renameSync(host.path('data/disk'), host.path('data/volumes'));
    await isReady();
    await expect.poll(() => log(host), patiently).toEqual([...before, 'db starts']);
  });

  step('moves with a current copy, and refuses an outdated one', async () => {
    const from = await home();
    const to = cluster.hosts.find((each) => each !== from)!;
    copy(from, to);
    expect(await run(1, `volumes move ledger/db ${to.name} --force --yes`)).toContain(`still in use on ${from.name}`);
    await run(0, 'scale ledger db=0');
    expect(await run(1, `volumes move ledger/db ${to.name} --force --yes`)).toContain('has used the volume since');
    copy(from, to);
    await run(0, `volumes move ledger/db ${to.name}`);
    await run(0, 'scale ledger db=1');
    expect(log(to)).toEqual([...log(from), 'db starts']);
    expect(await run(1, `volumes move ledger/db ${from.name} --force --yes`)).toContain(
      'is outdated: it has generation 1',
    );
    await expect.poll(status, patiently).toMatch(new RegExp(`ledger/data +old copy +${from.name} +\\d`));
    await run(0, `volumes move ledger/db ${from.name} --empty --force --yes`);
    expect(log(from)).toEqual(['db starts']);
    expect(readdirSync(folder(from, ''))).toContainEqual(expect.stringMatching(/^data@\d+T\d+$/));
  });

  step('waits on a reinstalled host until the operator decides', async () => {
    const host = await home();
    await host.reinstall();
    await host.switchOn();
    await cluster.leader();
    await expect.poll(status, patiently).toContain(`stellwerk volumes move ledger/db ${host.name} --empty`);
    expect(await run(4, 'restart ledger')).toContain('is missing on');
    expect(await run(1, `volumes move ledger/db ${host.name}`)).toContain('has no data for the volume');
    await run(1, 'status');
    expect(existsSync(folder(host))).toBe(false);
    await run(0, `volumes move ledger/db ${host.name} --empty --yes`);
    expect(log(host)).toEqual(['db starts']);
    expect((await cluster.app('ledger')).warnings).toEqual([]);
  });

  describe('with an image that has files at the mount point', () => {
    const manifest = `image: ./image.tar
tls: off
memory: 32Mi
volumes: { /data: files }
update: { watch: 0s, drain: 0s }
prepare: [/data/note, prepare]
processes:
  worker:
    run: [/data/note, worker, httpd, -f, -p, "8081"]
    memory: 32Mi
    volumes: { /data: files }
    update: { watch: 0s, drain: 0s }
    after: web
`;
    const note = `#!/bin/sh -e
trap exit TERM; echo $1 as $(id -u) >> /data/log; shift; "$@" & wait $!`;
    let cwd = '';
    const wiki = (line: string) => run(0, line, cwd);
    const hosts = async () => (await cluster.app('wiki')).processes.map(({ instances }) => instances[0]?.host);
    const wikiHome = async () => cluster.host((await hosts())[0] ?? '');
    const files = (host: Host, name = '') => join(host.path('data/volumes/wiki'), name);
    const notes = async () =>
      readFileSync(files(await wikiHome(), 'files/log'), 'utf8')
        .trim()
        .split('\n');

    async function writeProject(uid: number, pages: number, more = ''): Promise<void> {
      const own = { uid, gid: uid };
      const config = { Cmd: ['/data/note', 'web', 'httpd', '-f', '-p', '8080', '-h', '/data'], User: `${uid}:${uid}` };
      writeFileSync(join(cwd, 'stellwerk.yaml'), manifest + more);
      await writeArchive(join(cwd, 'image.tar'), config, [
        ...withLibraries(['/bin/busybox']),
        ...['sh', 'httpd', 'id'].map(
          (name) => ({ name: `bin/${name}`, type: 'symlink', linkname: 'busybox' }) as const,
        ),
        { name: 'data', type: 'directory', mode: 0o750, ...own },
        { name: 'data/note', mode: 0o700, content: note, ...own },
        { name: 'data/index.html', mode: 0o600, content: `from the image of ${uid}`, ...own },
        // Empty, because deleting thousands of blocks is slow on a disk that discards each one.
        ...Array.from({ length: pages }, (_, index) => ({ name: `data/pages/${index}`, content: '' })),
      ]);
    }

    step(
      'fills the volume for prepare, runs programs in it, and starts its processes in order on one host',
      async () => {
        cwd = join(cluster.home, 'wiki');
        mkdirSync(cwd);
        await writeProject(1000, 3);
        await wiki('deploy');
        expect(await notes()).toEqual(['prepare as 1000', 'web as 1000', 'worker as 1000']);
        const host = await wikiHome();
        expect(await hosts()).toEqual([host.name, host.name]);
        expect(await wiki('run -- busybox stat -c %n:%u:%a /data /data/index.html /data/pages/2')).toContain(
          '/data:1000:750\n/data/index.html:1000:600\n/data/pages/2:0:644\n',
        );
        expect(statSync(files(host))).toMatchObject({ uid: 0, mode: 0o40710 });
        expect(statSync(files(host)).gid).toBeGreaterThanOrEqual(2 ** 30);
      },
    );

    step('gives the files to a new user before prepare, and back after a rollback', async () => {
      await writeProject(1001, 3);
      await wiki('deploy');
      await wiki('rollback');
      expect((await notes()).slice(3)).toEqual([
        ...['prepare as 1001', 'web as 1001', 'worker as 1001'],
        ...['web as 1000', 'worker as 1000'],
      ]);
      expect(await wiki('run -- busybox cat /data/index.html')).toContain('from the image of 1000');
    });

    step('lets a new tree share the volume with the containers that it has adopted', async () => {
      const host = await wikiHome();
      await host.kill('tree');
      await host.start('tree');
      await wiki('restart wiki/worker');
      expect((await notes()).slice(8)).toEqual(['worker as 1000']);
    });

    step('moves all processes of the volume together', async () => {
      const from = await wikiHome();
      const to = cluster.hosts.find((each) => each !== from)!;
      await wiki('scale wiki web=0 worker=0');
      execFileSync('cp', ['-a', files(from), to.path('data/volumes/')]);
      await wiki(`volumes move wiki/worker ${to.name}`);
      await wiki('scale wiki web=1 worker=1');
      expect(await hosts()).toEqual([to.name, to.name]);
      expect((await notes()).slice(8)).toEqual(['worker as 1000', 'web as 1000', 'worker as 1000']);
    });

    step(
      'completes a copy after a power cut, and gives the volume to a job',
      async () => {
        await wiki('apps remove wiki --volumes --yes');
        const job = 'jobs: { dump: { run: [/data/note, job], at: "* * * * *", volumes: { /data: files } } }';
        await writeProject(1000, 5_000, job);
        await wiki('deploy');
        const from = await wikiHome();
        const to = cluster.hosts.find((each) => each !== from)!;
        const moving = cluster.run(['volumes', 'move', 'wiki/web', to.name, '--empty', '--force', '--yes']);
        const isCopying = () => existsSync(files(to, 'files/.lithos-copying/pages/1'));
        await expect.poll(isCopying, { ...patiently, interval: 5 }).toBe(true);
        await to.tree.status();
        await to.switchOff();
        expect(isCopying()).toBe(true);
        await to.switchOn();
        await cluster.leader();
        await moving;
        await expect
          .poll(notes, { timeout: 150_000 })
          .toEqual(expect.arrayContaining(['worker as 1000', 'job as 1000']));
        expect(readdirSync(files(to, 'files'))).toEqual(['index.html', 'log', 'note', 'pages']);
        expect(readdirSync(files(to, 'files/pages'))).toHaveLength(5_000);
      },
      400_000,
    );
  });

  // Vitest collects a nested suite after its parent, so later steps need their own suite to keep their order.
  describe('then', () => {
    step('follows the name of a Compose volume, and warns of an image that moves its data', async () => {
      const cwd = join(cluster.home, 'stack');
      mkdirSync(cwd);
      const files = withLibraries(['/bin/busybox']);
      const writeImage = (declared: string, data: string) =>
        writeArchive(
          join(cwd, 'image.tar'),
          { Cmd: ['/bin/busybox', 'httpd', '-f', '-p', '8080'], Env: [`PGDATA=${data}`], Volumes: { [declared]: {} } },
          files,
        );
      const service = 'image: ./image.tar, ports: ["8080:8080"], x-stellwerk: {memory: 32Mi, update: {watch: 0s}}';
      const writeStack = (key: string, name: string) =>
        writeFileSync(
          join(cwd, 'compose.yaml'),
          `services: {app: {${service}, volumes: ["${key}:/pg/data"]}}\nvolumes: {${key}: {name: ${name}}}\n`,
        );
      await writeImage('/pg/data', '/pg/data');
      writeStack('store', 'shop-rows');
      await run(0, 'deploy', cwd);
      writeStack('rows', 'shop-rows');
      await run(0, 'deploy', cwd);
      expect(await cluster.app('stack')).toMatchObject({ release: 1, processes: [{ volumes: [{ name: 'store' }] }] });
      writeStack('store', 'other');
      expect(await run(0, 'deploy --plan', cwd)).toContain('"other" at /pg/data instead of "store"');
      writeStack('rows', 'shop-rows');
      await writeImage('/pg', '/pg/18/docker');
      expect(await run(0, 'deploy --plan', cwd)).toMatch(/warning: app gets PGDATA=.*above "store"/s);
      await writeImage('/pg/data', '/pg/data');
      await run(0, 'apps remove stack', cwd);
      expect(await run(0, 'deploy', cwd)).not.toContain('new volume');
      expect(await cluster.app('stack')).toMatchObject({
        processes: [{ volumes: [{ name: 'store' }] }],
        idleVolumes: [],
      });
    });
  });
});

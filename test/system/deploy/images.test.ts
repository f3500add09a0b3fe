import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import type { Problem } from '../../../src/agent/problems/model/problem.ts';
import { tarOf, writeArchive } from '../../apps/project/oci-archive.ts';
import { postgresVersion, writeImage } from '../../soak/apps/project.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { push, serveImages } from '../../support/cluster/registry.ts';
import { withLibraries } from '../../support/libraries.ts';
import { succeed } from '../../support/running.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { patiently } from './deployed-shop.ts';

const obstacle = clusterObstacle();
const postgres = postgresVersion();
const noPostgres = skipped(postgres !== null, 'the stop of PostgreSQL', 'it is missing (apt-get install postgresql)');
const noRegistry = skipped(
  missingPrograms('docker-registry') === null,
  'a moved tag',
  missingPrograms('docker-registry') ?? '',
);
const program = `echo kept >> $HOME/.notes/db; httpd -p 8080 -h /etc
trap 'echo clean end; exit' INT; trap 'echo waiting for clients' TERM; while :; do sleep 0.1; done`;

describe.skipIf(skipped(obstacle === null, 'deployed images', obstacle ?? ''))('a deployed image', () => {
  let cluster: DeployCluster;
  let cwd = '';

  const output = async (...words: readonly string[]) => (await succeed(cluster.run(words, { cwd }))).output;
  const problemsOf = async (wanted: string) =>
    (await cluster.entry.get<{ readonly problems: readonly Problem[] }>('/v1/problems')).problems
      .filter(({ kind }) => kind === wanted)
      .map(({ message }) => message);

  function deploy(more = ''): Promise<string> {
    const manifest = `image: ./image.tar\nmemory: 32Mi\nport: 8080\nvolumes: {/home/ada/.notes: notes}
environ: {WEB_HOST: files.example.com}\nupdate: {watch: 0s, drain: 0s}\n${more}`;
    writeFileSync(join(cwd, 'stellwerk.yaml'), manifest);
    return output('deploy');
  }

  function busybox(...names: readonly string[]) {
    return [
      ...withLibraries(['/bin/busybox']),
      ...names.map((name) => ({ name: `bin/${name}`, type: 'link', linkname: 'bin/busybox' }) as const),
    ];
  }

  beforeAll(async () => {
    cluster = new DeployCluster(1);
    await cluster.start();
    cwd = join(cluster.home, 'notes');
    mkdirSync(cwd);
    await writeArchive(join(cwd, 'image.tar'), { Cmd: ['sh', '-c', program], User: 'ada', StopSignal: 'SIGINT' }, [
      ...busybox('sh', 'httpd', 'sleep', 'tar', 'mkdir', 'mv', 'rm'),
      { name: 'etc/passwd', content: 'ada:x:1000:1000::/home/ada:/bin/sh\n' },
    ]);
    await deploy();
  }, 240_000);
  afterAll(() => cluster?.stop());

  const step = story();

  step('has its home, its stop signal and the addresses of the user', async () => {
    expect(await output('restart')).not.toContain('killed');
    expect(await output('logs')).toMatch(/clean end\n.*exit code 0/);
    const script = 'busybox cat /home/ada/.notes/db; echo $WEB_HOST $WEB_PORT';
    expect(await output('exec', '--', 'sh', '-c', script)).toMatch(/^kept\nkept\nfiles.example.com 2\d{4}\n/);
  });

  step('takes files into its volume, and gives them back', async () => {
    const [sent, fetched, content] = [join(cluster.home, 'sent'), join(cluster.home, 'fetched'), randomBytes(1e6)];
    mkdirSync(sent);
    writeFileSync(join(sent, 'a b'), content);
    expect(await output('cp', sent, ':/home/ada/.notes')).toMatch(/sent of notes\/web.\d on web1: 1 file, 977 KiB.\n$/);
    await output('cp', 'web:/home/ada/.notes/sent', fetched);
    expect(readFileSync(join(fetched, 'a b')).equals(content)).toBe(true);
    expect(await output('cp', sent, 'notes/web:/tmp')).toContain('warning: /tmp/sent is not in a volume');
    expect(await cluster.run(['cp', sent, 'notes:/etc'])).toMatchObject({
      code: 1,
      output: expect.stringContaining('Permission denied'),
    });
  });

  step.skipIf(noRegistry)('is outdated when its tag has moved, until it is pulled', async () => {
    const folder = join(cluster.home, 'tagged');
    const layer = await tarOf(busybox('httpd'));
    const imageOf = (version: string) => ({
      name: 'tagged:1',
      layer,
      config: { Cmd: ['httpd', '-f', '-p', '80'], Env: [`VERSION=${version}`] },
    });
    const env = await serveImages(cluster, [imageOf('old')]);
    const run = (line: string) => cluster.run(line.split(' '), { cwd: folder, env, to: [] });
    mkdirSync(folder);
    const manifest = `cluster: ${cluster.entry.addr}\nimage: tagged:1\npull: missing\nmemory: 32Mi\nhttp: none\nport: 80\nupdate: {watch: 0s, drain: 0s}
jobs: {clean: {at: "@yearly", build: .}}`;
    writeFileSync(join(folder, 'Dockerfile'), 'FROM tagged:1');
    writeFileSync(join(folder, 'stellwerk.yaml'), manifest);
    await succeed(run('deploy'));
    await push(env.STELLWERK_REGISTRY_MIRRORS ?? '', imageOf('new'));
    const outdated = await run('apps outdated');
    expect([outdated.code, outdated.output]).toEqual([
      1,
      expect.stringMatching(/clean +base tagged:1 +outdated.*\n +web +tagged:1 +outdated/),
    ]);
    await succeed(run(/: stellwerk (.*)/.exec(outdated.output)?.[1] ?? ''));
    const lines = ['apps outdated', 'releases diff', 'apps variables web --release r1', 'releases'];
    expect(await Promise.all(lines.map(async (line) => (await succeed(run(line))).output))).toEqual([
      expect.stringContaining('current'),
      expect.stringMatching(
        /image of web: the tag tagged:1 has moved\nbase image of clean: .*\nvariables: VERSION changed\n$/,
      ),
      expect.stringMatching(/VERSION +release +old\n/),
      expect.stringMatching(/r2 +serving.*\n +r1 +served/),
    ]);
  });

  step('is reported when it has to be killed', async () => {
    const text = 'notes/web did not end within 1 s after its stop signal and was killed';
    expect(await deploy('stop-signal: SIGTERM\nstop-within: 1s')).not.toContain('killed');
    expect(await output('restart')).toContain(`warning: On web1, ${text}`);
    expect(await deploy()).toContain(`warning: On web1, ${text}`);
    expect(await output('logs')).toMatch(/waiting for clients\n.*did not end within 1 s after SIGTERM and was killed/s);
    expect(await problemsOf('instance-killed')).toEqual([expect.stringContaining(text)]);
    expect((await cluster.app('notes')).warnings).toEqual([expect.stringContaining(text)]);
  });

  step('is reported at once when the kernel kills a process at its memory limit', async () => {
    await cluster.run(['exec', '--', 'busybox', 'tail', '/dev/zero'], { cwd });
    await cluster.untilPasses('the kill is listed', async () =>
      expect(await cluster.run(['status', 'notes'])).toMatchObject({
        code: 1,
        output: expect.stringMatching(/notes\/web was killed at its memory limit of 32 MiB.*Raise memory, which is/s),
      }),
    );
    await output('restart');
    await cluster.untilPasses('it has ended', async () => expect(await problemsOf('out-of-memory')).toEqual([]));
  });

  step('gets arguments, a user, files of the project and shared memory', async () => {
    const folder = join(cluster.home, 'keys');
    const run = async (...words: readonly string[]) => (await succeed(cluster.run(words, { cwd: folder }))).output;
    mkdirSync(join(folder, 'www'), { recursive: true });
    writeFileSync(join(folder, 'www/index.html'), 'mounted');
    const manifest = `image: ../notes/image.tar\nmemory: 32Mi\nhttp: none\nupdate: {watch: 0s}\nuser: 2000:3000\nshm: 3Mi
args: [httpd, -f, -p, "8080", -h, /srv]\nmounts: {/srv: www}`;
    writeFileSync(join(folder, 'stellwerk.yaml'), manifest);
    await run('deploy');
    const script = 'busybox id; busybox grep /dev/shm /proc/mounts; busybox wget -qO- http://127.0.0.1:8080/';
    expect(await run('exec', '--', 'sh', '-c', script)).toMatch(/^uid=2000 gid=3000.*size=3072k.*\nmounted/s);
  });

  step('starts as root and process 1 with a writable root, its hard links and its own limits', async () => {
    const folder = join(cluster.home, 'rooted');
    const run = async (...words: readonly string[]) => (await succeed(cluster.run(words, { cwd: folder }))).output;
    mkdirSync(folder);
    const start = '[ $$ = 1 ] && echo ready > /etc/state && exec busybox su ada -c "exec httpd -f -p 80 -h /etc"';
    const manifest = `image: ../notes/image.tar\nmemory: 32Mi\nhttp: none\nupdate: {watch: 0s}\nuser: "0"\ncheck: /state
args: [sh, -c, ${JSON.stringify(start)}]`;
    writeFileSync(join(folder, 'stellwerk.yaml'), manifest);
    await run('deploy');
    const script = `cd /sys/fs/cgroup; busybox cat /etc/state memory.max memory/memory.limit_in_bytes 2>&-
busybox stat -c '%i %u' /bin/sh /bin/httpd /proc/1`;
    expect(await run('exec', '--', 'sh', '-c', script)).toMatch(/^ready\n33554432\n(\d+) 0\n\1 0\n\d+ 1000\n/);
  });

  step('runs a program without the help of another one', async () => {
    const result = await succeed(cluster.run(['run', '--', '/bin/busybox', 'echo', 'a b'], { cwd }));
    expect(result.output).toContain('a b\n');
  });

  step('for another architecture is refused before the upload', async () => {
    const folder = join(cluster.home, 'foreign');
    const executable = readFileSync('/bin/busybox');
    const [own, other] = process.arch === 'x64' ? ['amd64', 'arm64'] : ['arm64', 'amd64'];
    executable.writeUInt16LE(other === 'amd64' ? 62 : 183, 18);
    mkdirSync(folder);
    await writeArchive(join(folder, 'image.tar'), { Cmd: ['/app'] }, [
      { name: 'app', mode: 0o755, content: executable },
    ]);
    const { output } = await cluster.run(['deploy', '--image', './image.tar'], { cwd: folder });
    expect(output).toContain(
      `web1   its processor is ${own}, but the program is built for ${other}\nNothing was sent.`,
    );
  });

  step.skipIf(noPostgres)('lets PostgreSQL shut down while a client is connected', async () => {
    const folder = join(cluster.home, 'ledger');
    const run = (...words: readonly string[]) => cluster.run(words, { cwd: folder });
    const log = async () => (await succeed(run('logs'))).output;
    writeImage(folder, postgres ?? '');
    const manifest = `config: /config/database.yaml\nport: 5432\nhttp: none\nvolumes: {/data: data}
environ: {FOLDER: /data, PGPASSWORD: made-up}\nstop-signal: SIGINT`;
    writeFileSync(join(folder, 'stellwerk.yaml'), manifest);
    await succeed(run('deploy'));
    const commands = ['-c', "DO 'BEGIN RAISE LOG ''a client is here''; END'", '-c', 'SELECT pg_sleep(600)'];
    const client = run('exec', '--', 'psql', '-h', '127.0.0.1', '-U', 'postgres', ...commands);
    await expect.poll(log, patiently).toContain('a client is here');
    expect((await succeed(run('restart'))).output).not.toContain('killed');
    await client;
    expect(await log()).toMatch(/fast shutdown request.*administrator command.*database system is shut down/s);
  });

  step('has a problem when a disk that is mounted later at its volume is full', async () => {
    const volume = cluster.entry.path('data/volumes/notes/notes');
    const script = 'mount -t tmpfs -o size=1m,nr_inodes=2 small "$0" && busybox fallocate -l 1048576 "$0/file"';
    await succeed(cluster.entry.exec(['sh', '-c', script, volume]));
    const own = async () => (await problemsOf('disk-full')).filter((message) => message.includes(volume)).sort();
    await expect
      .poll(own, patiently)
      .toEqual([
        `Disk space on ${volume} runs out: 0 B of 1.0 MiB left. It has the volume notes/notes`,
        `Inodes on ${volume} run out: 0 of 2 left. It has the volume notes/notes`,
      ]);
  });
});

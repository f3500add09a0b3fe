import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import {
  chmodSync,
  createWriteStream,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { Problem } from '../../../src/agent/problems/model/problem.ts';
import { sealCredentials } from '../../../src/apps/model/credentials.ts';
import { mountPool, poolFileOf } from '../../../src/apps/storage/pool/pool.ts';
import { findProgram } from '../../../src/base/find-program.ts';
import { isObject } from '../../../src/base/json.ts';
import { connectCluster } from '../../../src/client/cluster.ts';
import { readKeys } from '../../../src/features/access/identity.ts';
import { type Access, backupCredentials } from '../../../src/features/backups/access.ts';
import { newestOf } from '../../../src/features/backups/catalog.ts';
import { chooseState } from '../../../src/features/backups/command/host/choose-state.ts';
import { markAsDrill } from '../../../src/features/backups/command/host/detach.ts';
import { awaitApps, restoreData, useRepository } from '../../../src/features/backups/command/host/recover-apps.ts';
import { stateOf } from '../../../src/features/backups/command/restore.ts';
import { repositoryMs } from '../../../src/features/backups/command/show.ts';
import type { BackupsView } from '../../../src/features/backups/model/api.ts';
import { listBackups, readPart, savePart, saveReceipt } from '../../../src/features/backups/repository.ts';
import { type Restic, withRestic } from '../../../src/features/backups/restic.ts';
import { checkBackup } from '../../../src/features/backups/state/read.ts';
import { restoreBackup } from '../../../src/features/backups/state/restore.ts';
import { noServices } from '../../../src/features/backups/state/services.ts';
import { findSigner } from '../../../src/sync/push/signer.ts';
import { accepted } from '../../support/accepted.ts';
import type { AppHost } from '../../support/cluster/app-host.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../support/cluster/host.ts';
import { poolsObstacle } from '../../support/cluster/pool.ts';
import { cheapRepository, keysInFiler, keysInFolder, makeKeyCheap } from '../../support/restic-key.ts';
import { succeed } from '../../support/running.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { isThorough } from '../../support/thorough.ts';
import { launch, noBrowser, openPage } from '../../web/browser.ts';
import { agree, finish, press } from '../app-page.ts';
import { patiently } from '../deploy/deployed-shop.ts';

const obstacle =
  clusterObstacle() ?? poolsObstacle() ?? (findProgram('restic') ? null : 'it is missing (apt-get install restic)');
const weed = findProgram('weed');
skipped(weed !== null, 'backups to S3', 'the program weed of SeaweedFS is missing');
const manifest = `config: /config/web.yaml\nmemory: 32Mi\nupdate: {watch: 0s, drain: 0s}
volumes: {/data: data, /cache: cache}\nstorage: {data: {copies: 0}, cache: {backup: false, copies: 0}}`;
const rclone = findProgram('rclone');
skipped(rclone !== null, 'append-only backups', 'rclone is missing (apt-get install rclone)');
const kinds = ['a folder', ...(weed ? ['S3'] : [])];
const keys = { user: 'made-up-user', secret: 'made-up-secret' };

describe.skipIf(skipped(obstacle === null, 'backups', obstacle ?? '')).each(kinds)('backups to %s', (kind) => {
  let cluster: DeployCluster;
  let host: AppHost;
  let cwd = '';
  let access: Access;
  let stopServer = async (): Promise<unknown> => null;

  const run = (...words: readonly string[]) => cluster.run(words, { cwd });
  const inApp = async (script: string) => (await succeed(run('exec', '--', 'sh', '-c', script))).output;
  const backups = (name: string, ...words: readonly string[]) =>
    cluster.exec([...stellwerk, 'backups', name, '--to', host.addr, ...words], {
      env: { AWS_ACCESS_KEY_ID: keys.user, AWS_SECRET_ACCESS_KEY: keys.secret },
    });
  const view = () => host.get<BackupsView>('/v1/cluster-backups');
  const inRepository = <T>(use: (restic: Restic) => Promise<T>) =>
    withRestic(access, { workDir: join(cluster.home, 'restic'), stalledMs: 60_000 }, use);
  const keyFiles = () =>
    kind === 'S3'
      ? keysInFiler(`http://${cluster.network.prefix}.254:8888/buckets/backups`)
      : keysInFolder(access.repository);
  const problems = async () =>
    (await host.get<{ readonly problems: readonly Problem[] }>('/v1/problems')).problems
      .filter((each) => each.kind.startsWith('backup'))
      .map(({ message }) => message);

  async function startS3(): Promise<string> {
    const [dir, ip] = [join(cluster.home, 's3'), `${cluster.network.prefix}.254`];
    mkdirSync(dir);
    const credentials = [{ accessKey: keys.user, secretKey: keys.secret }];
    const identities = [{ name: 'test', credentials, actions: ['Admin', 'Read', 'Write', 'List'] }];
    writeFileSync(join(dir, 's3.json'), JSON.stringify({ identities }));
    const words = [
      `-dir=${dir}`,
      `-ip=${ip}`,
      `-ip.bind=${ip}`,
      `-s3.ip.bind=${ip}`,
      '-master.volumeSizeLimitMB=64',
      '-master.telemetry=false',
    ];
    const server = spawn(weed ?? '', ['server', ...words, '-s3', '-s3.config=s3.json'], {
      cwd: dir,
      stdio: 'ignore',
    });
    stopServer = async () => server.kill('SIGKILL') && once(server, 'exit');
    await cluster.until('the S3 server', () => fetch(`http://${ip}:8333/`));
    return `s3:http://${ip}:8333/backups`;
  }

  /** The requests of `keys replace`, which needs systemd. */
  async function changePassword(password: string): Promise<unknown> {
    const client = await connectCluster({ to: host.addr, tokenFile: host.path('config/tokens') }, []);
    const sealed = sealCredentials(backupCredentials, password, (await view()).publicKey ?? '');
    const ask = (name: string, body: object) =>
      cluster.until('an unlocked repository', async () => {
        const reply = await client.post(`/v1/cluster-backups/${name}`, body, { timeoutMs: repositoryMs });
        return isObject(reply.value) && reply.value.isLocked ? null : reply;
      });
    accepted(await ask('password', { sealed }));
    return accepted(await ask('retire-passwords', {}));
  }

  beforeAll(async () => {
    cluster = new DeployCluster(1);
    await cluster.start({ pool: {} });
    host = cluster.entry;
    cwd = cluster.sample('notes', { manifest });
    expect((await succeed(run('deploy'))).output).toContain('The volume "data" has neither a copy nor a backup');
    await inApp('echo first > /data/note; echo cached > /cache/page');
    mkdirSync(join(cluster.dir, 'shared'));
    chmodSync(join(cluster.dir, 'shared'), 0o777);
    const repository = kind === 'S3' ? await startS3() : join(cluster.dir, 'shared/repository');
    const { output } = await succeed(backups('setup', repository, '--keep-last', '2', '--keep-daily', '0'));
    access = { repository, password: /password: {2}(\S+)/.exec(output)?.[1] ?? '', ...keys };
  }, 240_000);
  afterAll(async () => {
    await stopServer();
    await cluster?.stop();
  });

  const step = story();

  step('start by themselves, leave out what is excluded, and are tested and pruned', async () => {
    await cluster.until('all tasks', async () => {
      const tasks = Object.values((await view()).tasks);
      return tasks.every(({ last }) => last !== null) || tasks.some(({ failure }) => failure !== null);
    });
    const { tasks, excluded } = await view();
    expect(Object.entries(tasks).map(([name, { failure }]) => [name, failure])).toEqual(
      ['notes/data', 'state', 'verify', 'prune'].map((name) => [name, null]),
    );
    expect(excluded).toEqual(['notes/cache']);
    expect(tasks.verify?.last?.bytes).toBe(Number(tasks.state?.last?.bytes) + Number(tasks['notes/data']?.last?.bytes));
    // For the following tests. No task runs now.
    await makeKeyCheap(keyFiles(), access.password);
  });

  step('show their credentials nowhere', async () => {
    const files = ['storage/records.json', 'storage/schedule/schedule.json'].map((name) => host.path(name));
    const logs = readdirSync(host.path('log/verwalter'), { withFileTypes: true, recursive: true })
      .filter((entry) => entry.isFile())
      .map((entry) => join(entry.parentPath, entry.name));
    const texts = [...files, ...logs].map((file) => readFileSync(file, 'utf8'));
    const all = [...texts, host.log('agent'), JSON.stringify(await view())].join();
    expect(access.password).toHaveLength(32);
    expect(all).not.toContain(access.password);
    expect(all).not.toContain(keys.secret);
  });

  step('take a volume back, and keep its present files', async () => {
    await inApp('echo second > /data/note');
    await succeed(backups('restore', '--yes', 'notes/data'));
    expect(await inApp('cat /data/note; echo third > /data/note')).toBe('first\n');
    const { snapshots = [] } = (await host.keeper.list()).volumes['notes/data'] ?? {};
    const kept = snapshots.find(({ marks }) => marks.some(({ reason }) => reason === 'restore'));
    const { stream } = await host.keeper.export('notes/data', { snapshot: kept?.id ?? '' });
    expect(String(await buffer(stream))).toContain('second');
  });

  if (kind === 'a folder')
    step.skipIf(noBrowser('backups on the page of an app'))('are restored from the timeline of the app', async () => {
      const browser = await launch();
      onTestFinished(() => browser.close());
      const { page } = await openPage(browser, `http://${host.addr}/apps/notes/data#token=${cluster.token}`);
      await page.getByRole('radio', { name: 'backup, saved by web1 (only data)' }).last().check();
      await press(page, 'Restore…');
      expect(await agree(page, 'Restore')).toMatch(/What is lost.*stellwerk backups restore notes\/data --backup/s);
      await finish(page);
      expect(await inApp('cat /data/note; echo third > /data/note')).toBe('first\n');
    });

  if (kind === 'a folder')
    step('are a problem while the repository is away', async () => {
      renameSync(access.repository, `${access.repository}.away`);
      const { code, output } = await backups('run');
      renameSync(`${access.repository}.away`, access.repository);
      expect([code, output]).toEqual([1, expect.stringMatching(/notes\/data.*failed on web1: restic: /)]);
      expect(output).toContain(access.repository);
      await expect.poll(problems, patiently).toHaveLength(2);
    });

  step('save images only once', async () => {
    await succeed(backups('run'));
    await expect.poll(problems, patiently).toEqual([]);
    const states = (await inRepository(listBackups)).backups.filter(({ subject }) => subject === 'state');
    expect(states).toHaveLength(2);
    expect(states[0]?.parts[1]).toMatchObject({
      ...states[1]?.parts[1],
      image: expect.stringMatching(/^.apps.notes/),
    });
  });

  if (kind === 'a folder')
    step('are repeated as soon as a full disk has room again', async () => {
      const folder = host.path('data/state/backups');
      await succeed(host.exec(['mount', '-t', 'tmpfs', '-o', 'size=4k,nr_inodes=1,mode=777', 'tmpfs', folder]));
      const { code, output } = await backups('run');
      expect([code, output]).toEqual([1, expect.stringMatching(/notes\/data.*failed on web1: ENOSPC/)]);
      await expect.poll(problems, patiently).toHaveLength(2);
      // The result must count although the host cannot store it.
      const obstacle = host.path('storage/records.json.new');
      mkdirSync(obstacle);
      await succeed(host.exec(['mount', '-o', 'remount,size=1g,nr_inodes=10k', folder]));
      await expect.poll(problems, patiently).toEqual([]);
      rmSync(obstacle, { recursive: true });
      const stored = () => readFileSync(host.path('storage/records.json'), 'utf8');
      await expect.poll(stored, patiently).not.toContain('ENOSPC');
      await succeed(host.exec(['umount', '--lazy', folder]));
    });

  if (kind === 'a folder')
    step('from before a reset of the cluster stay, and are reported until an operator decides', async () => {
      const [root, storage] = [host.path('data/volumes'), host.path('storage')];
      const [pool, image] = [poolFileOf(root), host.path('pool.img')];
      const save = 'fsfreeze -f "$1"; cp --sparse=always "$2" "$3"; code=$?; fsfreeze -u "$1"; exit $code';
      execFileSync('sh', ['-c', save, 'sh', root, pool, image]);
      execFileSync('cp', ['-a', storage, `${storage}.image`]);
      await inApp('echo newer > /data/note');
      await succeed(backups('run'));
      const { tasks } = await view();
      const [ofVolume = '', ofState = ''] = ['notes/data', 'state'].map((name) => tasks[name]?.last?.id);
      await host.switchOff();
      host.detachPool();
      // Other namespaces may still have the former file system, so the image needs another id.
      execFileSync('btrfstune', ['-f', '-m', image]);
      renameSync(image, pool);
      await mountPool(root);
      renameSync(storage, `${storage}.newer`);
      renameSync(`${storage}.image`, storage);
      await host.switchOn();

      await expect.poll(problems, { timeout: 120_000 }).toHaveLength(2);
      const { output } = await cluster.run(['status']);
      expect(output).toContain(`stellwerk backups restore notes/data --backup ${ofVolume}`);
      expect(output).toMatch(new RegExp(`cluster was reset.*${ofState}.*stellwerk backups accept state`, 's'));
      await succeed(backups('run'));
      const before = (await succeed(backups('list'))).output;
      expect(before.match(/^\w+(?=.*from before a reset)/gm)?.sort()).toEqual([ofVolume, ofState].sort());
      await succeed(backups('prune'));
      expect((await succeed(backups('list'))).output).toContain(before);
      expect(await backups('restore', '--yes', 'notes/data')).toMatchObject({
        code: 1,
        output: expect.stringContaining(ofVolume),
      });

      await succeed(backups('restore', '--yes', 'notes/data', '--backup', ofVolume));
      expect(await inApp('cat /data/note; echo third > /data/note')).toBe('newer\n');
      await succeed(backups('accept', 'state'));
      await expect.poll(problems, patiently).toEqual([]);
      await succeed(backups('run'));
      await succeed(backups('status'));
    });

  step('store nothing of a broken stream, and hold back the end of a wrong one', async () => {
    async function* broken(): AsyncGenerator<Buffer> {
      yield randomBytes(2 ** 20);
      throw new Error('the disk has failed');
    }
    await inRepository(async (restic) => {
      await expect(savePart(restic, 'broken', 'data.tar', broken())).rejects.toThrow('the disk has failed');
      const { backups, data } = await listBackups(restic);
      expect(data.filter((each) => each.cluster === 'broken')).toEqual([]);
      const [part] = newestOf(backups, backups[0]?.cluster ?? '', 'notes/data')!.parts;
      let read = 0;
      const reading = async () => {
        for await (const chunk of readPart(restic, { ...part, sha256: '0'.repeat(64) })) read += chunk.length;
      };
      await expect(reading()).rejects.toThrow('differs from what was saved');
      expect(read).toBeLessThan(part.bytes);
    });
  });

  if (kind === 'a folder' || isThorough)
    step('stay readable with a new password, and only with that', async () => {
      const before = await inRepository(listBackups);
      expect(await changePassword('a new one')).toEqual({ kept: [], others: [], sharedWith: [] });
      await expect(inRepository(listBackups)).rejects.toThrow('wrong password');
      access = { ...access, password: 'a new one' };
      expect((await inRepository(listBackups)).backups).toEqual(before.backups);
    });

  if (kind === 'a folder' && rclone !== null)
    step('go to an append-only server, and another machine deletes the expired ones', async () => {
      const [folder, addr] = [join(cluster.home, 'served'), `${cluster.network.prefix}.254:8334`];
      mkdirSync(folder);
      const words = [
        'serve',
        'restic',
        '--append-only',
        '--cache-objects=false',
        '--config=',
        `--addr=${addr}`,
        folder,
      ];
      const server = spawn(rclone, words, { stdio: 'ignore' });
      onTestFinished(async () => void (server.kill('SIGKILL') && (await once(server, 'exit'))));
      await cluster.until('the REST server', () => fetch(`http://${addr}/`));
      const password = ['--password-file', join(cluster.home, 'password')];
      writeFileSync(password[1] ?? '', access.password);
      expect((await succeed(backups('setup', `rest:http://${addr}/`, ...password))).output).toContain('is append-only');
      await cluster.until('the test restore', async () => (await view()).tasks.verify?.last);
      expect(Object.keys((await view()).tasks)).toEqual(['notes/data', 'state', 'verify']);
      await makeKeyCheap(keysInFolder(folder), access.password);
      expect(await backups('prune')).toMatchObject({ code: 1, output: expect.stringContaining('backups expire') });
      // The following lines still use the former password.
      for (const _time of ['first', 'repeated'])
        expect(await changePassword('another one')).toEqual({ kept: [expect.any(String)], others: [], sharedWith: [] });
      await makeKeyCheap(keysInFolder(folder), 'another one');

      const options = { workDir: join(cluster.home, 'restic'), stalledMs: 60_000 };
      await withRestic({ ...access, repository: folder }, options, async (restic) => {
        const real = (await listBackups(restic)).backups;
        const { id: _, ...receipt } = real.find(({ meta }) => meta)!;
        await saveReceipt(restic, { ...receipt, atMs: Date.UTC(2020, 0, 2) });
        const future = await saveReceipt(restic, { ...receipt, atMs: Date.UTC(2100, 0) });
        const rules = ['--keep-last', '1', '--keep-daily', '0', '--keep-weekly', '0', '--keep-monthly', '0'];
        const { code, output } = await cluster.exec([...stellwerk, 'backups', 'expire', folder, ...password, ...rules]);
        expect([code, output]).toEqual([4, expect.stringMatching(/Deleted 1 of 4 backups.*forged/s)]);
        expect((await listBackups(restic)).backups).toEqual([{ ...future, id: expect.any(String) }, ...real]);
        await buffer(readPart(restic, receipt.parts[0]));
      });
      if (kinds.length === 1 || isThorough) {
        await succeed(backups('setup', access.repository, ...password));
        await succeed(backups('run'));
      }
    });

  // `backups recover` also runs `setup`, which needs systemd. One kind of repository is enough for it.
  if (kind === kinds.at(-1) || isThorough)
    step('bring earlier data back as a drill, with kept volumes, and a repetition replaces nothing', async () => {
      const kept = { cwd: cluster.sample('archive', { manifest }) };
      await succeed(cluster.run(['deploy'], kept));
      await succeed(cluster.run(['exec', '--', 'sh', '-c', 'echo kept > /data/note'], kept));
      await succeed(backups('run'));
      await succeed(cluster.run(['apps', 'remove', 'archive'], kept));
      const untilMs = Date.now();
      await inApp('echo damaged > /data/note');
      await succeed(backups('run'));
      const ours = (await view()).cluster ?? undefined;
      await succeed(backups('off'));
      await host.reinstall();
      // The releases of a real recovery are not recent, and the repository may have another address.
      const share = host.path('sync/configs/releases.yaml');
      writeFileSync(share, readFileSync(share, 'utf8').replace('keep-recent: 10min', 'keep-recent: 1ms'));
      const moved = kind === 'S3' ? `${access.repository}/` : `${access.repository}.moved`;
      if (kind !== 'S3') renameSync(access.repository, moved);
      access = { ...access, repository: moved };
      const workDir = join(cluster.home, 'restic');
      await inRepository(async (restic) => {
        const catalog = await listBackups(restic);
        const state = chooseState(catalog.backups, { cluster: ours });
        const file = join(workDir, 'state.backup');
        await pipeline(readPart(restic, state.parts[0]), createWriteStream(file));
        const manifest = await checkBackup(file, null);
        expect(manifest.entries.map(({ path }) => path)).toContain(host.path('config/secrets.key'));
        const only = [host.path('storage'), host.path('config/runtime')];
        await restoreBackup({ file, passphrase: null, manifest, base: '/', only, services: noServices, nowMs: 0 });
        const origin = { cluster: state.cluster, backup: state.id, atMs: Date.now() };
        markAsDrill(host.path('storage'), readKeys(host.path('config/cluster.key')), origin);
        await host.switchOn();
        await cluster.leader();
        const client = await connectCluster({ to: host.addr, tokenFile: host.path('config/tokens') }, []);
        const lines: string[] = [];
        const say = (line: string) => void lines.push(line);
        const sign = findSigner(host.path('config/deploy.key'), {});
        const recovering = {
          restic,
          ...catalog,
          state,
          untilMs,
          cluster: client,
          host: host.name,
          keeper: host.keeper,
          sign,
          workDir,
          say,
        };
        const notified: unknown[] = [];
        const receiver = createServer(({ url }, reply) => reply.end(String(notified.push(url))));
        onTestFinished(() => void receiver.close());
        await once(receiver.listen(8335, `${cluster.network.prefix}.254`), 'listening');
        const url = `http://${cluster.network.prefix}.254:8335/`;
        await succeed(cluster.exec([...stellwerk, 'receivers', 'add', url, '--no-test', '--to', host.addr]));
        await useRepository(client, restic, access, origin);
        await restoreData(recovering);
        expect((await awaitApps(client, 60_000, say)).isServing, lines.join('\n')).toBe(true);
        expect(await inApp('cat /data/note; ls /cache; echo later > /data/note; echo new > /cache/page')).toBe(
          'third\n',
        );
        await restoreData(recovering);
        expect(await inApp('cat /data/note /cache/page')).toBe('later\nnew\n');
        expect(readFileSync(host.path('data/volumes/archive/data/note'), 'utf8')).toBe('kept\n');
        expect((await run('status')).output).toContain('This cluster is a drill');
        expect(await backups('run')).toMatchObject({ code: 1, output: expect.stringContaining('is a drill') });
        expect((await backups('status')).output).toContain(`reads backups from ${moved}.`);
        expect((await succeed(backups('list', 'notes'))).output).toContain('notes/data');
        const [release] = (await stateOf(client))?.apps.notes?.releases ?? [];
        expect(readdirSync(host.path('config/runtime/releases/notes'))).toEqual([release?.id]);
        expect(await listBackups(restic)).toEqual(catalog);
        expect(notified).toEqual([]);
      });
    });
});

it.skipIf(obstacle !== null)(
  'a backup without snapshots stops the program, and has what it wrote at its end',
  async () => {
    const cluster = new DeployCluster(1);
    onTestFinished(() => cluster.stop());
    await cluster.start({ pool: 'none' });
    const end = 'until [ -e /data/go ]; do sleep 0.1; done; echo ended >> /data/log; exit';
    const script = `trap "${end}" TERM; echo started >> /data/log; while :; do sleep 0.1; done`;
    const cwd = cluster.sample('diary', {
      manifest: 'config: /config/web.yaml\nport: none\nhttp: none\nupdate: {watch: 0s}\nvolumes: {/data: data}',
    });
    writeFileSync(
      join(cwd, 'config/web.yaml'),
      JSON.stringify({
        executable: '/bin/sh',
        arguments: ['-c', script],
        environ: { PATH: '/bin' },
        'kill-timeout': 200,
      }),
    );
    await succeed(cluster.run(['deploy'], { cwd }));
    const repository = await cheapRepository(join(cluster.dir, 'shared'));
    const backups = (name: string, ...words: readonly string[]) =>
      succeed(cluster.exec([...stellwerk, 'backups', name, '--to', cluster.entry.addr, ...words]));
    const log = () => readFileSync(cluster.entry.path('data/volumes/diary/data/log'), 'utf8');
    const task = async () => (await cluster.entry.get<BackupsView>('/v1/cluster-backups')).tasks['diary/data'];

    const status = async () => (await cluster.run(['status', 'diary'])).output;
    const letEnd = async () => {
      await cluster.until('the stop', async () => JSON.stringify(await cluster.app('diary')).includes('for a backup'));
      await expect.poll(status, patiently).toContain('is stopped for a backup');
      writeFileSync(cluster.entry.path('data/volumes/diary/data/go'), '');
    };
    await Promise.all([backups('setup', ...repository), letEnd()]);
    await cluster.until('the backup', async () => {
      const { last, failure } = (await task()) ?? {};
      return last ?? failure;
    });
    expect(await task()).toMatchObject({ last: { hasStopped: true }, failure: null });
    await expect.poll(log, patiently).toBe('started\nended\nstarted\n');
    await succeed(cluster.run(['exec', '--', 'sh', '-c', 'echo later >> /data/log'], { cwd }));
    await backups('restore', '--yes', 'diary/data');
    await expect.poll(log, patiently).toBe('started\nended\nstarted\n');
  },
  240_000,
);

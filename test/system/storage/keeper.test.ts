import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { HostStorage } from '../../../src/apps/storage/host-storage.ts';
import { divergencesOn } from '../../../src/apps/storage/model/diverged.ts';
import type { Snapshot } from '../../../src/apps/storage/model/keeper-api.ts';
import { weekMs } from '../../../src/apps/storage/model/retention.ts';
import { describeSubvolume } from '../../../src/apps/storage/pool/btrfs.ts';
import { thawLeftovers } from '../../../src/apps/storage/pool/freeze.ts';
import { hostClock } from '../../../src/apps/storage/replication/clock.ts';
import { Sender } from '../../../src/apps/storage/replication/sender/shell.ts';
import { stepSender } from '../../../src/apps/storage/replication/sender/step.ts';
import { findHierarchies } from '../../../src/lithos/instance/cgroups.ts';
import { identityProblem } from '../../../src/lithos/volumes/identity.ts';
import { isOnBtrfs, isSubvolume, lockPathOf, logsFolderOf } from '../../../src/lithos/volumes/pool.ts';
import { inspectVolume, readVolumeRecord } from '../../../src/lithos/volumes/record.ts';
import { LocalHost } from '../../apps/keeper/local-host.ts';
import { poolsObstacle } from '../../support/cluster/pool.ts';
import { skipped } from '../../support/skipped.ts';
import { until } from '../../support/until.ts';

const obstacle = poolsObstacle();
const read = (path: string): string => readFileSync(path, 'utf8').trim();

describe.skipIf(skipped(obstacle === null, 'the keeper', obstacle ?? ''))('the keeper', () => {
  let [a, b, plain] = [] as unknown as readonly [LocalHost, LocalHost, LocalHost];

  beforeAll(async () => {
    // The app has other ids on each host.
    [a, b, plain] = [new LocalHost(), new LocalHost(2 ** 30 + 65_536), new LocalHost(2 ** 30 + 131_072)];
    await Promise.all([a.start({}), b.start({}), plain.start('none')]);
  });
  afterAll(() => {
    for (const host of [a, b, plain]) host?.stop();
  });

  async function copy(from: LocalHost, to: LocalHost, volume: string, meta: Snapshot, parent?: string) {
    const base = parent === undefined ? {} : { parent };
    return to.keeper.receive(volume, { meta, ...base }, await from.keeper.send(volume, { snapshot: meta.id, ...base }));
  }

  it('takes a snapshot only of a volume that has changed, and once for each label', async () => {
    await a.create('shop/db', 'echo 1 > file');
    const first = await a.snapshot('shop/db');
    expect(first).toMatchObject({ volume: { id: 'db', generation: 1 }, kind: 'subvolume', marks: [] });
    a.sh('shop/db', 'cat file');
    expect((await a.keeper.list()).volumes['shop/db']?.live).toMatchObject({ changed: false, last: first.id });
    const request = { reason: 'release', label: 'before r2', release: 'r1' } as const;
    expect(await a.keeper.snapshot(['shop/db'], request)).toMatchObject([{ id: first.id, marks: [request] }]);

    a.sh('shop/db', 'echo 2 > file');
    expect((await a.keeper.list()).volumes['shop/db']?.live?.changed).toBe(true);
    expect(await a.keeper.snapshot(['shop/db'], request)).toMatchObject([{ id: first.id }]);
    expect(read(a.dataOf('shop/db', (await a.snapshot('shop/db')).id, 'file'))).toBe('2');
  });

  it('names the watched volumes that are written, also without a sync and deep in a folder', async () => {
    const volumes = ['news/first', 'news/second', 'news/last'];
    for (const volume of [...volumes, 'news/other']) await a.create(volume, 'mkdir -p a/b; echo 1 > a/b/file');
    const stream = await a.keeper.watch(volumes);
    onTestFinished(() => void stream.destroy());
    let named = '';
    stream.on('data', (chunk) => {
      named += chunk;
    });
    for (const script of ['echo 2 >> a/b/file', 'mv a/b/file a', 'chmod 600 a/file', 'rm a/file', 'rmdir a/b']) {
      named = '';
      a.sh('news/other', 'echo 2 > file');
      a.sh('news/first', 'cat a/b/file');
      await a.snapshot('news/first');
      a.sh('news/second', script);
      // Events keep their order, so this one ends those of the step.
      a.sh('news/last', 'echo 2 >> a/b/file');
      await until(() => named.endsWith('news/last\n'));
      expect(new Set(named.trim().split('\n')), script).toEqual(new Set(['news/second', 'news/last']));
    }
  });

  it('names a watched volume whose log outside the pool is written', async () => {
    await a.create('news/logged', ': > file');
    const log = join(logsFolderOf(a.root), (await describeSubvolume(a.path('news/logged'))).uuid);
    mkdirSync(log, { recursive: true });
    const stream = await a.keeper.watch(['news/logged']);
    onTestFinished(() => {
      stream.destroy();
      rmSync(log, { recursive: true });
    });
    writeFileSync(join(log, 'segment'), 'commit');
    expect(`${await once(stream, 'data')}`).toBe('news/logged\n');
  });

  it('lets a write start a transfer without a regular pass', async () => {
    const volume = 'news/sent';
    await a.create(volume, 'echo 1 > file');
    const volumes = [{ volume, id: 'sent', generation: 1, isMissing: false, isPrompt: true }];
    const pass = async () => sender.follow([{ key: 'b', target: 'b', volumes }], await a.keeper.list());
    const sender = new Sender({
      step: stepSender,
      clock: hostClock,
      keeper: a.keeper,
      outbox: { deliver: async (_, { parts }) => void (await copy(a, b, volume, parts[0]!.meta as Snapshot)) },
      target: () => ({ addr: 'b', hasPool: true }),
      lastUse: () => undefined,
      onChange: () => void pass(),
    });
    onTestFinished(() => sender.stop());
    const copied = async () => (await b.snapshots(volume)).map(({ id }) => read(b.dataOf(volume, id, 'file'))).at(-1);
    await pass();
    await until(async () => (await copied()) === '1');
    // Only a pass that has found the volume idle moves the time of the copy beyond its snapshot.
    const { atMs } = (await a.snapshots(volume))[0]!;
    await until(() => (sender.progress(volume).get('b')?.upTo ?? 0) > atMs);
    a.sh(volume, 'echo 2 > file');
    await until(async () => (await copied()) === '2');
  });

  it('takes the timed snapshots of an app from one moment, and freezes its writer for that', async () => {
    const volumes = ['ledger/first', 'ledger/second'];
    for (const volume of [...volumes, 'ledger/idle']) await b.create(volume, ': > file');
    const hierarchies = findHierarchies(read('/proc/self/mountinfo'), read('/proc/self/cgroup'));
    const cgroup = mkdtempSync(join(hierarchies.find(({ unified }) => unified)!.own, 'writer-'));
    const script = `echo $$ > ${cgroup}/cgroup.procs; for each in first second; do mount --bind $each $each; done; echo
      while :; do echo >> first/file; echo >> second/file; done`;
    const writer = spawn('unshare', ['--mount', 'sh', '-ec', script], { cwd: b.path('ledger') });
    onTestFinished(async () => {
      b.containers = [];
      await Promise.all([once(writer, 'close'), writer.kill('SIGKILL')]);
      rmdirSync(cgroup);
    });
    await once(writer.stdout, 'data');
    b.containers = [{ pid: writer.pid!, cgroup }];
    const [idle] = await b.keeper.snapshot(['ledger/idle'], { reason: 'manual' });
    await b.local.upkeep.round();
    const [first, second] = await Promise.all(volumes.map(async (volume) => (await b.snapshots(volume))[0]!));
    expect(first!.set).toEqual({ others: [second!.id, idle!.id] });
    const sizes = [first!, second!].map(({ id }, index) => statSync(b.dataOf(volumes[index]!, id, 'file')).size);
    expect([0, 1]).toContain(sizes[0]! - sizes[1]!);
    expect(read(join(cgroup, 'cgroup.freeze'))).toBe('0');

    // As a keeper leaves it that is killed together with its children.
    writeFileSync(join(cgroup, 'cgroup.freeze'), '1');
    writeFileSync(join(b.dir, 'frozen-ledger'), cgroup);
    thawLeftovers(b.keeperHost());
    expect(read(join(cgroup, 'cgroup.freeze'))).toBe('0');
  });

  it('gives a release the snapshots of the other volumes if one has no folder', async () => {
    await a.create('blog/posts', 'echo 1 > file');
    const volumes = ['posts', 'unused'];
    const identities = Object.fromEntries(volumes.map((id) => [id, { id, generation: 1, host: 'a', host_id: 'a' }]));
    const updates = [{ release: 2, saving: { label: 'r2', volumes } }];
    const blog = { name: 'blog', volumes: { posts: 'a', unused: 'a' }, identities, updates, instances: {}, specs: {} };
    const storage = new HostStorage({
      ...{
        keeper: a.keeper,
        hostId: 'a',
        isConfirmed: () => true,
        isBooting: () => false,
        nowMs: Date.now,
        onChange() {},
        wake() {},
      },
      receiver: { async follow() {}, complete: async (_, snapshot) => snapshot, facts: new Map() },
      sender: { follow() {}, behind: () => [], sent() {} } as never,
      state: () => ({ apps: { blog }, hosts: {} }) as never,
    });
    await storage.pass();
    expect(storage.facts?.volumes['blog/posts']?.saved).toEqual({ label: 'r2', snapshot: expect.any(String) });
    expect(storage.facts?.volumes['blog/unused']?.saved).toEqual({ label: 'r2', is_unused: true });
  });

  it('sends changes to a host with other ids, and back after a move', async () => {
    const volume = 'shop/moved';
    const files = 'head -c 2M /dev/urandom > big; cp --reflink big same; ln big hard; ln -s /etc link; mkfifo fifo';
    await a.create(volume, `${files}; mkdir -m 2750 dir; echo 1 > dir/file; chmod 4755 dir/file`);
    const listing =
      'stat -c "%n %a %h %s %F" big same hard link fifo dir dir/*; cksum big same dir/*; find . ! -uid $(id -u)';
    const first = await a.snapshot(volume);
    await copy(a, b, volume, first);
    a.sh(volume, 'echo 2 > dir/new; cp --reflink big dir/clone');
    const second = await a.snapshot(volume);
    expect((await buffer(await a.keeper.send(volume, { snapshot: second.id, parent: first.id }))).length).toBeLessThan(
      9999,
    );
    expect(await copy(a, b, volume, second, first.id)).toMatchObject({ id: second.id, firstId: b.firstId });
    expect((await b.keeper.list()).volumes[volume]).toMatchObject({ live: null, snapshots: [{}, {}] });

    expect(await b.keeper.promote(volume, { snapshot: second.id, id: 'moved', generation: 2 })).toEqual({ kept: null });
    expect(b.sh(volume, listing)).toBe(a.sh(volume, listing));
    expect(await a.keeper.retire(volume, { generation: 1, keepAs: 'move' })).toEqual({ kept: second.id });
    expect(inspectVolume(a.path(volume))).toBeNull();
    b.sh(volume, 'echo 3 > dir/new');
    const third = await copy(b, a, volume, await b.snapshot(volume), second.id);
    expect(third.volume).toEqual({ id: 'moved', generation: 2 });
    expect(read(a.dataOf(volume, third.id, 'dir/new'))).toBe('3');
    expect(statSync(a.dataOf(volume, third.id, 'dir/new')).uid).toBe(a.firstId + 1000);
  });

  it('reports the writes of a former holder since its copy, until they are restored', async () => {
    for (const volume of ['fork/busy', 'fork/idle']) {
      await a.create(volume, 'echo 1 > file');
      const fork = { snapshot: (await a.snapshot(volume)).id, atMs: 1 };
      a.sh(volume, volume === 'fork/busy' ? 'echo 2 > file' : 'cat file');
      await a.keeper.retire(volume, { generation: 1, keepAs: 'diverged', fork });
    }
    const [{ parts = [] } = {}] = divergencesOn(await a.keeper.list());
    expect(parts.map(({ hasWrites }) => hasWrites)).toEqual([true, false]);
    await a.keeper.promote('fork/busy', { snapshot: parts[0]!.snapshot, id: 'busy', generation: 3 });
    expect(a.sh('fork/busy', 'cat file')).toBe('2');
    expect(divergencesOn(await a.keeper.list())).toEqual([]);
  });

  it('reports a copy that was marked as diverged data', async () => {
    await a.create('gap/data', 'echo 1 > file');
    const { id } = await copy(a, b, 'gap/data', await a.snapshot('gap/data'));
    await b.keeper.markDiverged('gap/data', id, { snapshot: 'older', atMs: 1 });
    expect(divergencesOn(await b.keeper.list())).toMatchObject([{ parts: [{ snapshot: id, hasWrites: true }] }]);
  });

  it('notes when it has released a copy, from which its grace counts', async () => {
    await a.create('grace/data', 'echo 1 > file');
    const { id } = await copy(a, b, 'grace/data', await a.snapshot('grace/data'));
    await b.keeper.hold('grace/data', 'copy 1', [id]);
    await b.keeper.release('grace/data', 'copy 1');
    expect(await b.snapshots('grace/data')).toMatchObject([{ holds: [], releasedAtMs: expect.any(Number) }]);
  });

  it('continues an interrupted transfer, also after a restart', async () => {
    const volume = 'shop/resumed';
    await a.create(volume, 'head -c 3M /dev/urandom > big');
    const meta = await a.snapshot(volume);
    const whole = await buffer(await a.keeper.send(volume, { snapshot: meta.id }));
    const broken = new PassThrough();
    const attempt = b.keeper.receive(volume, { meta }, broken);
    broken.write(whole.subarray(0, 1_000_000));
    await until(
      () =>
        statSync(b.path('.snapshots', volume, '.incoming', `${meta.id}.`), { throwIfNoEntry: false })?.size ===
        1_000_000,
    );
    broken.destroy(new Error('the link is down'));
    await expect(attempt).rejects.toThrow('the link is down');
    await b.restart();
    expect(await b.snapshots(volume)).toEqual([]);

    const offset = await b.keeper.received(volume, { snapshot: meta.id });
    expect(offset).toBe(1_000_000);
    await expect(b.keeper.receive(volume, { meta, offset: 5 }, Readable.from([whole]))).rejects.toMatchObject({
      code: 'conflict',
    });
    await b.keeper.receive(volume, { meta, offset }, await a.keeper.send(volume, { snapshot: meta.id, offset }));
    expect(readFileSync(b.dataOf(volume, meta.id, 'big')).equals(readFileSync(a.path(volume, 'big')))).toBe(true);
  });

  it('restores a snapshot once, keeps the present files, and not under a container', async () => {
    const volume = 'shop/restored';
    await a.create(volume, 'echo old > file');
    const request = { snapshot: (await a.snapshot(volume)).id, id: 'restored', generation: 2 };
    a.sh(volume, 'echo new > file');
    a.busy.add(volume);
    await expect(a.keeper.promote(volume, request)).rejects.toMatchObject({ code: 'busy' });
    a.busy.clear();
    const { kept } = await a.keeper.promote(volume, request);
    expect([a.sh(volume, 'cat file'), read(a.dataOf(volume, kept, 'file'))]).toEqual(['old', 'new']);
    expect(identityProblem(a.path(volume), inspectVolume(a.path(volume)), request)).toBeNull();
    a.sh(volume, 'echo later > file');
    expect(await a.keeper.promote(volume, request)).toEqual({ kept });
    expect(a.sh(volume, 'cat file')).toBe('later');
  });

  it.each([0, 1, 2])('completes a promotion that was interrupted after %i renames', async (renames) => {
    const volume = `shop/cut${renames}`;
    await a.create(volume, 'echo old > file');
    const [path, work] = [a.path(volume), a.path('.snapshots/.work', `cut${renames}`)];
    mkdirSync(work, { recursive: true });
    const [next, away] = [join(work, 'next'), join(work, 'former')];
    execFileSync('btrfs', ['subvolume', 'snapshot', path, next]);
    writeFileSync(join(next, 'file'), 'promoted');
    const record = { ...(readVolumeRecord(path) as object), generation: 2 };
    writeFileSync(
      lockPathOf(path),
      JSON.stringify({ kind: 'replace', away, next: { path: next, isBound: false, record } }),
    );
    if (renames > 0) renameSync(path, away);
    if (renames > 1) renameSync(next, path);
    expect(identityProblem(path, inspectVolume(path), { id: `cut${renames}`, generation: 1 })).toContain('keeper');
    await a.restart();
    expect((await a.keeper.list()).volumes[volume]?.live?.identity?.generation).toBe(2);
    expect([read(join(path, 'file')), existsSync(lockPathOf(path)), existsSync(work)]).toEqual([
      'promoted',
      false,
      false,
    ]);
  });

  it('moves a volume through a host without btrfs as tar streams', async () => {
    const volume = 'shop/tarred';
    await a.create(
      volume,
      'mkdir -m 700 dir; echo 1 > dir/file; ln dir/file hard; ln -s / link; truncate -s 1G sparse',
    );
    const listing = 'stat -c "%n %a %h %Y" dir/* hard; readlink link; stat -c %s sparse; find . ! -uid $(id -u)';
    const exported = await a.keeper.export(volume, { snapshot: (await a.snapshot(volume)).id });
    const staged = await plain.keeper.import(volume, { meta: exported.meta }, exported.stream);
    expect(staged).toMatchObject({ kind: 'folder', id: exported.meta.id, content: { fresh: true } });
    await plain.keeper.promote(volume, { snapshot: staged.id, id: 'tarred', generation: 2 });
    expect(plain.sh(volume, listing)).toBe(a.sh(volume, listing));
    expect((await plain.keeper.list()).volumes[volume]).toMatchObject({
      live: { obstacle: expect.any(String) },
      snapshots: [],
    });
    await expect(plain.snapshot(volume)).rejects.toMatchObject({ code: 'unsupported' });

    plain.busy.add(volume);
    await expect(plain.keeper.export(volume)).rejects.toMatchObject({ code: 'busy' });
    plain.busy.clear();
    const back = await plain.keeper.export(volume);
    const { id } = await b.keeper.import(volume, { meta: back.meta }, back.stream);
    await b.keeper.promote(volume, { snapshot: id, id: 'tarred', generation: 3 });
    expect([b.sh(volume, listing), isSubvolume(b.path(volume))]).toEqual([a.sh(volume, listing), true]);
    await until(() => !existsSync(lockPathOf(plain.path(volume))));
  });

  it('keeps suspended volumes locked until the caller leaves, and breaks the exports that are unfinished then', async () => {
    const volumes = ['shop/small', 'shop/large'];
    await plain.create('shop/small', 'echo 1 > file');
    await plain.create('shop/large', 'head -c 8000000 /dev/zero > file');
    const locked = () => volumes.filter((volume) => existsSync(lockPathOf(plain.path(volume))));
    const request = { containers: [], by: 'backup' } as const;
    const suspension = (await plain.keeper.suspend(volumes, request)).on('error', () => {});
    await buffer((await plain.keeper.export('shop/small', { suspended: true })).stream);
    await expect(plain.keeper.suspend(['shop/small'], request)).rejects.toMatchObject({ code: 'busy' });
    expect(locked()).toEqual(volumes);
    const { stream } = await plain.keeper.export('shop/large', { suspended: true });
    suspension.destroy();
    stream.on('error', () => {});
    await until(() => locked().length === 0);
    await expect(buffer(stream)).rejects.toThrow();
    await expect(plain.keeper.export('shop/small', { suspended: true })).rejects.toThrow('not suspended');
  });

  it('names the file that an export cannot read', async () => {
    await plain.create('shop/shrinking', 'head -c 30000000 /dev/urandom > invoices');
    const { stream } = await plain.keeper.export('shop/shrinking');
    // tar has begun the file, and waits for the reader.
    await until(() => stream.readableLength > 0);
    plain.sh('shop/shrinking', ': > invoices');
    await expect(buffer(stream)).rejects.toThrow(/^tar: ..invoices: Input.output error .* or the file has shrunk/);
  });

  it('exports one path with the ids of the container, and follows no link', async () => {
    await a.create('shop/fetched', 'mkdir dir; echo 1 > dir/file; echo 2 > other; ln -s dir link');
    const { id: snapshot } = await a.snapshot('shop/fetched');
    const fetch = (path: string) => a.keeper.export('shop/fetched', { snapshot, path });
    const input = await buffer((await fetch('/dir/file')).stream);
    expect(execFileSync('tar', ['-tv'], { input, encoding: 'utf8' })).toMatch(/^\S+ 1000\/1000 .* dir\/file\n$/);
    for (const path of ['link/file', '../fetched'])
      await expect(fetch(path)).rejects.toMatchObject({ code: 'invalid' });
    await expect(fetch('absent')).rejects.toMatchObject({ code: 'missing' });
  });

  it('keeps a plain volume outside the pool through a restore, a rename and a removal', async () => {
    await a.create('shop/fast', 'echo 1 > file', true);
    expect(isOnBtrfs(a.path('shop/fast'))).toBe(false);
    await expect(a.snapshot('shop/fast')).rejects.toThrow('snapshots: false');
    const tar = await buffer((await a.keeper.export('shop/fast')).stream);
    await until(() => !existsSync(lockPathOf(a.path('shop/fast'))));
    const { id } = await a.keeper.import('shop/fast', {}, Readable.from([tar]));
    a.sh('shop/fast', 'echo 2 > file');
    const { kept } = await a.keeper.promote('shop/fast', { snapshot: id, id: 'fast', generation: 2, plain: true });
    expect([a.sh('shop/fast', 'cat file'), read(a.dataOf('shop/fast', kept, 'file'))]).toEqual(['1', '2']);
    await a.keeper.rename('shop/fast', 'shop/quick');
    await a.keeper.remove('shop/quick');
    expect(readdirSync(a.path('shop')).filter((name) => /fast|quick/.test(name))).toEqual([]);
    await a.keeper.unremove('shop/quick');
    expect([a.sh('shop/quick', 'cat file'), isOnBtrfs(a.path('shop/quick'))]).toEqual(['1', false]);
    expect(inspectVolume(a.path('shop/quick'))).toMatchObject({ state: 'restored', id: 'fast', generation: 2 });
  });

  it('renames a volume with its snapshots, but not onto another', async () => {
    await a.create('shop/before', 'echo 1 > file');
    await a.create('shop/taken', 'true');
    const { id } = await a.snapshot('shop/before');
    await expect(a.keeper.rename('shop/before', 'shop/taken')).rejects.toMatchObject({ code: 'conflict' });
    for (const _ of [1, 2]) await a.keeper.rename('shop/before', 'shop/after');
    const { volumes } = await a.keeper.list();
    expect(volumes['shop/before']).toBeUndefined();
    expect(volumes['shop/after']).toMatchObject({
      live: { identity: { id: 'before' }, changed: false },
      snapshots: [{ id }],
    });
  });

  it('renames, removes and brings back only the volume of a scope', async () => {
    const scopeOf = (id: string) => ({ id, others: ['early', 'late'].filter((each) => each !== id), untilMs: 8e15 });
    const removed = async (volume: string) =>
      (await a.snapshots(volume)).map((each) => [each.volume?.id, each.removedAtMs !== undefined]);
    await a.create('shop/early', 'echo early > file');
    await a.snapshot('shop/early');
    await a.keeper.retire('shop/early', { generation: 1, keepAs: 'move' });
    await a.create('shop/late', 'echo late > file');
    await a.snapshot('shop/late');
    await a.keeper.rename('shop/late', 'shop/early', scopeOf('late'));
    await a.keeper.remove('shop/early', scopeOf('early'));
    expect(await removed('shop/early')).toEqual([
      ['early', true],
      ['late', false],
    ]);
    await a.keeper.unremove('shop/early', scopeOf('early'));
    for (const _ of [1, 2]) await a.keeper.rename('shop/early', 'shop/aside', scopeOf('early'));
    expect([await removed('shop/aside'), await removed('shop/early')]).toEqual([[['early', false]], [['late', false]]]);
    expect(a.sh('shop/early', 'cat file')).toBe('late');
  });

  it('limits the size of a volume, also after a restore, and lets it delete files at the limit', async () => {
    const volume = 'shop/limited';
    await b.create(volume, 'echo 1 > file');
    await b.keeper.limit(volume, 8 * 2 ** 20);
    const fill = () => b.sh(volume, 'head -c 12M /dev/zero > big');
    const { id } = await b.snapshot(volume);
    expect(fill).toThrow('quota');
    b.sh(volume, 'rm big');
    await b.keeper.promote(volume, { snapshot: id, id: 'limited', generation: 2 });
    expect(fill).toThrow('quota');
    await b.keeper.limit(volume, null);
    fill();
    expect(() => execFileSync('btrfs', ['qgroup', 'show', b.root], { stdio: 'pipe' })).toThrow('not enabled');
  });

  it('takes timed snapshots of changes, and deletes a removed volume after a week', async () => {
    const volume = 'blog/db';
    await b.create(volume, 'echo 1 > file');
    const pass = async (ms: number): Promise<readonly Snapshot[]> => {
      b.aheadMs += ms;
      await b.local.upkeep.round();
      return b.snapshots(volume);
    };
    expect(await pass(0)).toMatchObject([{ reason: 'timer' }]);
    expect(await pass(61_000)).toHaveLength(1);
    b.sh(volume, 'echo 2 > file');
    expect(await pass(0)).toHaveLength(2);
    await b.keeper.remove(volume);
    await pass(weekMs - 60_000);
    await b.keeper.unremove(volume);
    expect([b.sh(volume, 'cat file'), inspectVolume(b.path(volume))?.state]).toEqual(['2', 'restored']);
    await b.keeper.remove(volume);
    expect(await pass(weekMs)).toEqual([]);
  });

  it('deletes snapshots before the pool is full, except held ones', async () => {
    // Other tests need room in the shared pools.
    const host = new LocalHost();
    onTestFinished(() => host.stop());
    await host.start({});
    const volume = 'blog/churn';
    await host.create(volume, 'true');
    const ids: string[] = [];
    // Together they are larger than the pool.
    for (let round = 0; round < 12; round++) {
      host.sh(volume, 'rm -f big; fallocate -l 50M big');
      ids.push((await host.snapshot(volume)).id);
      await host.keeper.hold(volume, 'backup', ids.slice(0, 1));
      await host.local.giveWay();
    }
    await expect(host.keeper.discard(volume, ids[0] as string)).rejects.toThrow('held by backup');
    const left = (await host.snapshots(volume)).map(({ id }) => id);
    expect([left[0], left.includes(ids[1] as string), left.at(-1)]).toEqual([ids[0], false, ids.at(-1)]);
  });
});

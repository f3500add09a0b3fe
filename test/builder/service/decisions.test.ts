import { PassThrough } from 'node:stream';
import { finished } from 'node:stream/promises';
import { describe, expect, it } from 'vitest';
import { allowedBytes, builderShareBytes, spareBytes } from '../../../src/base/disk-budget.ts';
import { installedService } from '../../../src/features/builder/agent/service.ts';
import { socketPath } from '../../../src/features/builder/model/places.ts';
import { cachesOfTask, maxUnusedMs, nextToEvict, staleCaches } from '../../../src/features/builder/service/eviction.ts';
import { type HostFiles, lackOf } from '../../../src/features/builder/service/lack.ts';
import {
  type Disks,
  endOf,
  hostMemoryIn,
  isDiskFull,
  isHostFull,
  isMemoryShort,
  needsRoom,
  spareMemoryBytes,
} from '../../../src/features/builder/service/limits.ts';
import { parseRequest, readLines } from '../../../src/features/builder/service/protocol.ts';
import type { TaskOrder } from '../../../src/features/builder/task.ts';

const [mebibyte, gibibyte] = [2 ** 20, 2 ** 30];
const limits = { memoryBytes: null, diskBytes: null, timeMs: 1000 };
const order: TaskOrder = { program: 'deploy', app: 'shop', limits, network: null, api: null };

describe('memory', () => {
  const host = (total: number, available: number) =>
    hostMemoryIn(`MemTotal:  ${total * 1024} kB\nMemFree: 1 kB\nMemAvailable:  ${available * 1024} kB\n`);

  it.each([
    [1024, 600, 408],
    [4000, 3000, 2400],
    [65_536, 60_000, 55_904],
    [1024, 100, 0],
  ])('a host of %d MiB with %d available spares %d', (total, available, spare) => {
    expect(spareMemoryBytes(host(total, available))).toBe(spare * mebibyte);
  });

  it('a build that takes its whole limit does not make the host short, but apps that grow meanwhile do', () => {
    expect([isMemoryShort(host(4000, 600)), isMemoryShort(host(4000, 299))]).toEqual([false, true]);
  });
});

describe('the disk', () => {
  const disks = (hostFree: number, ownFree = 8, freeInodes = 1): Disks => ({
    host: { bytes: 100 * gibibyte, freeBytes: hostFree * gibibyte },
    own: { bytes: 8 * gibibyte, freeBytes: ownFree * gibibyte },
    freeInodes,
  });

  it('is a share of the host', () => {
    const sizes = [10, 100, 1000].map((size) => builderShareBytes({ bytes: size * gibibyte }) / gibibyte);
    expect(sizes).toEqual([4, 30, 50]);
  });

  it('loses caches before it is full', () => {
    const states = [disks(50, 3), disks(50, 1), disks(50, 0.4), disks(50, 8, 0.01)];
    expect(states.map(needsRoom)).toEqual([false, true, true, true]);
    expect(states.map(isDiskFull)).toEqual([false, false, true, true]);
  });

  it('gives way before the pool, and a build ends before logs give way', () => {
    expect([needsRoom(disks(11)), spareBytes(disks(11).host) > 0, isHostFull(disks(11))]).toEqual([true, true, false]);
    expect([isHostFull(disks(2.4)), allowedBytes('logs', gibibyte, disks(2.4).host)]).toEqual([true, Infinity]);
  });
});

describe('the end of a build', () => {
  it.each([
    [{ kind: 'memory', bytes: 2 * gibibyte, isSet: true }, 'memory', /limit of 2.0 GiB.*enable --memory 4Gi$/],
    [{ kind: 'memory', bytes: 300 * mebibyte, isSet: false }, 'memory', /300 MiB that web1 can spare.*top --all$/],
    [{ kind: 'memory', bytes: 0, isSet: false }, 'memory', /^web1 has no memory to spare for a build.*top --all$/],
    [{ kind: 'host-memory' }, 'memory', /^web1 is short of memory.*top --all$/],
    [{ kind: 'disk', bytes: 15 * gibibyte }, 'disk', /limit of 15 GiB.*enable --disk 30Gi$/],
    [{ kind: 'host-disk' }, 'disk', /hosts disk web1$/],
    [{ kind: 'time', ms: 3_600_000 }, 'time', /limit of 1 h.*enable --time 2h$/],
  ] as const)('names the limit and the fix: %j', (breach, cause, text) => {
    expect(endOf(breach, 'web1')).toEqual({ exit: null, cause, text: expect.stringMatching(text) });
  });

  it('is reported if no service listens', async () => {
    const task = installedService('/nonexistent/builder.sock').start(order, { line() {}, errorLine() {} });
    await task.send('first');
    expect(await task.ended).toMatchObject({ cause: 'unavailable', text: expect.stringContaining('systemctl') });
    await task.send('late');
  });
});

describe('caches', () => {
  it('a stage has its own workspace and the repository of its app', () => {
    expect(cachesOfTask({ program: 'deploy', app: 'shop_pr-1' }, 'a')).toMatchObject({
      workspace: 'workspace.shop_pr-1',
      repository: 'repository.shop',
    });
  });

  it('git never gets the workspace of a build', () => {
    expect(cachesOfTask({ program: 'git', app: 'shop' }, 'a').workspace).toBe('scratch.a.work');
  });

  it('leftovers and old ones are stale', () => {
    const unused = Object.entries({ 'workspace.old': 0, 'workspace.new': 2, 'scratch.a': 2, 'gone.b': 2 });
    const caches = unused.map(([name, usedMs]) => ({ name, usedMs }));
    expect(staleCaches(caches, maxUnusedMs + 1)).toEqual(['workspace.old', 'scratch.a', 'gone.b']);
  });

  it('the least recently used goes first, but not a repository that was just pushed to', () => {
    const unused = Object.entries({ 'repository.a': 1, 'workspace.b': 3, 'workspace.c': 2 });
    expect(nextToEvict(unused.map(([name, usedMs]) => ({ name, usedMs })))).toBe('workspace.c');
    expect(nextToEvict([])).toBeNull();
  });
});

describe('a request', () => {
  it('is accepted as it is', () => {
    expect(parseRequest(JSON.stringify({ kind: 'task', order }))).toEqual({ kind: 'task', order });
  });

  it.each([
    { kind: 'forget', app: '../pool' },
    { kind: 'task', order: { ...order, app: 'shop *' } },
    { kind: 'task', order: { ...order, program: 'sh' } },
    { kind: 'task', order: { ...order, limits: { ...limits, diskBytes: '1 -F' } } },
    { kind: 'task', order: { ...order, limits: { ...limits, memoryBytes: -1 } } },
    { kind: 'task', order: { ...order, network: undefined } },
  ])('is refused: %j', (request) => {
    expect(() => parseRequest(JSON.stringify(request))).toThrow('invalid');
  });

  it.each([
    [
      ['a\nb', 'c\n\nd'],
      ['a', 'bc', '', 'd'],
    ],
    [
      ['abcd\nabc', 'de', '\nf\n'],
      ['abcd', 'too long'],
    ],
  ])('is split into lines of limited length: %j', async (chunks, expected) => {
    const [stream, lines] = [new PassThrough(), [] as string[]];
    readLines(stream, 4, { line: (bytes) => lines.push(bytes.toString()), tooLong: () => lines.push('too long') });
    for (const chunk of chunks) stream.write(chunk);
    await finished(stream.end());
    expect(lines).toEqual(expected);
  });
});

describe('what a host lacks', () => {
  const limit = '/proc/sys/user/max_user_namespaces';
  const all = [
    '/usr/bin/slirp4netns',
    '/sbin/mkfs.ext4',
    '/bin/mount',
    '/usr/bin/git',
    '/proc/self/ns/user',
    limit,
    socketPath,
  ];
  const without = (missing: RegExp, text = '100\n') => ({
    has: (path: string) => all.includes(path) && !missing.test(path),
    read: () => text,
    list: () => [],
    disk: () => ({ bytes: 100 * gibibyte, freeBytes: 50 * gibibyte }),
  });
  const withFiles = (files: Readonly<Record<string, string>>, more: Partial<HostFiles> = {}): HostFiles => ({
    ...without(/^$/),
    has: (path) => all.includes(path) || path in files,
    read: (path) => files[path] ?? '100\n',
    ...more,
  });

  it('can be a device, but only if the devices of the host are visible', () => {
    const lackWith = (...names: readonly string[]) =>
      lackOf('deploy', withFiles(Object.fromEntries(names.map((name) => [`/proc/1/root/dev/${name}`, '']))));
    expect(lackWith('null', 'net/tun')).toMatch(/loop-control is missing.*modprobe loop$/);
    expect(lackWith('null', 'loop-control')).toMatch(/tun is missing.*modprobe tun$/);
    expect([lackWith('null', 'loop-control', 'net/tun'), lackWith()]).toEqual([null, null]);
  });

  it('can be a controller of either version of cgroups', () => {
    const ofV2 = (text: string) => lackOf('deploy', withFiles({ '/sys/fs/cgroup/cgroup.controllers': text }));
    expect(ofV2('cpu io pids\n')).toMatch(/"memory".*cgroup_enable=memory$/);
    expect(ofV2('cpu memory pids\n')).toBeNull();
    const v1 = { '/sys/fs/cgroup/systemd': '', '/sys/fs/cgroup/memory': '' };
    expect(lackOf('deploy', withFiles(v1))).toContain('"pids"');
    expect(lackOf('deploy', withFiles({ ...v1, '/sys/fs/cgroup/pids': '' }))).toBeNull();
  });

  it('can be disk space, unless that is unknown', () => {
    const disk = () => ({ bytes: 100 * gibibyte, freeBytes: 2 * gibibyte });
    expect(lackOf('deploy', withFiles({}, { disk }))).toMatch(/disk is nearly full.*stellwerk hosts disk/);
    const denied = () => {
      throw new Error('EACCES');
    };
    expect(lackOf('deploy', withFiles({}, { disk: denied }))).toBeNull();
  });

  it('can be memory, unless a task holds it or a set limit lets the build start', () => {
    const available = (size: number, more?: Partial<HostFiles>) =>
      withFiles({ '/proc/meminfo': `MemTotal: ${4000 * 1024} kB\nMemAvailable: ${size * 1024} kB\n` }, more);
    const set = { memoryBytes: gibibyte };
    expect(lackOf('deploy', available(650), limits)).toMatch(/no memory to spare.*top --all$/);
    expect(lackOf('deploy', available(250), set)).toMatch(/no memory to spare/);
    expect(lackOf('deploy', available(700), limits)).toBeNull();
    expect([lackOf('deploy', available(650), set), lackOf('deploy', available(650))]).toEqual([null, null]);
    expect(lackOf('deploy', available(250, { list: () => ['stellwerk-builder@3.service'] }), limits)).toBeNull();
  });

  it('only a push needs git', () => {
    expect([lackOf('deploy', without(/git/)), lackOf('git', without(/git/))]).toEqual([
      null,
      'git is missing; run there: apt-get install git',
    ]);
  });

  it('has its fix', () => {
    expect(lackOf('deploy', without(/slirp|mkfs/))).toMatch(/apt-get install slirp4netns e2fsprogs$/);
    expect(lackOf('deploy', without(/^$/, '0\n'))).toMatch(/sysctl user.max_user_namespaces=/);
    expect(lackOf('deploy', without(/sock/))).toMatch(/systemctl start stellwerk-builder.socket$/);
  });
});

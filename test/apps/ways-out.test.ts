import { describe, expect, it, vi } from 'vitest';
import { lostSnapshots } from '../../src/agent/apps/lost-snapshots.ts';
import { appFindings } from '../../src/agent/problems/apps.ts';
import type { AppState } from '../../src/apps/model/state.ts';
import type { VolumeState } from '../../src/apps/model/volume-state.ts';
import { choose } from '../../src/apps/storage/model/choose.ts';
import type { SnapshotView, VolumeView } from '../../src/apps/storage/model/view.ts';
import { lostVolumes } from '../../src/apps/storage/model/volume-view.ts';
import { completeVolumes, type Evidence, waysOut } from '../../src/apps/storage/model/ways-out.ts';
import { appView } from '../../src/apps/views/view.ts';
import { adviceText } from '../../src/base/advice.ts';
import { failoverLines, moveFirstLines, volumesOfHost, waysLines } from '../../src/cli/apps/lost-volumes.ts';
import type { TaskView } from '../../src/features/backups/model/api.ts';
import { PoolCluster } from './data-model/pool-cluster.ts';
import { releaseFrom } from './data-model/sequence.ts';

function waysFor(identity: Partial<VolumeState>, evidence: Evidence): readonly string[] {
  const identities = { data: { host: 'a', ...identity } };
  const app = { name: 'shop', specs: {}, volumes: { data: 'a' }, identities } as unknown as AppState;
  return waysOut({ app, volume: 'data', subject: 'shop/data', isAway: true }, evidence).map(
    ({ kind, upToMs, command }) => `${kind} ${upToMs} ${adviceText(command ?? '')}`.trim(),
  );
}

function snapshot(id: string, atMs: number, hosts: readonly string[], damagedOn: readonly string[] = []): SnapshotView {
  return { id, atMs, hosts, damagedOn, reason: 'timer', marks: [], isHistory: true, removedAtMs: null };
}

const backupAt = (atMs: number) => ({ repository: '/r', tasks: { 'shop/data': { last: { atMs } } as TaskView } });
const copyAt = (host: string, upTo: number) => ({ host, upTo, state: 'current', problem: null }) as const;

it('ranks the ways by what they lose', () => {
  const ways = waysFor(
    { copies: { c: 'behind', b: 'current', e: 'current' }, damaged_copies: { e: 95 } },
    {
      storage: [{ name: 'data', copies: [copyAt('b', 90), copyAt('c', 80)] }],
      idle: [{ app: 'shop', name: 'data', host: 'd', kind: 'copy-of-lost', bytes: 1 }],
      volumes: [{ app: 'shop', name: 'data', snapshots: [snapshot('s', 70, ['e']), snapshot('t', 95, ['e'], ['e'])] }],
      backups: backupAt(60),
    },
  );
  expect(ways).toEqual([
    'host null',
    'copy 90 stellwerk volumes move shop/data b',
    'older-copy 80 stellwerk volumes move shop/data c',
    'snapshot 70 stellwerk volumes restore shop/data --at s',
    'backup 60 stellwerk backups restore shop/data --host HOST',
    'folder null stellwerk volumes move shop/data d --use-copy',
    'damaged-copy 95 stellwerk volumes move shop/data e --use-copy',
    'backup-file null stellwerk volumes move shop/data HOST',
    'empty null stellwerk volumes move shop/data HOST --empty',
  ]);
});

it.each([
  ['behind', 'backup 60'],
  ['current', 'copy 50'],
] as const)('a copy that is %s and a later backup: %s comes first', (state, first) => {
  const storage = [{ name: 'data', copies: [copyAt('b', 50)] }];
  expect(waysFor({ copies: { b: state } }, { storage, backups: backupAt(60) })[1]).toContain(first);
});

it('does not offer a copy on a host that is gone', () => {
  expect(waysFor({ copies: { b: 'current' } }, { hosts: {} }).join()).not.toContain('copy');
});

it.each(['in use', 'of a removed app'])('forget names the copy of a volume %s, and its command works', async (use) => {
  const cluster = new PoolCluster(1);
  await cluster.deploy(['data'], { storage: { data: {} } });
  const home = cluster.home('data')!;
  if (use !== 'in use') await cluster.round({ action: 'remove' });
  await cluster.pass(5);
  const [copy] = Object.keys(cluster.app!.identities!.data!.copies!);
  const lines = waysLines({ state: cluster.state }, volumesOfHost(cluster.state, home.name), 'removed');
  expect(lines.slice(1)).toEqual([
    expect.stringContaining(`stellwerk hosts remove --undo ${home.name}`),
    expect.stringContaining(`Switch ${home.name} off first`),
    `  To continue from its copy on ${copy}: stellwerk volumes move shop/data`,
    expect.stringContaining('No leader has checked yet'),
  ]);
  home.link = 'off';
  cluster.machines.splice(cluster.machines.indexOf(home), 1);
  await cluster.pass(2);
  expect(Object.keys(cluster.state.hosts)).not.toContain(home.name);
  expect(await cluster.round({ action: 'move', process: 'data', careful: true, off: cluster.off })).toMatchObject({
    host: copy,
  });
});

it('forget says that a volume with failover: auto continues without a command', async () => {
  const cluster = new PoolCluster(1);
  await cluster.deploy(['data'], { storage: { data: { failover: 'auto' } } });
  const held = volumesOfHost(cluster.state, cluster.home('data')!.name);
  expect(failoverLines(held)).toEqual([expect.stringContaining('shop/data (failover: auto) continues within')]);
  expect(waysLines({ state: cluster.state }, held, 'removed')[0]).toContain('unless there is a failover');
});

it.each([
  ['auto', 0],
  [undefined, 1],
] as const)('without leases, a process with failover: %s has %d ready instances', async (failover, ready) => {
  const cluster = new PoolCluster(1);
  await cluster.deploy(['data'], { storage: { data: failover ? { failover } : {} } });
  const details = { certificates: () => [], httpsPort: 443, volumeBytes: () => null, warnings: [] };
  const readyWith = (lacksLeases: boolean) =>
    appView(cluster.state, cluster.app!, { ...details, lacksLeases }).processes.find(({ volumes }) => volumes[0])
      ?.ready;
  expect([readyWith(false), readyWith(true)]).toEqual([1, ready]);
});

describe('volumes of one process, of which the first has neither a copy nor a backup', () => {
  async function lose(backups?: Evidence['backups'], cache: object = { copies: 0, backup: false }) {
    const cluster = new PoolCluster(1);
    await cluster.deploy(['cache', 'data'], { storage: { cache } });
    const home = cluster.home('data')!;
    const [copy] = Object.keys(cluster.app!.identities!.data!.copies!);
    const held = volumesOfHost(cluster.state, home.name);
    const lines = waysLines({ state: cluster.state, backups: backups as never }, held, 'lost');
    return { cluster, home, copy, held, lines };
  }

  it('get one move while their host runs', async () => {
    expect(moveFirstLines((await lose()).held).slice(1)).toEqual(['  stellwerk volumes move shop/data']);
  });

  it('get one command that keeps the copy, and it works', async () => {
    const { cluster, home, copy, lines } = await lose();
    const way = `with "cache" empty: stellwerk volumes move shop/data ${copy} --use-copy --empty`;
    expect([lines[0], lines.slice(3, -1)]).toEqual([
      expect.stringContaining('shop/cache, shop/data'),
      [expect.stringContaining(way)],
    ]);
    home.link = 'off';
    await cluster.pass(2);
    expect(cluster.lost()[0]?.text).toContain(way.replace('shop/data', 'shop/db'));
    const move = { action: 'move', process: 'data', host: copy, careful: true, off: ['h1', 'h2', 'h3'] };
    expect((await cluster.round(move)).error).toContain('add --use-copy --empty');
    expect(await cluster.round({ ...move, data: 'any' })).toMatchObject({
      note: expect.stringMatching(/"cache" starts empty.*"data" continues/),
    });
  });

  it('are not all emptied by that command while the host does not report its copy', async () => {
    const { cluster, home, copy } = await lose();
    home.link = 'off';
    await cluster.pass(2);
    cluster.machines.find(({ name }) => name === copy)!.pool!.release('data', () => true);
    const answer = await cluster.round({
      action: 'move',
      process: 'data',
      host: copy,
      careful: true,
      data: 'any',
      off: cluster.off,
    });
    expect(answer.error).toContain(`${copy} does not report its copy of the volume "data"`);
  });

  it.each([0, 1])(
    'change their host before the restore of a backup from before that, with %i copies of the first',
    async (copies) => {
      expect((await lose(backupAt(60_500), { copies, backup: false })).lines.join('\n')).toMatch(
        /move shop\/\w+ (\w+) --empty, and then: stellwerk backups restore shop\/data --host \1 --at 1970-01-01T00:01:00Z$/m,
      );
    },
  );

  it('are not emptied for a backup that may not exist', async () => {
    const loss = { app: (await lose()).cluster.app!, volume: 'data', subject: 'shop/db', isAway: true };
    const way = waysOut(loss, { backups: { repository: '/r', tasks: {} } }).find(({ kind }) => kind === 'backup');
    expect([way?.first, adviceText(way?.command ?? '')]).toEqual([undefined, 'stellwerk backups list shop']);
  });
});

it('advises a command that works while an update gives the lost volume to another process', async () => {
  const cluster = new PoolCluster(1);
  await cluster.round(
    cluster.upload(releaseFrom({ pg: ['data'], db: [], web: [] }, 'first', { storage: { data: {} } })),
  );
  await cluster.pass(12);
  const [copy] = Object.keys(cluster.app!.identities!.data!.copies!);
  const home = cluster.home('data')!;
  const second = releaseFrom({ pg: [], db: ['data'], web: [] }, 'second', { storage: { data: {} } });
  expect(await cluster.round(cluster.upload(second))).toMatchObject({ release: 2 });
  home.reboot();
  home.link = 'off';
  await cluster.pass(8);
  const [lost] = lostVolumes(cluster.app!, { hosts: cluster.state.hosts });
  expect(lost).toMatchObject({ process: 'db', text: expect.stringContaining('stellwerk volumes move shop/data') });
  expect(cluster.app!.updates[0]!.steps.at(-1)!.text).toContain(`it waits for ${home.name}, which has its volume`);
  expect(await cluster.round({ action: 'move', process: 'data', careful: true, off: cluster.off })).toMatchObject({
    host: copy,
  });
  await cluster.pass(12);
  expect([cluster.app!.release, cluster.holders().map(({ name }) => name)]).toEqual([2, [copy]]);
});

describe('the advice for a lost host', () => {
  /** All hosts have the label that `db` needs. `other` has no copy. */
  async function lose(storage: object = {}, manifest: Record<string, string[]> = { db: ['data'] }) {
    const cluster = new PoolCluster(1);
    for (const machine of cluster.machines) machine.labels = { disk: 'ssd' };
    const release = releaseFrom(manifest, 'first', { storage } as never);
    const db = { ...release.processes.db!, labels: { disk: 'ssd' } };
    await cluster.round(cluster.upload({ ...release, processes: { ...release.processes, db } }));
    await cluster.pass(12);
    const home = cluster.home('data')!;
    home.reboot();
    home.link = 'off';
    await cluster.pass(2);
    const copies = cluster.app!.identities!.data!.copies ?? {};
    const [copy, other] = cluster.connected.toSorted((a, b) => Number(b.name in copies) - Number(a.name in copies));
    const status = () => lostVolumes(cluster.app!, { hosts: cluster.state.hosts }).map(({ text }) => text);
    const forget = () => waysLines({ state: cluster.state }, volumesOfHost(cluster.state, home.name), 'lost');
    return { cluster, copy: copy!, other: other!, status, forget };
  }
  const move = { action: 'move', process: 'data', careful: true, off: ['h1', 'h2', 'h3'] };

  it.each([{}, { failover: 'auto' }])('says what the host of the copy lacks, with %j', async (data) => {
    const { cluster, copy, status, forget } = await lose({ data });
    copy.labels = {};
    await cluster.round();
    const first = `first correct why ${copy.name} cannot take it (label disk is unset, not ssd), and then run: stellwerk volumes move`;
    expect([status()[0], forget().at(-1)]).toEqual([expect.stringContaining(first), expect.stringContaining(first)]);
    expect(await cluster.round(move)).toHaveProperty('error');
    copy.labels = { disk: 'ssd' };
    await cluster.round();
    expect(status()[0]).not.toContain('first correct');
    expect(await cluster.round(move)).toMatchObject({ host: copy.name });
    expect(cluster.app!.identities!.data!.fallback).toBeUndefined();
  });

  it('names a host that accepts an empty volume', async () => {
    const { cluster, copy: first, other, status } = await lose({ data: { copies: 0 } });
    cluster.drained.add(first.name);
    await cluster.round();
    expect(status()[0]).toContain(`without its data: stellwerk volumes move shop/db ${other.name} --empty`);
    other.labels = {};
    await cluster.round();
    expect(status()[0]).toContain(
      `without its data: first correct why ${first.name} cannot take it (drained: stellwerk hosts undrain ${first.name})`,
    );
    other.labels = { disk: 'ssd' };
    expect(await cluster.round({ ...move, host: other.name, data: 'empty' })).not.toHaveProperty('error');
  });

  it('keeps the copy, also for a process that has only the volume without one', async () => {
    const { copy, status } = await lose({ cache: { copies: 0 } }, { db: ['cache', 'data'], worker: ['cache'] });
    expect(status()).toEqual(Array(2).fill(expect.stringContaining(`${copy.name} --use-copy --empty`)));
  });

  it('is not ranked by the problem, which knows no times', async () => {
    const { cluster, status } = await lose();
    const found = appFindings({ apps: { host: [], router: [], state: cluster.state } });
    const [same, rest] = found.find(({ kind }) => kind === 'volume-lost')!.message.split('For the other ways');
    expect([status()[0]!.replace('\n', ' ').replace('\n', '. ').startsWith(same!), same]).toEqual([
      true,
      expect.not.stringContaining('stellwerk'),
    ]);
    expect(rest).toContain('stellwerk status shop');
  });

  it('gets the snapshots of the hosts, which are not asked otherwise', async () => {
    const { cluster } = await lose();
    const view = { volumes: [], landmarks: [], formerNames: [], silent: {} };
    const [list, { hosts }] = [vi.fn(async () => view), cluster.state];
    const snapshotsFor = lostSnapshots(list);
    expect([await snapshotsFor([{ ...cluster.app!, identities: {} }], hosts), list.mock.calls]).toEqual([
      undefined,
      [],
    ]);
    expect(await snapshotsFor([cluster.app!], hosts)).toEqual([]);
    const silent = (isLost: boolean) => ({
      [Object.keys(hosts).find((name) => !!hosts[name]!.lost === isLost)!]: 'no keeper',
    });
    expect([true, false].map((isLost) => completeVolumes({ ...view, silent: silent(isLost) }, hosts))).toEqual([
      [],
      undefined,
    ]);
  });
});

it('a lost volume does not start empty unasked while a drained host has its copy', async () => {
  const cluster = new PoolCluster(1);
  await cluster.deploy(['data']);
  const home = cluster.home('data')!;
  const [copy] = Object.keys(cluster.app!.identities!.data!.copies!);
  const third = cluster.machines.find((each) => each !== home && each.name !== copy)!;
  home.link = 'off';
  cluster.drained.add(copy!);
  await cluster.pass(2);
  const move = { action: 'move', process: 'db', host: third.name, careful: true, off: ['h1', 'h2', 'h3'] };
  expect((await cluster.round(move)).error).toContain(
    `but ${copy} has. First correct why it cannot take the programs (drained)`,
  );
  expect(await cluster.round({ ...move, data: 'empty' })).not.toHaveProperty('error');
});

it('the order to keep a folder as diverged outlasts the removal of its host', async () => {
  const cluster = new PoolCluster(1);
  await cluster.deploy(['data']);
  const home = cluster.home('data')!;
  home.link = 'off';
  cluster.machines.splice(cluster.machines.indexOf(home), 1);
  await cluster.pass(2);
  await cluster.round({ action: 'move', process: 'data', careful: true, off: cluster.off });
  await cluster.pass(4);
  expect(cluster.app!.identities!.data!.formers).toEqual({ [home.id]: 'diverged' });
});

it('the copy of a group has data up to the earliest time of its volumes', async () => {
  const cluster = new PoolCluster(1);
  await cluster.deploy(['data', 'log']);
  const [copy] = Object.keys(cluster.app!.identities!.data!.copies!);
  const storage = [
    { name: 'data', copies: [copyAt(copy!, 17)] },
    { name: 'log', copies: [copyAt(copy!, 9)] },
  ];
  const ways = waysOut({ app: cluster.app!, volume: 'data', subject: 'shop/db', isAway: true }, { storage });
  expect(ways[1]).toMatchObject({ kind: 'copy', upToMs: 9 });
});

it('a restore avoids a host with a damaged snapshot, with all volumes of that host', () => {
  const volume = (each: SnapshotView) => ({ host: 'a', snapshots: [each] }) as unknown as VolumeView;
  const hostsFor = (hosts: readonly string[]) =>
    choose([volume(snapshot('s', 1, ['a', 'b'], ['a'])), volume(snapshot('t', 1, hosts))], { ids: ['s', 't'] }).map(
      (each) => each?.host,
    );
  expect(hostsFor(['a', 'b'])).toEqual(['b', 'b']);
  expect(hostsFor(['a'])).toEqual(['a', 'a']);
});

import { describe, expect, it } from 'vitest';
import type { AppState } from '../../src/apps/model/state.ts';
import type { TaskView } from '../../src/apps/storage/backup/api.ts';
import { choose } from '../../src/apps/storage/model/choose.ts';
import type { VolumeState } from '../../src/apps/storage/model/state.ts';
import type { SnapshotView, VolumeView } from '../../src/apps/storage/model/view.ts';
import { type Evidence, waysOut } from '../../src/apps/storage/model/ways-out.ts';
import { adviceText } from '../../src/base/advice.ts';
import { moveFirstLines, volumesOfHost, waysLines } from '../../src/cli/apps/lost-volumes.ts';
import { PoolCluster } from './data-model/pool-cluster.ts';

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
    'copy 90 stellwerk move shop/data b',
    'older-copy 80 stellwerk move shop/data c',
    'snapshot 70 stellwerk volume restore shop/data --at s',
    'backup 60 stellwerk backups restore shop/data --host HOST',
    'folder null stellwerk move shop/data d --use-copy',
    'damaged-copy 95 stellwerk move shop/data e --use-copy',
    'backup-file null stellwerk move shop/data HOST',
    'empty null stellwerk move shop/data HOST --empty',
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
    expect.stringContaining(`stellwerk forget --undo ${home.name}`),
    expect.stringContaining(`Switch ${home.name} off first`),
    `  To continue from its copy on ${copy}: stellwerk move shop/data`,
  ]);
  home.link = 'off';
  cluster.machines.splice(cluster.machines.indexOf(home), 1);
  await cluster.pass(2);
  expect(Object.keys(cluster.state.hosts)).not.toContain(home.name);
  expect(await cluster.round({ action: 'move', process: 'data', careful: true })).toMatchObject({ host: copy });
});

describe('volumes of one process, of which the first has neither a copy nor a backup', () => {
  async function lose(backups?: Evidence['backups']) {
    const cluster = new PoolCluster(1);
    await cluster.deploy(['cache', 'data'], { storage: { cache: { copies: 0, backup: false } } });
    const home = cluster.home('data')!;
    const [copy] = Object.keys(cluster.app!.identities!.data!.copies!);
    const held = volumesOfHost(cluster.state, home.name);
    const lines = waysLines({ state: cluster.state, backups: backups as never }, held, 'lost');
    return { cluster, home, copy, held, lines };
  }

  it('get one move while their host runs', async () => {
    expect(moveFirstLines((await lose()).held).slice(1)).toEqual(['  stellwerk move shop/data']);
  });

  it('get one command that keeps the copy, and it works', async () => {
    const { cluster, home, copy, lines } = await lose();
    const way = `with "cache" empty: stellwerk move shop/data ${copy} --use-copy --empty`;
    expect([lines[0], lines.slice(3)]).toEqual([
      expect.stringContaining('shop/cache, shop/data'),
      [expect.stringContaining(way)],
    ]);
    home.link = 'off';
    await cluster.pass(2);
    expect(cluster.lost()[0]?.text).toContain(way.replace('shop/data', 'shop/db'));
    const move = { action: 'move', process: 'data', host: copy, careful: true };
    expect((await cluster.round(move)).error).toContain('add --use-copy --empty');
    expect(await cluster.round({ ...move, data: 'any' })).toMatchObject({
      note: expect.stringMatching(/"cache" starts empty.*"data" continues/),
    });
  });

  it('change their host before the restore of a backup', async () => {
    expect((await lose(backupAt(60))).lines.at(-1)).toMatch(
      /move shop\/data (\w+) --empty, and then: stellwerk backups restore shop\/data --host \1$/,
    );
  });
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

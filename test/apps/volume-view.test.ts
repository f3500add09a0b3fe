import { describe, expect, it } from 'vitest';
import type { AppsState } from '../../src/apps/model/state.ts';
import { choose, keptSince, skewText } from '../../src/apps/storage/model/choose.ts';
import type { KeeperList, Snapshot } from '../../src/apps/storage/model/keeper-api.ts';
import { summaryOf } from '../../src/apps/storage/model/summary.ts';
import { volumesView } from '../../src/apps/storage/model/view.ts';
import { listVolumes, operationObstacle } from '../../src/apps/storage/routes.ts';
import { listLines } from '../../src/cli/apps/volume/list.ts';
import { shopWith, withDb } from './scheduled.ts';

const shop = await shopWith(withDb('a'));
const state: AppsState = shop.state;
const { id, host: home } = state.apps.shop!.identities!.data!;

function snapshot(name: string, atMs: number, more: Partial<Snapshot> = {}): Snapshot {
  const meta = { id: name, atMs, volume: { id, generation: 1 }, origin: 'a', content: {}, firstId: 0 };
  return { ...meta, reason: 'timer', kind: 'subvolume', marks: [], holds: [], ...more };
}

function listOf(volumes: Readonly<Record<string, readonly Snapshot[]>>): KeeperList {
  const entries = Object.entries(volumes).map(([name, snapshots]) => [
    `shop/${name}`,
    { live: null, limitBytes: null, snapshots },
  ]);
  const pool = { kind: 'file', obstacle: null, bytes: 0, freeBytes: 0, growthBytes: 0 } as const;
  return { pool, volumes: Object.fromEntries(entries) };
}

function volumesWith(own: Parameters<typeof listOf>[0], other: Parameters<typeof listOf>[0] = {}) {
  return volumesView(state, new Map(Object.entries({ other: listOf(other), [home]: listOf(own) })), 'shop').volumes;
}

const picked = (...words: Parameters<typeof choose>) =>
  choose(...words).map((each) => each && `${each.snapshot.id} on ${each.host}`);

describe('the snapshot for a time', () => {
  it('is the last one up to then, and no volume changes its host for a later one', () => {
    const volumes = volumesWith(
      { data: [snapshot('b', 20), snapshot('d', 40)] },
      { data: [snapshot('a', 10), snapshot('b', 20), snapshot('c', 30)] },
    );
    expect([5, 15, 35, 40].flatMap((atMs) => picked(volumes, { atMs }))).toEqual([
      null,
      'a on other',
      `b on ${home}`,
      `d on ${home}`,
    ]);
  });

  it.each<Partial<Snapshot>>([
    { reason: 'import', volume: null },
    { reason: 'diverged' },
    { volume: { id: 'another', generation: 1 } },
    { removedAtMs: 30 },
  ])('is none with %j, which only its id selects', (more) => {
    const volumes = volumesWith({ data: [snapshot('a', 10), snapshot('b', 20, more)] });
    expect(picked(volumes, { atMs: 50 })).toEqual([`a on ${home}`]);
    expect(picked(volumes, { ids: ['b'] })).toEqual([`b on ${home}`]);
  });

  it('is not the late one that a host has taken of its old files after a reset', () => {
    const own = [snapshot('old', 10, { usedAtMs: 5 }), snapshot('reset', 40, { usedAtMs: 5 })];
    const historyOf = (volumes: ReturnType<typeof volumesWith>) =>
      volumes[0]?.snapshots.flatMap((each) => (each.isHistory ? each.id : []));
    const copied = { data: [snapshot('new', 30, { usedAtMs: 20 })] };
    expect(historyOf(volumesWith({ data: own }, copied))).toEqual(['old', 'new']);
    expect(historyOf(volumesWith({ data: own }))).toEqual(['old', 'reset']);
    // Without a copy, only the schedule remembers the later start.
    const later = structuredClone(state);
    Object.assign(later.apps.shop!.identities!.data!, { used: 20 });
    expect(historyOf(volumesView(later, new Map([[home, listOf({ data: own })]]), 'shop').volumes)).toEqual(['old']);
  });
});

describe('the snapshots of several volumes for a time', () => {
  const set = (...others: string[]) => ({ set: { others } });
  /** With one host for all. */
  const together = (...words: Parameters<typeof volumesWith>) =>
    volumesWith(...words).map((each) => ({ ...each, host: home }));
  const warning = (...words: Parameters<typeof choose>) => skewText(choose(...words).flatMap((each) => each ?? []));

  it('are the last complete set, in which an idle volume has an earlier snapshot', () => {
    const volumes = together({
      data: [
        snapshot('a1', 10, set('b1')),
        snapshot('a2', 20, set('b1')),
        snapshot('a3', 30),
        snapshot('a4', 40, set('gone')),
      ],
      log: [snapshot('b1', 10, set('a1')), snapshot('b2', 35)],
    });
    expect([picked(volumes, { atMs: 50 }), warning(volumes, { atMs: 50 })]).toEqual([
      [`a2 on ${home}`, `b1 on ${home}`],
      null,
    ]);
    expect(picked(volumes, { ids: ['a2'] })).toEqual([`a2 on ${home}`, `b1 on ${home}`]);
  });

  it('follow the request that has named an idle snapshot, and not the timer that has taken it', () => {
    const marks = [{ reason: 'manual', atMs: 50, label: 'x' }] as const;
    const volumes = together({
      data: [snapshot('a', 10, { ...set('b1'), marks })],
      log: [snapshot('b1', 10, set('a')), snapshot('b2', 50, { ...set('a'), marks })],
    });
    expect(picked(volumes, { ids: ['a'] })).toEqual([`a on ${home}`, `b2 on ${home}`]);
  });

  it('follow the timer if a later update has only reused the idle snapshot', () => {
    const update = { reason: 'release', atMs: 50, label: 'x' } as const;
    const volumes = together({
      data: [snapshot('a', 10, { ...set('b1'), marks: [{ reason: 'timer', atMs: 10 }, update] })],
      log: [snapshot('b1', 10, set('a')), snapshot('b2', 50, { ...set('a'), marks: [update] })],
    });
    expect(picked(volumes, { ids: ['a'] })).toEqual([`a on ${home}`, `b1 on ${home}`]);
  });

  it('come with their distance if there is no set, as with version 0.3.0', () => {
    const volumes = together({ data: [snapshot('a', 100_000)], log: [snapshot('b', 9_000)] });
    expect(warning(volumes, { atMs: 200_000 })).toContain('91 s apart');
  });

  it('come with a warning if the programs were not frozen', () => {
    const volumes = together({
      data: [snapshot('a', 10, { set: { others: ['b'], isLoose: true } })],
      log: [snapshot('b', 10)],
    });
    expect(warning(volumes, { atMs: 10 })).toContain('less than a second');
  });
});

describe('the id of a snapshot', () => {
  it('selects for other volumes what the same request has taken', () => {
    const marks = [{ reason: 'manual', atMs: 10, label: 'x' }] as const;
    const volumes = volumesWith({
      data: [snapshot('a', 10, { marks })],
      files: [snapshot('early', 5), snapshot('b', 9_000, { marks }), snapshot('late', 9_500)],
    });
    expect(picked(volumes, { ids: ['a'] })).toEqual([`a on ${home}`, `b on ${home}`]);
  });

  it('takes volumes to another host together, although their own host has one of the snapshots', () => {
    const files = [snapshot('idle', 5)];
    const volumes = volumesWith({ data: [], files }, { data: [snapshot('diverged', 10)], files });
    expect(picked(volumes, { ids: ['diverged', 'idle'] })).toEqual(['diverged on other', 'idle on other']);
  });

  it.each([
    ['the host that reports it as diverged', 'older', 'other'],
    ['the host of the volume if the former host had no other writes', 'a', home],
  ])('selects %s, although both have it', (_, continued, host) => {
    const forked = (from: string) =>
      ({ marks: [{ reason: 'diverged', atMs: 30, fork: { snapshot: from, atMs: 20 } }] }) as const;
    const volumes = volumesWith(
      { data: [snapshot('a', 10)], files: [snapshot('idle', 5)] },
      { data: [snapshot('a', 10, forked(continued))], files: [snapshot('idle', 5, forked('idle'))] },
    ).map((each) => ({ ...each, host: home }));
    expect(picked(volumes, { ids: ['a', 'idle'] })).toEqual([`a on ${host}`, `idle on ${host}`]);
  });
});

describe('the files before a restore', () => {
  it('are found also if an earlier snapshot has them', () => {
    const mark = (atMs: number) => ({ reason: 'restore', atMs }) as const;
    const first = snapshot('a', 10, { marks: [mark(11)] });
    const [before] = volumesWith({ data: [first, snapshot('b', 20, { marks: [mark(21)] })] });
    const [after] = volumesWith({ data: [first, snapshot('b', 20, { marks: [mark(21), mark(30)] })] });
    expect([keptSince(before, before!), keptSince(before, after!)?.id]).toEqual([null, 'b']);
  });
});

describe('the list of volumes', () => {
  it('says what a host without a keeper lacks', () => {
    const { volumes } = volumesView(state, new Map([[home, 'no keeper runs there']]), null);
    const summaries = volumes.map((volume) => summaryOf(volume, shop.view, null));
    expect(listLines(summaries, 0).at(-1)).toBe(
      `shop/data: It gets no snapshots and no copies on ${home}: no keeper runs there.`,
    );
  });
});

describe('a keeper', () => {
  it.each(['remove', 'rename'] as const)('is not asked to %s a volume that the scheduler still has', (name) => {
    expect(operationObstacle(state, { name, app: 'shop', volume: 'data', to: 'store' })).toContain('still uses');
    expect(operationObstacle(null, { name, app: 'shop', volume: 'data', to: 'store' })).toContain('no schedule');
  });
});

it.each([
  [home, undefined],
  ['other', `The volume "data" is on ${home}, but its snapshot is on other.`],
  [null, 'No host reports the snapshot of the volume "data".'],
])('says whether a rollback with data can use a snapshot on %s', (holder, obstacle) => {
  const app = state.apps.shop!;
  const releases = [{ ...app.releases[0]!, left: { to: 2, at: 10, snapshots: { data: 'a' } } }];
  const lists = new Map(
    [home, 'other'].map((host) => [host, listOf({ data: host === holder ? [snapshot('a', 10)] : [] })]),
  );
  const { landmarks } = volumesView({ ...state, apps: { shop: { ...app, releases } } }, lists, 'shop');
  expect(landmarks.map((each) => each.obstacle)).toEqual([obstacle]);
});

it.each([
  ['one', 'two'],
  ['two', 'one'],
])('restores a snapshot that the drained host %s has too on %s', async (drained, chosen) => {
  const members = ['one', 'two'].map((name) => ({ id: name, hostname: name, addr: name, liveness: 'alive' }));
  const { volumes } = await listVolumes({
    peers: { self: { hostname: home }, members: () => members },
    http: { getJson: async () => ({ list: listOf({ data: [snapshot('a', 10)] }) }) },
    state: () => ({ ...state, hosts: { one: {}, two: {} } }),
    isDrained: (hostId: string) => hostId === drained,
  } as never);
  expect(picked(volumes, { ids: ['a'] })).toEqual([`a on ${chosen}`]);
});

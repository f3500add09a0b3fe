import { describe, expect, it } from 'vitest';
import { divergedFindings } from '../../src/agent/problems/diverged.ts';
import { duePromotions } from '../../src/apps/storage/claims.ts';
import { forkOf } from '../../src/apps/storage/model/diverged.ts';
import type { KeeperList, Snapshot } from '../../src/apps/storage/model/keeper-api.ts';
import { cleanupOf } from '../../src/apps/storage/replication/plan.ts';
import { PoolCluster } from './data-model/pool-cluster.ts';

describe('a former host', () => {
  async function deployed() {
    const cluster = new PoolCluster(1);
    await cluster.deploy(['data']);
    return { cluster, home: cluster.home('data')!, identity: () => cluster.app!.identities!.data! };
  }

  async function recovered() {
    const { cluster, home, identity } = await deployed();
    home.link = 'off';
    await cluster.pass(2);
    await cluster.round({ action: 'move', process: 'data', careful: true, off: cluster.off });
    const { snapshot, recovered: copy } = identity();
    await cluster.pass(4);
    return { cluster, home, identity, fork: { snapshot, atMs: copy!.at, upToMs: copy!.up_to } };
  }

  it('learns from which copy the volume has continued, also after a later move', async () => {
    const { cluster, home, identity, fork } = await recovered();
    const { generation } = identity();
    await cluster.round({ action: 'move', process: 'data', careful: true, off: cluster.off });
    await cluster.pass(12);
    expect(identity().generation).toBeGreaterThan(generation);
    const { retire } = cleanupOf(cluster.state, home.id, 'shop/data', home.pool!.kept('data'));
    expect(retire).toMatchObject({ keepAs: 'diverged', fork });
    home.link = 'up';
    await cluster.pass(6);
    expect(identity().forks).toBeUndefined();
  });

  it('marks its folder also if it gets the volume back before it has set that folder aside', async () => {
    const { cluster, home, identity, fork } = await recovered();
    const back = { ...identity(), host: home.name, host_id: home.id, snapshot: 'other' };
    const shop = { ...cluster.app!, volumes: { data: home.name }, identities: { data: back }, instances: {} };
    expect(duePromotions({ ...cluster.state, apps: { shop } }, home.id)).toMatchObject([{ keepAs: 'diverged', fork }]);
  });

  it('reports a folder that it has used after the volume had started empty elsewhere', async () => {
    const { cluster, home, identity } = await deployed();
    const { id, generation } = identity();
    home.link = 'off';
    await cluster.pass(2);
    const other = cluster.machines.find((each) => each !== home)!;
    await cluster.round({ action: 'move', process: 'data', host: other.name, data: 'empty', off: cluster.off });
    const kindsAfter = (ms: number) => {
      const folders = { 'shop/data': { id, generation, state: 'original', used: identity().gap!.at + ms } };
      const apps = { held: cluster.state, folders, paths: { hostname: home.name } };
      return divergedFindings({ apps } as never).map(({ kind }) => kind);
    };
    expect([kindsAfter(-1), kindsAfter(1)]).toEqual([[], ['folder-diverged']]);
  });

  it('does not report the folder of a later holder that has handed its data on', async () => {
    const { cluster, home, identity } = await deployed();
    const first = identity();
    home.link = 'off';
    await cluster.pass(2);
    const other = cluster.machines.find((each) => each !== home)!;
    await cluster.round({ action: 'move', process: 'data', host: other.name, data: 'empty', off: cluster.off });
    await cluster.pass(12);
    const second = identity();
    expect(
      await cluster.round({ action: 'move', process: 'data', careful: true, off: cluster.off }),
    ).not.toHaveProperty('error');
    const kindsOf = ({ id, generation, host }: typeof first) => {
      const folders = { 'shop/data': { id, generation, state: 'original', used: identity().gap!.at + 1 } };
      return divergedFindings({ apps: { held: cluster.state, folders, paths: { hostname: host } } } as never).map(
        ({ kind }) => kind,
      );
    };
    for (let round = 0; round < 12; round++) {
      await cluster.pass(1);
      expect([kindsOf(first), kindsOf(second)]).toEqual([['folder-diverged'], []]);
    }
    expect(identity().host).not.toBe(other.name);
  });

  it('has nothing to report after a move with the data', async () => {
    const { cluster, home, identity } = await deployed();
    await cluster.round({ action: 'move', process: 'data', careful: true, off: cluster.off });
    for (let round = 0; round < 12; round++) {
      await cluster.pass(1);
      expect(identity().forks).toBeUndefined();
    }
    expect(identity().host).not.toBe(home.name);
  });

  it.each([
    ['up', false],
    ['off', true],
  ] as const)('with its link %s during a restore elsewhere, has to compare its folder: %s', async (link, isFork) => {
    const { cluster, home, identity } = await deployed();
    const copy = cluster.machines.find(({ name }) => name in identity().copies!)!;
    home.link = link;
    await cluster.pass(2);
    const action = {
      action: 'promote',
      off: cluster.off,
      host: copy.name,
      snapshots: { data: copy.pool!.of('data').at(-1)!.id },
    };
    expect(await cluster.round(action)).not.toHaveProperty('error');
    expect([identity().host, forkOf(identity(), home.id) !== undefined]).toEqual([copy.name, isFork]);
  });
});

describe('the problem of diverged data', () => {
  const at = (time: string): number => Date.parse(`2026-05-04T${time}Z`);

  function kept(id: string, base: string, more: Partial<Snapshot> = {}): Snapshot {
    const fork = { snapshot: base, upToMs: at('12:00:00'), atMs: at('12:05:00') };
    const meta = { id, atMs: at('12:30:00'), volume: null, origin: '', content: {}, firstId: 0 };
    const marks = [{ reason: 'diverged', atMs: at('12:31:00'), fork }] as const;
    return { ...meta, reason: 'timer', kind: 'subvolume', holds: [], marks, ...more };
  }

  function findingsFor(snapshots: Readonly<Record<string, Snapshot>>) {
    const volumes = Object.entries(snapshots).map(([name, one]) => [name, { live: null, snapshots: [one] }]);
    const list = { volumes: Object.fromEntries(volumes) } as KeeperList;
    const paths = { hostname: 'web3', peers: [] };
    return divergedFindings({ apps: { host: [], router: [], state: null, kept: list, paths } });
  }

  it('names the volume, the host and the times, and goes back with all volumes of the group', () => {
    expect(findingsFor({ 'shop/data': kept('new', 'copy'), 'shop/log': kept('idle', 'idle') })).toMatchObject([
      {
        kind: 'volume-diverged',
        app: 'shop',
        sinceMs: at('12:31:00'),
        message:
          'web3 has writes, set aside at 2026-05-04 12:31:00 UTC as new, that shop/data lacks. The volume continued from a copy of 2026-05-04 12:00:00 UTC at 2026-05-04 12:05:00 UTC',
        advice: expect.stringMatching(
          /export shop\/data new.tar --at new.*restore shop\/data shop\/log --at new,idle.*remove shop\/data --snapshot new$/s,
        ),
      },
    ]);
  });

  it.each([
    ['has no writes since the copy', kept('copy', 'copy')],
    ['was restored, or set aside by a restore', kept('new', 'copy', { marks: [{ reason: 'diverged', atMs: 0 }] })],
    ['belongs to a removed volume', kept('new', 'copy', { removedAtMs: 1 })],
  ])('is absent if the snapshot %s', (_, snapshot) => {
    expect(findingsFor({ 'shop/data': snapshot })).toEqual([]);
  });
});

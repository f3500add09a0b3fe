import { describe, expect, it, vi } from 'vitest';
import { damageWarnings } from '../../src/apps/storage/model/damage-view.ts';
import { replicasOf } from '../../src/apps/storage/model/replicas.ts';
import { lostVolumes } from '../../src/apps/storage/model/volume-view.ts';
import { programOf } from '../support/model-cluster.ts';
import type { Machine } from './data-model/machine.ts';
import { PoolCluster } from './data-model/pool-cluster.ts';

async function clusterWith(storage: object) {
  const cluster = new PoolCluster(1);
  await cluster.deploy(['data'], { storage: { data: storage } });
  const home = cluster.home('data')!;
  const copies = cluster.machines.filter(({ name }) => name in identity(cluster).copies!);
  return { cluster, home, first: copies[0]!, second: copies[1]! };
}

const identity = (cluster: PoolCluster) => cluster.app!.identities!.data!;
const move = (cluster: PoolCluster, more: object = {}) =>
  cluster.round({ action: 'move', process: 'db', careful: true, off: cluster.off, ...more });

function damage({ pool }: Machine): void {
  const all = pool!.of('data');
  const damaged_snapshots = all.map(({ id }) => id).join(' ');
  pool!.reports.set('data', { replicas: undefined, damaged_replicas: replicasOf(all), damaged_snapshots });
}

function readSlowly({ pool }: Machine): void {
  pool!.isSlowReader = true;
}

async function lose(cluster: PoolCluster, host: Machine): Promise<void> {
  host.reboot();
  host.link = 'off';
  await cluster.pass(2);
}

describe('a damaged copy', () => {
  it('is asked for again, and shows in the state', async () => {
    const { cluster, first } = await clusterWith({});
    damage(first);
    await cluster.round();
    expect(identity(cluster).copies).toEqual({ [first.name]: 'new' });
    expect(damageWarnings(cluster.app!)).toEqual([expect.stringContaining(`on ${first.name} has a damaged file`)]);
    first.pool!.reports.clear();
    await cluster.round();
    expect([identity(cluster).copies, damageWarnings(cluster.app!)]).toEqual([{ [first.name]: 'current' }, []]);
  });

  it.each(['first', 'second'] as const)('on the %s host gives way to a sound one', async (which) => {
    const { cluster, home, first, second } = await clusterWith({ copies: 2 });
    const [bad, sound] = which === 'first' ? [first, second] : [second, first];
    await lose(cluster, home);
    damage(bad);
    expect((await move(cluster, { host: bad.name })).error).toContain(`continue with the copy on ${sound.name}`);
    expect(await move(cluster)).toMatchObject({ host: sound.name });
  });

  it('takes over only on the operator’s word', async () => {
    const { cluster, home, first } = await clusterWith({ failover: 'auto' });
    await lose(cluster, home);
    damage(first);
    cluster.roundMs = 10_000;
    await cluster.pass(10);
    expect(cluster.home('data')).toBe(home);
    expect(cluster.lost()[0]?.text).toMatch(/is damaged.*stellwerk volumes move shop\/db \w+ --use-copy/);
    for (const more of [{}, { host: first.name }, { host: first.name, careful: false }])
      expect((await move(cluster, more)).error).toContain('is damaged');
    expect(await move(cluster, { data: 'copy' })).toMatchObject({ note: expect.stringContaining('is damaged') });
  });
});

describe('the reading of a snapshot', () => {
  it.each(['its end', 'the time limit'])('delays the move of a lost volume until %s', async (end) => {
    const { cluster, home, first } = await clusterWith({});
    readSlowly(first);
    await lose(cluster, home);
    expect(await move(cluster)).toMatchObject({ retry: true });
    if (end === 'its end') first.pool!.reports.set('data', { inspected: identity(cluster).inspection?.token });
    else cluster.nowMs += 30_000;
    expect(await move(cluster)).toMatchObject({ host: first.name });
  });

  it('comes before a restore, which refuses a damaged one', async () => {
    const { cluster, home } = await clusterWith({});
    readSlowly(home);
    const snapshot = home.pool!.take('data', 'release').id;
    const restore = () => cluster.round({ action: 'promote', host: home.name, snapshots: { data: snapshot } });
    expect(await restore()).toMatchObject({ retry: true });
    expect(identity(cluster).inspection).toMatchObject({ host: home.name, snapshot });
    home.pool!.reports.set('data', { inspected: identity(cluster).inspection?.token, damaged_snapshots: snapshot });
    expect((await restore()).error).toContain(`stellwerk pool salvage shop/data ${snapshot}`);
    expect(identity(cluster).generation).toBe(1);
  });

  it.each(['sound', 'damaged'])('comes before a rollback with the data stops anything, if it is %s', async (state) => {
    const { cluster, home } = await clusterWith({});
    await cluster.deploy(['data'], { prepare: programOf('second') }, 'second');
    await cluster.pass(12);
    expect(cluster.app!.updates[0]!.outcome).toBe('done');
    readSlowly(home);
    const snapshot = cluster.app!.releases.at(-1)!.left!.snapshots.data!;
    const rollBack = () => cluster.round({ action: 'rollback', withData: true });
    const before = cluster.app!.instances;
    expect(await rollBack()).toMatchObject({ retry: true });
    expect(identity(cluster).inspection).toMatchObject({ host: home.name, snapshot });
    expect([cluster.app!.release, cluster.app!.instances]).toEqual([2, before]);
    const inspected = identity(cluster).inspection?.token;
    home.pool!.reports.set('data', { inspected, damaged_snapshots: state === 'damaged' ? snapshot : undefined });
    cluster.ledger('data').acceptedLoss = 2;
    expect([await rollBack(), identity(cluster).generation]).toMatchObject(
      state === 'sound' ? [{ release: 1 }, 2] : [{ error: expect.stringContaining('is damaged') }, 1],
    );
  });
});

it('a volume in a pool that is not mounted gets no advice to start empty', async () => {
  const { cluster, home } = await clusterWith({});
  const obstacle = 'the pool of the volumes is not mounted on /volumes; run "stellwerk pool mount"';
  const data = { ...identity(cluster), lost: 'missing', obstacle, unmounted: true, copies: {} } as const;
  const [lost] = lostVolumes({ ...cluster.app!, identities: { data } });
  expect(lost?.text).toContain('stellwerk pool mount');
  expect(lost?.text).not.toContain('--empty');
  vi.spyOn(home.pool!, 'facts').mockReturnValue({ obstacle, unmounted: true, volumes: {} });
  expect((await move(cluster, { host: home.name, data: 'empty' })).error).toContain('is not mounted');
});

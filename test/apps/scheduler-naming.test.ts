import { describe, expect, it } from 'vitest';
import { programOf } from '../support/model-cluster.ts';
import { DataCluster } from './data-model/cluster.ts';
import { releaseFrom } from './data-model/sequence.ts';

async function deploy(cluster: DataCluster, volumes: string[], image: string) {
  const answer = await cluster.round(cluster.upload(releaseFrom({ db: volumes }, image)));
  await cluster.settle();
  return answer;
}

async function clusterWith(volumes = ['data']) {
  const cluster = new DataCluster(1, {}, { hasPools: true });
  await deploy(cluster, volumes, 'first');
  return { cluster, home: cluster.home('data')! };
}

const rename = { action: 'rename-volume', volume: 'data', to: 'store' };
const remove = { action: 'remove-volume', volume: 'data' };

describe('the action rename-volume', () => {
  it('stops the users, and creates no volume under either name while the folder has the old one', async () => {
    const { cluster, home } = await clusterWith();
    const { id, generation } = cluster.app!.identities!.data!;
    expect(await cluster.round(rename)).toMatchObject({ host: home.name });
    await cluster.settle();
    expect(cluster.app?.instances).toEqual({});
    expect(cluster.app?.identities).toEqual({ store: expect.objectContaining({ id, generation, lost: 'missing' }) });
    expect(cluster.app?.processes.db?.unplaced?.[home.name]).toContain('the volume "data" is now called "store"');
    expect(await cluster.round(rename), 'a repetition').toMatchObject({ host: home.name });
    expect((await cluster.round(remove)).error).toContain('uses the volume "data"');
  });

  it('lets the database of the next release start before prepare', async () => {
    const { cluster, home } = await clusterWith();
    await cluster.round(rename);
    await cluster.settle();
    home.disk.set('store', home.disk.get('data')!);
    home.disk.delete('data');
    await cluster.round();
    const deploy = cluster.upload(releaseFrom({ db: ['store'] }, 'second', { prepare: programOf('second') }));
    await cluster.round({ ...deploy, allowFailedSnapshot: true });
    // The update waits this long for a snapshot, which the model does not take.
    cluster.nowMs += 60_000;
    const processes = () => Object.values(cluster.app?.instances ?? {}).map(({ process }) => process);
    for (let rounds = 0; rounds < 20 && processes().length === 0; rounds++) await cluster.round();
    expect(processes()).toEqual(['db']);
  });

  it('causes no warning of an unused volume for the old name', async () => {
    const { cluster } = await clusterWith();
    await cluster.round(rename);
    const release = releaseFrom({ db: ['store'] }, 'second');
    expect((await cluster.round({ action: 'plan', release })).unused).toEqual([]);
  });

  it('refuses releases with the old name', async () => {
    const { cluster } = await clusterWith();
    await deploy(cluster, ['data'], 'second');
    await cluster.round(rename);
    const advice = /is now called "store".* stellwerk volumes rename \w+\/store data$/;
    expect((await cluster.round({ action: 'rollback' })).error).toMatch(advice);
    expect((await deploy(cluster, ['data'], 'third')).error).toMatch(advice);
  });

  it.each([
    [{ to: 'store' }, 'has a volume "store" already'],
    [{ to: 'Big' }, 'lower-case letters'],
    [{ volume: 'none', to: 'other' }, 'has no volume "none"'],
  ])('changes nothing for %j', async (button, error) => {
    const { cluster } = await clusterWith(['data', 'store']);
    expect((await cluster.round({ ...rename, ...button })).error).toContain(error);
    expect(Object.keys(cluster.app?.volumes ?? {})).toEqual(['data', 'store']);
  });
});

describe('the action remove-volume', () => {
  it('refuses a volume that the release uses', async () => {
    const { cluster } = await clusterWith();
    expect((await cluster.round(remove)).error).toBe(
      'db of r1 uses the volume "data". Deploy a release without it first.',
    );
  });

  it('refuses a rollback to a release with the volume until the removal is undone', async () => {
    const { cluster, home } = await clusterWith();
    await deploy(cluster, [], 'second');
    expect(await cluster.round(remove)).not.toHaveProperty('error');
    expect(cluster.app?.volumes).toEqual({});
    expect((await cluster.round({ action: 'rollback' })).error).toMatch(
      /^r1 uses the volume "data", which was removed/,
    );
    await cluster.round({ action: 'unremove-volume', volume: 'data' });
    // The folder has never left, so each keeper is done at once.
    const reports = Object.fromEntries(cluster.app!.orders!.map(({ token }) => [token, {}]));
    for (const { pool } of cluster.machines) pool!.orders = reports;
    await cluster.settle();
    expect(await cluster.round({ action: 'rollback' })).toMatchObject({ release: 1 });
    await cluster.settle();
    expect(home.holds('data')).toBe(true);
  });
});

import { describe, expect, it } from 'vitest';
import { DataCluster } from './data-model/cluster.ts';
import { releaseFrom } from './data-model/sequence.ts';

async function clusterWith(volumes = ['data']) {
  const cluster = new DataCluster(1, {}, { hasPools: true });
  await cluster.round(cluster.upload(releaseFrom({ db: volumes }, 'first')));
  await cluster.settle();
  const home = cluster.home('data')!;
  return { cluster, home, other: cluster.machines.find((each) => each !== home)! };
}

describe('the action promote', () => {
  it('restarts the users of a volume with the snapshot, and keeps the present files', async () => {
    const { cluster, home } = await clusterWith();
    const snapshot = home.pool!.take('data', 'manual');
    await cluster.round();
    const last = home.disk.get('data')!.folder!.writes.at(-1);
    cluster.ledger('data').acceptedLoss = 2;
    const answer = await cluster.round({ action: 'promote', host: home.name, snapshots: { data: snapshot.id } });
    expect(answer).toMatchObject({ generations: { data: 2 } });
    await cluster.settle();
    expect(home.holds('data')).toBe(true);
    expect(home.disk.get('data')!.folder!.writes).not.toContain(last);
    expect(home.pool!.of('data').flatMap(({ writes }) => writes)).toContain(last);
  });

  it('changes nothing if the host lacks the snapshot', async () => {
    const { cluster, home } = await clusterWith();
    const answer = await cluster.round({ action: 'promote', host: home.name, snapshots: { data: 'none' } });
    expect(answer).toEqual({
      code: 'not-found',
      error: `${home.name} has no snapshot none of the volume "data".`,
      retry: true,
    });
    expect(cluster.app?.identities?.data).toMatchObject({ generation: 1 });
  });

  it('does not separate volumes that belong together', async () => {
    const { cluster, home, other } = await clusterWith(['data', 'store']);
    const snapshot = other.pool!.receive('data', home.pool!.take('data', 'manual'));
    const { error } = await cluster.round({ action: 'promote', host: other.name, snapshots: { data: snapshot.id } });
    expect(error).toContain('The volume "data" belongs with "store"');
  });

  it('creates a volume of an unknown app, which its first release then uses', async () => {
    const { home: source } = await clusterWith();
    const cluster = new DataCluster(2, {}, { hasPools: true });
    const host = cluster.machines[2]!;
    const { id, writes } = host.pool!.receive('data', source.pool!.take('data', 'backup'));
    await cluster.round({ action: 'promote', host: host.name, snapshots: { data: id }, ids: { data: 'former' } });
    // The model takes no snapshot before an update.
    await cluster.round({ ...cluster.upload(releaseFrom({ db: ['data'] }, 'first')), allowFailedSnapshot: true });
    await cluster.settle();
    expect(host.holds('data')).toBe(true);
    expect(host.disk.get('data')).toMatchObject({
      record: { id: 'former' },
      folder: { writes: expect.arrayContaining([...writes]) },
    });
  });
});

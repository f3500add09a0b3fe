import { describe, expect, it } from 'vitest';
import { inFirstFormat, programOf } from '../support/model-cluster.ts';
import { DataCluster } from './data-model/cluster.ts';
import type { Machine } from './data-model/machine.ts';
import { type Manifest, releaseFrom } from './data-model/sequence.ts';

async function deploy(cluster: DataCluster, manifest: Manifest, more = {}) {
  const answer = await cluster.round(cluster.upload(releaseFrom(manifest, cluster.unique('image'), more)));
  await cluster.settle();
  return answer;
}

async function clusterWith(manifest: Manifest = { db: ['data'], web: [] }) {
  const cluster = new DataCluster(1);
  await deploy(cluster, manifest);
  const home = cluster.home('data')!;
  return { cluster, home, other: cluster.machines.find((each) => each !== home)! };
}

const plan = (cluster: DataCluster, manifest: Manifest) =>
  cluster.round({ action: 'plan', release: releaseFrom(manifest, 'next') });
const holderOn = ({ containers }: Machine) => [...containers.values()].find(({ mounts }) => mounts.length > 0);
const lossOf = (cluster: DataCluster) =>
  cluster
    .lost()
    .map(({ text }) => text)
    .join();

/** The state and the folders as version 0.2.0 stores them. */
function withoutIdentities(cluster: DataCluster): void {
  cluster.schedule = inFirstFormat(cluster.schedule, ['identities', 'machine_id']);
  for (const { disk } of cluster.machines) for (const entry of disk.values()) entry.record = null;
}

describe('a volume of version 0.2.0', () => {
  it('gets its identity when its host is upgraded, without a restart', async () => {
    const { cluster, home } = await clusterWith();
    const holder = holderOn(home);
    withoutIdentities(cluster);
    await cluster.round();
    expect(JSON.stringify(cluster.schedule.nodes)).not.toContain('generation');
    await cluster.settle();
    expect(home.copyOf('data')).toMatchObject({
      state: 'original',
      id: cluster.app?.identities?.data?.id,
      generation: 1,
    });
    expect(JSON.stringify(cluster.schedule.nodes)).toContain('generation');
    expect(holderOn(home)).toBe(holder);
  });

  it('is not created again if it is missing at the upgrade', async () => {
    const { cluster, home } = await clusterWith();
    withoutIdentities(cluster);
    Object.assign(home, { disk: new Map() }).containers.clear();
    await cluster.settle();
    expect(lossOf(cluster)).toContain(`is missing on ${home.name}`);
    expect(home.copies()).toEqual({});
  });

  it('does not return to a copy from before the upgrade unnoticed', async () => {
    const { cluster, other } = await clusterWith();
    other.disk.set('data', { record: null, folder: cluster.newFolder([0]) });
    withoutIdentities(cluster);
    await cluster.settle();
    expect(cluster.idle()).toMatchObject([{ name: 'data', host: other.name, kind: 'old-copy' }]);
    expect((await cluster.move('db', other.name, { careful: false })).error).toContain('has no record');
  });
});

describe('a volume that passes to another process', () => {
  it('is available for prepare, and the old process does not come back meanwhile', async () => {
    const { cluster } = await clusterWith();
    cluster.story.length = 0;
    await deploy(cluster, { pg: ['data'], web: [] }, { prepare: programOf('first') });
    const steps = cluster.story.flatMap(
      (line) => /(db|pg|prepare)-\S+ (starts|stops)/.exec(line)?.slice(1).join(' ') ?? [],
    );
    expect(steps).toEqual(['db stops', 'pg starts', 'prepare starts', 'prepare stops']);
  });

  it('waits for a container that outlived the removal of its app on an unreachable host', async () => {
    const { cluster, home } = await clusterWith();
    cluster.stopRounds = () => 5;
    home.link = 'cut';
    await cluster.round({ action: 'remove' });
    await cluster.settle();
    home.link = 'up';
    await deploy(cluster, { db: ['data'] });
    expect([...home.containers.keys()]).toEqual(['db-r2-0']);
  });

  it('cannot be moved away from a volume that it is about to join', async () => {
    const { cluster, home, other } = await clusterWith();
    cluster.lag = 1;
    await cluster.round(cluster.upload(releaseFrom({ db: ['data', 'store'] }, 'next')));
    const answer = await cluster.round({ action: 'move', process: 'db', host: other.name });
    expect([answer.error, cluster.home('data')]).toEqual([expect.stringContaining('belong together'), home]);
  });

  it('takes the route along, because the old process cannot answer any more', async () => {
    const { cluster } = await clusterWith({ web: ['data'] });
    await cluster.round(
      cluster.upload(releaseFrom({ site: ['data'] }, 'next', { routes: [{ path: '/', process: 'site' }] })),
    );
    expect(cluster.app?.release).toBe(1);
    expect(cluster.schedule).toMatchObject({
      roles: { router: { sites: { _: { locations: { '/': { process: 'site' } } } } } },
    });
  });
});

describe('a release', () => {
  it('warns of a volume that it leaves, also after a removal, but not at each later deployment', async () => {
    const { cluster } = await clusterWith();
    const { unused, warnings } = await plan(cluster, { db: ['store'] });
    expect(unused).toEqual([expect.stringMatching(/not use the volume "data".*new volume "store"/)]);
    expect(warnings).toEqual(unused);
    await deploy(cluster, { db: ['store'] });
    expect((await plan(cluster, { db: ['store'] })).unused).toEqual([]);
    expect((await cluster.round({ action: 'rollback', careful: true })).error).toContain('"store"');
    await cluster.round({ action: 'remove' });
    await cluster.settle();
    expect(cluster.idle().map(({ name, kind }) => `${name} ${kind}`)).toEqual(['data unused', 'store unused']);
    expect((await plan(cluster, { db: ['data'] })).unused).toEqual([expect.stringContaining('"store"')]);
  });

  it('warns of a volume that a job of the serving release can still create during the update', async () => {
    const cluster = new DataCluster(1);
    const dump = { ...programOf('first'), volumes: ['store'], at: '* * * * *' };
    await cluster.round(cluster.upload(releaseFrom({ web: [] }, 'first', { jobs: { dump } })));
    await cluster.settle();
    expect((await plan(cluster, { web: ['store'] })).unused).toEqual([]);
    const planned = await plan(cluster, { web: [] });
    cluster.lag = 1;
    const { unused } = await cluster.round(cluster.upload(releaseFrom({ web: [] }, 'next')));
    expect(cluster.app?.volumes.store).toBeUndefined();
    cluster.nowMs = cluster.app!.jobs.dump!.timer.next!;
    await cluster.round();
    expect(cluster.app?.volumes.store).toBeDefined();
    expect(unused).toEqual([expect.stringMatching(/not use the volume "store".*dump can still create it/)]);
    expect(planned.unused).toEqual(unused);
  });

  it('finds the newest folder of a volume after the state of the cluster is lost', async () => {
    const { cluster, home, other } = await clusterWith();
    await cluster.move('db', other.name, { careful: false });
    await cluster.settle();
    cluster.schedule = {};
    await cluster.settle();
    expect((await plan(cluster, { db: ['data'] })).warnings).toEqual([
      expect.stringContaining(`that ${other.name} already has`),
    ]);
    await deploy(cluster, { db: ['data'] });
    expect([holderOn(home), holderOn(other)?.mounts[0]?.generation]).toEqual([undefined, 3]);
  });

  it('is refused if several hosts have unrelated folders for a new volume', async () => {
    const { cluster, home, other } = await clusterWith();
    for (const { disk } of [home, other]) disk.set('store', { record: null, folder: cluster.newFolder([0]) });
    expect((await plan(cluster, { db: ['store'] })).refusal).toContain('Several hosts have a folder');
  });

  it('is removed with its volumes only when a slow host has deleted its old copy too', async () => {
    const { cluster, home, other } = await clusterWith({ db: ['data'] });
    await cluster.move('db', other.name, { careful: false });
    await cluster.settle();
    await cluster.round({ action: 'remove' });
    await cluster.settle();
    home.step = () => {};
    await cluster.round({ action: 'remove', volumes: true });
    await cluster.settle();
    expect(cluster.app?.removing).toBe(true);
    Reflect.deleteProperty(home, 'step');
    await cluster.settle();
    expect([cluster.app?.removed, cluster.idle()]).toEqual([true, []]);
  });

  it('does not revive a deleted volume from a host that was away', async () => {
    const { cluster, home, other } = await clusterWith();
    await cluster.move('db', other.name, { careful: false });
    await cluster.settle();
    home.link = 'off';
    await cluster.round({ action: 'remove', volumes: true });
    await cluster.settle();
    home.link = 'up';
    await cluster.settle();
    const [old] = home.disk.get('data')!.folder!.writes;
    cluster.ledgers.clear();
    await deploy(cluster, { db: ['data'] });
    expect(holderOn(cluster.home('data')!)?.mounts[0]?.folder.writes).not.toContain(old);
  });
});

describe('a restored volume', () => {
  async function restored(mark: object) {
    const { cluster, home } = await clusterWith();
    const { record, folder } = home.disk.get('data')!;
    home.containers.clear();
    home.disk.set('data', { record: { ...record!, ...mark }, folder: cluster.newFolder(folder!.writes) });
    await cluster.settle();
    return { cluster, home };
  }

  it('continues as the next generation', async () => {
    const { home } = await restored({ restored: true });
    expect(holderOn(home)?.mounts).toMatchObject([{ generation: 2 }]);
  });

  it('waits for the operator if it was copied by hand, because the copy may be incomplete', async () => {
    const { cluster, home } = await restored({});
    expect([holderOn(home), lossOf(cluster)]).toEqual([undefined, expect.stringContaining('If that copy is complete')]);
    await cluster.move('db', home.name);
    await cluster.settle();
    expect(holderOn(home)?.mounts).toMatchObject([{ generation: 2 }]);
  });

  it('is outdated if its disk was reset to a time before the last start', async () => {
    const { cluster, home } = await clusterWith();
    const snapshot = { ...home.disk.get('data')! };
    await cluster.round({ action: 'restart' });
    await cluster.settle();
    home.containers.clear();
    home.disk.set('data', snapshot);
    home.step(false);
    await cluster.settle();
    expect([holderOn(home), lossOf(cluster)]).toEqual([undefined, expect.stringContaining('an outdated copy')]);
    expect((await cluster.move('db', home.name)).error).toContain('--use-copy');
  });

  it('is not called an old copy while it waits for a move', async () => {
    const { cluster, home, other } = await clusterWith();
    other.disk.set('data', { ...home.disk.get('data')!, folder: cluster.newFolder([0]) });
    home.link = 'off';
    await cluster.settle();
    expect(cluster.idle()).toMatchObject([{ host: other.name, kind: 'copy-of-lost' }]);
  });

  it('is reported if a host has a later generation than the state knows', async () => {
    const { cluster, home, other } = await clusterWith();
    const folder = cluster.newFolder(home.disk.get('data')!.folder!.writes);
    other.disk.set('data', {
      record: { ...home.disk.get('data')!.record!, generation: 2, folder: folder.stamp },
      folder,
    });
    await cluster.settle();
    expect(lossOf(cluster)).toContain(`stellwerk volumes move shop/db ${other.name}`);
  });
});

import { describe, expect, it } from 'vitest';
import { Timeline } from '../../../src/agent/events/timeline.ts';
import { watchApps } from '../../../src/agent/events/watch-apps.ts';
import { PoolCluster } from '../../apps/data-model/pool-cluster.ts';

/** A cluster whose states reach a timeline after each round. */
async function watched(settings: object = {}) {
  const [cluster, timeline] = [new PoolCluster(1), new Timeline()];
  await cluster.deploy(['data'], settings);
  const replica = { publish: timeline.merge.bind(timeline), isRecorder: () => true };
  const see = watchApps({ timeline, replica, compare: async () => null, nowMs: () => cluster.nowMs });
  await see(cluster.state);
  const home = cluster.home('data')!;
  const copy = cluster.machines.find(({ name }) => name in (cluster.app?.identities?.data?.copies ?? {}))!;
  async function eventsAfter(button?: Parameters<PoolCluster['round']>[0]) {
    for (let round = 0; round < 20; round++) {
      await cluster.round(round === 0 ? button : undefined);
      await see(cluster.state);
    }
    return timeline.find({ kinds: ['failover', 'move', 'restore'] }).events.map(({ kind, text }) => `${kind}: ${text}`);
  }
  return { cluster, home, copy, eventsAfter };
}

describe('the timeline has one event', () => {
  it('for an automatic failover', async () => {
    const { cluster, home, copy, eventsAfter } = await watched({ storage: { data: { failover: 'auto' } } });
    home.reboot();
    [home.link, cluster.roundMs] = ['off', 4_000];
    expect(await eventsAfter()).toEqual([
      expect.stringContaining(
        `failover: The volume "data" of ${home.name} continues from its copy on ${copy.name}. Its data`,
      ),
    ]);
  });

  it('for a move with the data', async () => {
    const { home, copy, eventsAfter } = await watched();
    expect(await eventsAfter({ action: 'move', process: 'db', careful: true })).toEqual([
      `move: The volume "data" has moved from ${home.name} to ${copy.name}`,
    ]);
  });

  it('for a move that fails', async () => {
    const { cluster, copy, eventsAfter } = await watched();
    await cluster.round({ action: 'move', process: 'db', careful: true });
    copy.link = 'off';
    expect(await eventsAfter()).toEqual([
      `move: The volume "data" has not moved to ${copy.name}: ${copy.name} is lost`,
    ]);
  });

  it('for a move without the data', async () => {
    const { home, copy, eventsAfter } = await watched();
    expect(await eventsAfter({ action: 'move', process: 'db', host: copy.name, careful: false })).toEqual([
      `move: The volume "data" of ${home.name} starts empty on ${copy.name}`,
    ]);
  });

  it('for the restore of a snapshot or a backup', async () => {
    const { cluster, home, eventsAfter } = await watched();
    const { id } = home.pool!.take('data', 'backup');
    await cluster.round();
    cluster.ledger('data').acceptedLoss = 2;
    expect(await eventsAfter({ action: 'promote', host: home.name, snapshots: { data: id } })).toEqual([
      `restore: The volume "data" continues from the snapshot ${id} on ${home.name}`,
    ]);
  });
});

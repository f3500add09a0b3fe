import { describe, expect, it } from 'vitest';
import { HostOrders, type OrderKeeper } from '../../../src/apps/storage/host-orders.ts';
import { KeeperError } from '../../../src/apps/storage/model/keeper-api.ts';
import { isPremature, orderProblem, ownOrders, stepsOf } from '../../../src/apps/storage/order-plan.ts';
import { dueOrders } from '../../../src/apps/storage/replication/plan.ts';
import { OrderCluster } from '../../apps/data-model/order-cluster.ts';
import { playOrderSequence } from '../../apps/data-model/order-sequence.ts';
import { seedBatches } from '../../apps/data-model/seeds.ts';

/** No program uses the volumes any more. `other` has their copies. */
async function clusterWith(volumes = ['a']) {
  const cluster = new OrderCluster(1);
  await cluster.deploy(volumes);
  await cluster.deploy([]);
  const idOf = (name: string): string => cluster.app!.identities![name]!.id;
  const home = cluster.home('a')!;
  const other = cluster.machines.find(({ name }) => cluster.app!.identities!.a!.copies![name])!;
  async function act(action: string, volume: string, more: object = {}): Promise<void> {
    expect(await cluster.round({ action, volume, ...more })).toHaveProperty('order');
    await cluster.pass(6);
  }
  async function heal(): Promise<void> {
    for (const host of cluster.machines) host.link = 'up';
    await cluster.pass(6);
    expect(cluster.app?.orders).toBeUndefined();
  }
  const problems = ({ id }: { id: string }) => ownOrders(cluster.state, id).map(orderProblem);
  return { cluster, home, other, id: idOf('a'), idOf, act, heal, problems };
}

describe('orders for the keepers', () => {
  it('rename a volume on all hosts, and copies wait until their snapshots have the name', async () => {
    const { cluster, home, other, id } = await clusterWith();
    cluster.refusing.set(other, new KeeperError('busy', 'a transfer runs'));
    await cluster.round({ action: 'rename-volume', volume: 'a', to: 'b' });
    await cluster.pass(6);
    expect(dueOrders(cluster.state, home.id).map((each) => isPremature(cluster.state, each))).toEqual([true]);
    cluster.refusing.clear();
    await cluster.pass(3);
    expect([cluster.namesOf(home, id), cluster.namesOf(other, id)]).toEqual([['b'], ['b']]);
    expect(cluster.app?.orders).toBeUndefined();
    expect(dueOrders(cluster.state, home.id).map((each) => isPremature(cluster.state, each))).toEqual([false]);
  });

  it('are refused for the removal of a volume that the serving release has under its former name', async () => {
    const { cluster, act } = await clusterWith();
    await cluster.deploy(['a']);
    await act('rename-volume', 'a', { to: 'b' });
    await act('rename-volume', 'b', { to: 'c' });
    expect(await cluster.round({ action: 'remove-volume', volume: 'c' })).toMatchObject({
      error: expect.stringContaining('uses the volume "c" under its former name "a"'),
    });
    await cluster.deploy([]);
    await act('remove-volume', 'c');
    expect(cluster.app?.volumes).toEqual({});
  });

  it('spare a new volume with the name of a removed one on a host that returns', async () => {
    const { cluster, other, id, idOf, act, heal } = await clusterWith();
    other.link = 'cut';
    await act('remove-volume', 'a');
    await cluster.deploy(['a']);
    other.pool!.receive('a', cluster.home('a')!.pool!.take('a', 'manual'));
    await heal();
    expect([cluster.namesOf(other, id), cluster.namesOf(other, idOf('a'))]).toEqual([[], ['a']]);
  });

  it('give a new release no folder that is still to be removed', async () => {
    const { cluster, home, id, idOf, act, heal } = await clusterWith();
    cluster.refusing.set(home, new KeeperError('busy', 'it is being exported'));
    await act('remove-volume', 'a');
    await cluster.deploy(['a']);
    cluster.refusing.clear();
    await heal();
    await cluster.pass(4);
    expect(idOf('a')).not.toBe(id);
    expect([cluster.namesOf(home, id), cluster.holders('a').length]).toEqual([[], 1]);
  });

  it('let a new volume start on a host that has no folder of the removed one, and whose keeper is down', async () => {
    const { cluster, home, act } = await clusterWith();
    for (const host of cluster.machines)
      if (host !== home) cluster.refusing.set(host, new KeeperError('absent', 'down'));
    await act('remove-volume', 'a');
    home.link = 'off';
    await cluster.deploy(['a']);
    expect([cluster.app?.orders?.length, cluster.holders('a').length]).toEqual([1, 1]);
  });

  it('bring back the volume of a removed app, although the order for an earlier one is open', async () => {
    const { cluster, other, idOf, act } = await clusterWith();
    other.link = 'cut';
    await act('remove-volume', 'a');
    await cluster.deploy(['a']);
    const second = idOf('a');
    await cluster.round({ action: 'remove', volumes: true });
    await cluster.pass(12);
    await cluster.round({ action: 'unremove-volume', volume: 'a' });
    expect(cluster.app?.orders?.find(({ kind }) => kind === 'unremove')?.id).toBe(second);
  });

  it('give a copy that a rename has left behind the present name when the former one is removed', async () => {
    const { cluster, other, id, act } = await clusterWith();
    other.link = 'cut';
    await act('rename-volume', 'a', { to: 'b' });
    delete (cluster.app as { orders?: unknown }).orders;
    other.link = 'up';
    await cluster.pass(2);
    await act('remove-volume', 'a');
    expect(cluster.namesOf(other, id)).toEqual(['b']);
  });

  it.each(['home', 'other'] as const)('undo a removal that has overtaken a rename on the %s host', async (late) => {
    const { cluster, id, act, heal, ...hosts } = await clusterWith();
    cluster.refusing.set(hosts[late], new KeeperError('busy', 'a transfer runs'));
    await act('rename-volume', 'a', { to: 'b' });
    await act('remove-volume', 'b');
    cluster.refusing.clear();
    await heal();
    await act('unremove-volume', 'b');
    expect(cluster.app?.identities?.b?.id).toBe(id);
    expect([cluster.namesOf(hosts[late], id), hosts[late].pool!.of('a')]).toEqual([['b'], []]);
  });

  it.each(['home', 'other'] as const)(
    'undo a removal that the %s host has made under the former name',
    async (late) => {
      const { cluster, id, idOf, act, heal, ...hosts } = await clusterWith();
      cluster.refusing.set(hosts[late], new KeeperError('busy', 'a transfer runs'));
      await act('rename-volume', 'a', { to: 'b' });
      await act('remove-volume', 'b');
      await cluster.deploy(['b']);
      cluster.refusing.clear();
      await heal();
      await cluster.deploy([]);
      const newId = idOf('b');
      await act('rename-volume', 'b', { to: 'c' });
      // An import has no id, and may belong to another volume.
      const imported = Object.assign(hosts[late].pool!.take('a', 'import'), { atMs: 1 });
      await act('unremove-volume', 'b');
      expect([cluster.app?.identities?.b?.id, idOf('c')]).toEqual([id, newId]);
      expect([cluster.namesOf(hosts[late], id), hosts[late].pool!.of('a')]).toEqual([['b'], [imported]]);
    },
  );

  const removed = (id: string) => ({ volume: { id, generation: 1 }, removedAtMs: 5 });
  it.each([
    ['nothing else', {}, {}, true],
    ['a folder without a record', { live: { identity: null } }, {}, false],
    ['another removed volume', { snapshots: [removed('x'), removed('y')] }, {}, false],
    ['a release that has adopted it', {}, { a: { id: 'x' } }, false],
  ])('decide whether an undo takes data from a name with %s', (_, kept, identities, takes) => {
    const own = {
      app: { name: 'shop', volumes: {}, identities },
      order: { kind: 'unremove', volume: 'b', id: 'x', names: { b: 9 } },
    };
    const volumes = { 'shop/a': { live: null, snapshots: [removed('x')], ...kept } };
    expect(JSON.stringify(stepsOf(own as never, { volumes } as never)).includes('shop/a')).toBe(takes);
  });

  it('remove a folder under its former name if a new volume has the last one', async () => {
    const { cluster, home, id, idOf, act, heal } = await clusterWith();
    cluster.refusing.set(home, new KeeperError('busy', 'a transfer runs'));
    await act('rename-volume', 'a', { to: 'b' });
    await act('remove-volume', 'b');
    await cluster.deploy(['b']);
    cluster.refusing.clear();
    await heal();
    expect([idOf('b') === id, cluster.namesOf(home, id)]).toEqual([false, []]);
    await act('unremove-volume', 'a');
    expect(idOf('a')).toBe(id);
  });

  it('wait for a pool that is not mounted', async () => {
    const { cluster, home } = await clusterWith();
    cluster.refusing.set(home, new KeeperError('absent', 'down'));
    await cluster.round({ action: 'discard-snapshot', volume: 'a', snapshot: home.pool!.take('a', 'manual').id });
    await cluster.pass(4);
    const list = { volumes: {}, pool: { problem: 'it is not mounted', obstacle: 'it is not mounted' } };
    const orders = new HostOrders({ list: async () => list } as unknown as OrderKeeper, home.id);
    expect([await orders.pass(() => cluster.state), orders.reports(cluster.state, list)]).toEqual([true, undefined]);
  });

  it('bring back the last removed volume, although a host has removed an earlier one since', async () => {
    const { cluster, other, idOf, act, heal } = await clusterWith();
    other.link = 'cut';
    await act('remove-volume', 'a');
    await cluster.deploy(['a']);
    await cluster.deploy([]);
    const second = idOf('a');
    await act('remove-volume', 'a');
    await heal();
    await act('unremove-volume', 'a');
    expect(idOf('a')).toBe(second);
  });

  it.each<[string, [string, string, object?][], string]>([
    [
      'a removal is undone',
      [
        ['remove-volume', 'a'],
        ['unremove-volume', 'a'],
      ],
      'a',
    ],
    [
      'a rename is undone',
      [
        ['rename-volume', 'a', { to: 'b' }],
        ['rename-volume', 'b', { to: 'a' }],
      ],
      'a',
    ],
    [
      'another volume takes the name',
      [
        ['rename-volume', 'a', { to: 'b' }],
        ['rename-volume', 'c', { to: 'a' }],
      ],
      'b',
    ],
  ])('are right for a silent host if %s', async (_, actions, name) => {
    const { cluster, other, id, idOf, act, heal } = await clusterWith(['a', 'c']);
    const [second, snapshots] = [idOf('c'), other.pool!.of('a').map((each) => each.id)];
    other.link = 'cut';
    for (const action of actions) await act(...action);
    expect(cluster.app?.identities?.[name]).not.toHaveProperty('lost');
    await heal();
    expect(cluster.namesOf(other, id)).toEqual([name]);
    expect(other.pool!.of(name).map((each) => each.id)).toContain(snapshots.at(-1));
    expect(cluster.namesOf(other, second)).toEqual([name === 'b' ? 'a' : 'c']);
  });

  it('keep the name of a removed volume for its folder on a silent host', async () => {
    const { cluster, home, id, idOf, act, heal } = await clusterWith();
    await act('remove-volume', 'a');
    home.link = 'cut';
    await act('unremove-volume', 'a');
    expect((await cluster.deploy(['a'])).error).toContain('is being brought back');
    await heal();
    expect([idOf('a'), cluster.home('a')]).toEqual([id, home]);
  });

  it('cause no work while a host is silent, and end when it has left', async () => {
    const { cluster, other, act } = await clusterWith();
    other.link = 'cut';
    await act('remove-volume', 'a');
    const [state, calls] = [cluster.state, cluster.calls];
    await cluster.pass(3);
    expect([cluster.state, cluster.calls, state.wake]).toEqual([state, calls, undefined]);
    expect(state.apps.shop?.orders?.[0]?.hosts).toEqual({ [other.id]: { name: other.name, silent: true } });
    cluster.machines.splice(cluster.machines.indexOf(other), 1);
    await cluster.round();
    expect(cluster.app?.orders).toBeUndefined();
  });

  it('change no folder if the leader is lost before the other hosts know them', async () => {
    const { cluster, id } = await clusterWith();
    const before = cluster.machines.map((host) => cluster.namesOf(host, id));
    cluster.lag = 1;
    await cluster.round({ action: 'remove-volume', volume: 'a' });
    await cluster.round();
    [cluster.machines[0]!.link, cluster.lag] = ['cut', 0];
    await cluster.pass(6);
    expect(cluster.app?.identities?.a?.id).toBe(id);
    expect(cluster.machines.map((host) => cluster.namesOf(host, id))).toEqual(before);
  });

  it('show a refusal, and are tried again only when the action is repeated', async () => {
    const { cluster, home, id, act, heal, problems } = await clusterWith();
    cluster.refusing.set(home, new KeeperError('unsupported', 'it is a mount point'));
    await act('rename-volume', 'a', { to: 'b' });
    expect(problems(home)).toEqual([
      'the volume shop/b has not got its new name on this host: it is a mount point; to try again: stellwerk volumes rename shop/a b',
    ]);
    const calls = cluster.calls;
    cluster.refusing.clear();
    await cluster.pass(3);
    expect(cluster.calls).toBe(calls);
    await act('rename-volume', 'a', { to: 'b' });
    await heal();
    expect(cluster.namesOf(home, id)).toEqual(['b']);
  });

  it('let a volume return to the name that its folder has kept', async () => {
    const { cluster, home, other, id, act } = await clusterWith();
    cluster.refusing.set(home, new KeeperError('unsupported', 'it is a mount point'));
    await act('rename-volume', 'a', { to: 'b' });
    await act('rename-volume', 'b', { to: 'a' });
    expect(cluster.app?.identities?.a).not.toHaveProperty('lost');
    expect(cluster.namesOf(other, id)).toEqual(['a']);
  });

  it('delete a snapshot on a host that returns after a rename', async () => {
    const { home, other, act, heal } = await clusterWith();
    const { id } = other.pool!.receive('a', home.pool!.take('a', 'manual'));
    other.link = 'cut';
    await act('rename-volume', 'a', { to: 'b' });
    await act('discard-snapshot', 'b', { snapshot: id });
    await heal();
    expect([home, other].flatMap(({ pool }) => pool!.of('b').filter((each) => each.id === id))).toEqual([]);
  });

  it('show for an hour that a held snapshot stays', async () => {
    const { cluster, home, act, problems } = await clusterWith();
    const snapshot = Object.assign(home.pool!.take('a', 'manual'), { holds: ['backup'] });
    await act('discard-snapshot', 'a', { snapshot: snapshot.id });
    expect(problems(home)).toEqual([expect.stringContaining('it is held by backup')]);
    cluster.nowMs += 3_600_000;
    await cluster.round();
    expect(cluster.app?.orders).toBeUndefined();
  });

  it.each(seedBatches(3, 20))(
    'reach all hosts under random actions, silent hosts and changes of the leader, from seed $first',
    { timeout: 600_000 },
    async ({ seeds }) => {
      const accepted: string[] = [];
      for (const seed of seeds) accepted.push(...(await playOrderSequence(seed)));
      expect(new Set(accepted).size).toBe(3);
    },
  );
});

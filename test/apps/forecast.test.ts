import { describe, expect, it } from 'vitest';
import type { Scenario } from '../../src/apps/forecast/api.ts';
import { forecast } from '../../src/apps/forecast/forecast.ts';
import { outlookRows } from '../../src/apps/forecast/outlook-text.ts';
import { type AppsState, appsOf } from '../../src/apps/model/state.ts';
import { seeded } from '../../src/base/random.ts';
import { ModelCluster, processOf, releaseOf } from '../support/model-cluster.ts';
import { groundsOf, groundsOfInput } from '../support/model-forecast.ts';
import { PoolCluster } from './data-model/pool-cluster.ts';
import { shopWith, web } from './scheduled.ts';

const mebibytes = (count: number): number => count * 2 ** 20;

/** The hosts of the instances that are ready, by `APP/PROCESS`. */
function placement(state: AppsState): Record<string, string[]> {
  const entries = appsOf(state).flatMap(({ name, processes, instances }) =>
    Object.keys(processes).map((process) => {
      const own = Object.values(instances).filter((each) => each.process === process && each.ready && !each.leaving);
      return [`${name}/${process}`, own.map(({ host }) => host).sort()];
    }),
  );
  return Object.fromEntries(entries);
}

async function pass(model: ModelCluster, rounds: number): Promise<void> {
  for (let left = rounds; left > 0; left--) await model.round();
}

/** Apps of several sizes that nearly fill their hosts. */
async function crowded(seed: number): Promise<ModelCluster> {
  const random = seeded(seed);
  const below = (limit: number): number => Math.floor(random() * limit);
  const model = new ModelCluster(3 + below(3), mebibytes(2304));
  for (const host of model.hosts.values()) Object.assign(host, { labels: { zone: `z${below(2)}` } });
  for (const app of ['a', 'b', 'c', 'd', 'e']) {
    const sizes = { instances: 1 + below(3), memory: mebibytes(300 + 150 * below(5)) };
    const process = processOf('v1', { ...sizes, labels: below(4) === 0 ? { zone: 'z0' } : {} });
    await model.round(model.upload(releaseOf('v1', { app, processes: { web: process } })));
    await pass(model, 3);
  }
  await pass(model, 15);
  return model;
}

describe('the forecast of instances', () => {
  const cases = [1, 2, 3, 4].flatMap((seed) => (['loss', 'drain'] as const).map((event) => ({ seed, event })));

  it.each(cases)('is what happens after a $event in cluster $seed', async ({ seed, event }) => {
    const model = await crowded(seed);
    const host = `h${1 + (seed % 3)}`;
    const [before, input] = [placement(model.state), JSON.stringify(model.input([]))];
    const { processes, gaps } = await forecast({ host, event }, groundsOf(model));
    expect([gaps, JSON.stringify(model.input([]))]).toEqual([[], input]);
    expect(processes).not.toEqual([]);

    Object.assign(model.hosts.get(host)!, event === 'loss' ? { isDead: true } : { drained: '' });
    if (event === 'loss' && host === model.leader) model.leader = 'h2';
    await pass(model, 40);
    const predicted = Object.fromEntries(processes.map(({ app, process, hosts }) => [`${app}/${process}`, hosts]));
    expect(placement(model.state)).toEqual({ ...before, ...predicted });
    for (const { app, process, hosts, missing, before: count } of processes)
      expect(missing, `${app}/${process}`).toBe(count - hosts.length);
  });

  it('gives the reason of each host that has no room', async () => {
    const shop = await shopWith(web('a', { instances: 3, memory: mebibytes(1500) }), 3, mebibytes(2304));
    expect((await forecast({ host: 'h2', event: 'loss' }, groundsOf(shop))).processes).toMatchObject([
      { missing: 1, isInterrupted: false, obstacle: 'placement', reasons: { h1: '548 MiB free of 2.0 GiB' } },
    ]);
  });

  it('says what a second instance would gain', async () => {
    const shop = await shopWith(web('a', { instances: 1 }), 3);
    const [{ host } = { host: '' }] = Object.values(shop.state.apps.shop?.instances ?? {});
    const outlook = await forecast({ host, event: 'loss' }, groundsOf(shop));
    expect(JSON.stringify(outlookRows({ ...outlook, visitors: null } as never))).toContain('set instances: 2');
  });

  it('replaces nothing without a majority, unless a minority may lead', async () => {
    const shop = await shopWith(web('a', { instances: 2 }), 2);
    const [loss, grounds] = [{ host: 'h1', event: 'loss' } as const, groundsOf(shop)];
    expect(await forecast(loss, grounds)).toMatchObject({
      majority: { left: 1, needed: 2, remains: false },
      processes: [{ hosts: ['h2'], missing: 1, obstacle: 'majority' }],
    });
    expect(await forecast(loss, { ...grounds, election: { ...grounds.election, allowMinority: true } })).toMatchObject({
      majority: { remains: true },
      processes: [{ hosts: ['h2', 'h2'], missing: 0 }],
    });
  });

  it('says that it is not final if it runs out of time', async () => {
    const shop = await shopWith(web('a', { instances: 2 }));
    const { gaps } = await forecast({ host: 'h1', event: 'loss' }, { ...groundsOf(shop), hasTime: () => false });
    expect(gaps).toEqual([expect.stringContaining('not final')]);
  });
});

describe('the forecast of volumes', () => {
  async function deployed(storage: object = {}) {
    const cluster = new PoolCluster(1);
    await cluster.deploy(['data', 'store'], { storage: { data: storage, store: storage } });
    const home = cluster.home('data')!;
    const predict = (scenario: Partial<Scenario> = {}) =>
      forecast({ host: home.name, event: 'loss', ...scenario }, groundsOfInput(cluster.presentInput(), 3));
    const other = Object.keys(cluster.app!.identities!.data!.copies ?? {})[0] ?? '';
    return { cluster, home, predict, other };
  }
  const db = (more: object) => expect.arrayContaining([expect.objectContaining({ process: 'db', ...more })]);

  it('names the host of a failover', async () => {
    const { cluster, home, predict, other } = await deployed({ failover: 'auto' });
    const { processes, volumes } = await predict();
    home.reboot();
    home.link = 'off';
    await cluster.pass(50);
    expect(placement(cluster.state)['shop/db']).toEqual([other]);
    expect(processes).toEqual(db({ hosts: [other], isInterrupted: true, missing: 0 }));
    expect(volumes).toMatchObject(Array(2).fill({ to: other, copies: [{ host: other }] }));
  });

  it('stops the programs with failover: auto on all hosts when the majority is lost', async () => {
    const { cluster, home, predict } = await deployed({ failover: 'auto' });
    const [first, second] = cluster.machines.filter((each) => each !== home);
    first!.link = 'off';
    await cluster.pass(3);
    const { processes } = await predict({ host: second!.name });
    second!.link = 'off';
    await cluster.pass(50);
    expect(cluster.holders()).toEqual([]);
    expect(processes).toEqual(db({ hosts: [], onHost: 0, obstacle: 'majority' }));
  });

  it('leaves the others to the operator, and names the host that `volumes move` then chooses', async () => {
    const { cluster, home, predict, other } = await deployed();
    const { processes, volumes } = await predict();
    expect((await predict({ host: other })).copies).toMatchObject(Array(2).fill({ isOnly: true }));
    home.link = 'off';
    await cluster.pass(50);
    expect(placement(cluster.state)['shop/db']).toEqual([]);
    expect(processes).toEqual(db({ hosts: [], missing: 1, obstacle: 'volume' }));
    expect(await cluster.round({ action: 'move', process: 'data', careful: true, off: cluster.off })).toMatchObject({
      host: other,
    });
    expect(volumes).toMatchObject(Array(2).fill({ to: null, byHand: other }));
  });

  it('knows when no copy exists', async () => {
    const { predict } = await deployed({ copies: 0 });
    expect((await predict()).volumes).toMatchObject(Array(2).fill({ to: null, byHand: null, copies: [] }));
  });

  it('follows the moves of a drain', async () => {
    const { cluster, home, predict } = await deployed();
    expect((await predict({ event: 'drain', keepsVolumes: true })).processes).toEqual(
      db({ hosts: [home.name], obstacle: 'volume', isInterrupted: false }),
    );
    const { processes, volumes } = await predict({ event: 'drain' });
    cluster.drained.add(home.name);
    await cluster.round({ action: 'move', process: 'db', careful: true, lossless: true });
    await cluster.pass(25);
    const now = placement(cluster.state);
    expect(now['shop/db']).not.toEqual([home.name]);
    for (const { process, hosts } of processes) expect(now[`shop/${process}`]).toEqual(hosts);
    expect(processes).toEqual(db({ isInterrupted: true, obstacle: null }));
    expect(volumes).toMatchObject(Array(2).fill({ to: cluster.home('data')?.name }));
  });

  it('has the refusal of a move', async () => {
    const { cluster, home, predict } = await deployed();
    for (const { name } of cluster.machines) if (name !== home.name) cluster.drained.add(name);
    const { volumes } = await predict({ event: 'drain' });
    cluster.drained.add(home.name);
    const { error } = await cluster.round({ action: 'move', process: 'db', careful: true, lossless: true });
    expect(error).toContain('No other host');
    expect(volumes).toMatchObject(Array(2).fill({ to: null, refusal: error }));
  });
});

import { describe, expect, it } from 'vitest';
import { appFindings } from '../../src/agent/problems/apps.ts';
import { goneFindings } from '../../src/agent/problems/cluster.ts';
import type { Observation } from '../../src/apps/model/presence.ts';
import { mayWriteOn, placesOf } from '../../src/apps/storage/model/writers.ts';
import { appWarnings } from '../../src/apps/views/view.ts';
import { processOf, releaseOf } from '../support/model-cluster.ts';
import { Shop } from './scheduled.ts';

const releaseWith = (image: string) =>
  releaseOf(image, {
    processes: { web: processOf(image, { instances: 3 }), db: processOf('pg', { volumes: ['data'] }) },
  });

/** The database is on `home`, which does not lead. */
async function shopWithWitnesses() {
  const shop = new Shop(3);
  for (const host of shop.hosts.values()) host.more = { sightings: {} };
  await shop.deploy(releaseWith('a'));
  const [home = ''] = shop.hostsOf('db');
  shop.leader = home === 'h1' ? 'h2' : 'h1';
  await shop.round();
  const other = [...shop.hosts.keys()].find((name) => name !== home && name !== shop.leader);
  const see = async (observation: Observation | null, ofOther = observation) => {
    shop.host(home).isDead = true;
    shop.host(shop.leader).more = { sightings: { [home]: observation ?? {} } };
    shop.host(other).more = { sightings: { [home]: ofOther ?? {} } };
    await shop.round();
  };
  const states = (process: string) =>
    shop.view.processes
      .find(({ name }) => name === process)!
      .instances.flatMap(({ host, state }) => (host === home ? state : []));
  return { shop, home, other, see, states };
}

/** Returns a function that makes gossip know the host again. */
function leaveGossip(shop: Shop, host: string): () => void {
  const input = shop.input.bind(shop);
  shop.input = (buttons) => {
    const given = input(buttons);
    return { ...given, peers: Object.fromEntries(Object.entries(given.peers!).filter(([name]) => name !== host)) };
  };
  return () => void Object.assign(shop, { input });
}

describe('a host whose agent is silent', () => {
  it('keeps its instances while any host reaches it, and nothing changes when the agent returns', async () => {
    const { shop, home, see, states } = await shopWithWitnesses();
    const before = shop.state.apps.shop!.instances;
    await see({ presence: 'absent' }, null);
    await see({ presence: 'absent' }, { presence: 'serving' });
    shop.nowMs += 3_600_000;
    await shop.settle();
    expect([states('web'), states('db'), shop.view.warnings]).toEqual([['ready'], ['ready'], []]);
    shop.host(home).isDead = false;
    await shop.settle();
    expect(shop.state.apps.shop!.instances).toEqual(before);
    expect(shop.state.hosts[home]!.silence).toBeUndefined();
  });

  it('delays the end of an update while it may be restarting, and is named if it stays silent', async () => {
    const { shop, home, see } = await shopWithWitnesses();
    await see({ presence: 'serving' });
    const silentSinceMs = shop.nowMs;
    const remark = `the router of ${home} keeps its former routes until its agent runs`;
    const first = await shop.deploy(releaseWith('b'));
    expect([first?.outcome, first?.steps.at(-1)?.text]).toEqual(['done', expect.stringContaining(remark)]);
    expect(shop.nowMs - silentSinceMs).toBeGreaterThanOrEqual(30_000);
    const last = (await shop.deploy(releaseWith('c')))?.steps.at(-1);
    expect(last?.text).toContain(remark);
    expect((last?.to ?? Number.NaN) - (last?.from ?? 0)).toBeLessThan(10_000);
  });

  it('loses its other instances when a volume has continued elsewhere, because they cannot follow it', async () => {
    const { shop, home, see, states } = await shopWithWitnesses();
    const recover = (at: number) =>
      Object.assign(shop.state.apps.shop!.identities!.data!, { recovered: { from: home, up_to: 0, at } });
    recover(shop.nowMs - 1);
    await see({ presence: 'serving' });
    expect(states('web')).toEqual(['ready']);
    recover(shop.nowMs);
    await shop.round();
    expect([states('web'), shop.hostsOf('web').length]).toEqual([['lost'], 3]);
  });

  it.each(['absent', 'running'] as const)('is replaced in the first round if it is %s', async (presence) => {
    const { shop, see, states } = await shopWithWitnesses();
    await see({ presence });
    expect([states('web'), shop.hostsOf('web').length]).toEqual([['lost'], 3]);
  });

  it('is replaced after 5 s if no host reports a test', async () => {
    const { shop, see, states } = await shopWithWitnesses();
    await see(null);
    expect([states('web'), shop.state.wake]).toEqual([['ready'], shop.nowMs + 5_000]);
    shop.nowMs += 4_000;
    await shop.round();
    expect(states('web')).toEqual(['lost']);
  });

  it('stays if its doors have answered, and the hosts then report no test', async () => {
    const { shop, see, states } = await shopWithWitnesses();
    await see({ presence: 'serving' });
    await see(null);
    shop.nowMs += 6_000;
    await shop.round();
    expect(states('web')).toEqual(['ready']);
  });

  it('is not replaced by a new leader that has no facts yet', async () => {
    const { shop, see, states } = await shopWithWitnesses();
    const input = shop.input.bind(shop);
    shop.input = (buttons) => ({ ...input(buttons), hosts: {} });
    await see(null);
    expect(states('web')).toEqual(['ready']);
  });

  it('stays while its doors answer, although the other agents have restarted and never heard of it', async () => {
    const { shop, home, see, states } = await shopWithWitnesses();
    leaveGossip(shop, home);
    await see(null);
    await see({ presence: 'serving' });
    expect(states('web')).toEqual(['ready']);
    await see({ presence: 'running' });
    expect([states('web'), shop.state.hosts[home]?.silence?.presence]).toEqual([['lost'], 'running']);
    // After its removal, no host lists it.
    for (const host of shop.hosts.values()) host.more = { sightings: {} };
    await shop.round();
    expect(shop.state.hosts[home]).toBeUndefined();
  });

  it.each(['serving', 'absent'] as const)(
    'is tested again after its removal was taken back, and is %s',
    async (presence) => {
      const { shop, home, other, see } = await shopWithWitnesses();
      const { address } = shop.state.hosts[home]!;
      leaveGossip(shop, home);
      await shop.round();
      await shop.round();
      expect([shop.state.hosts[home], shop.view.warnings.join()]).toEqual([
        undefined,
        expect.stringContaining('--undo'),
      ]);

      const move = () => shop.press('move', { process: 'db', host: other, off: [home] });
      await see(null);
      expect(await move()).toMatchObject({ retry: true });
      await see({ presence });
      await shop.round();
      expect(shop.state.hosts[home]).toMatchObject({ address, silence: { presence } });
      expect([shop.state.removed, shop.state.hosts[home]!.returning]).toEqual([undefined, undefined]);
      expect(shop.view.warnings.join()).not.toContain('--undo');
      expect('error' in Object(await move())).toBe(presence === 'serving');
    },
  );

  it('loses only the instance whose door is shut', async () => {
    const { shop, see, states } = await shopWithWitnesses();
    const { web = 0, db = 0 } = shop.state.apps.shop!.doors;
    await see({ presence: 'serving', doors: { [web]: false, [db]: true } });
    expect([states('web'), states('db')]).toEqual([['lost'], ['ready']]);
  });

  it('gets no advice to restart an agent that runs with another cluster key', async () => {
    const { shop, home, see } = await shopWithWitnesses();
    await see({ presence: 'absent' });
    await see({ presence: 'serving' });
    const { state } = shop;
    const text = `shop/db waits for ${home}, which has its volume "data", but another cluster key. To let it join again, see: stellwerk status`;
    expect(appWarnings(state.apps.shop!, { hosts: state.hosts, otherKeys: [home] })).toMatchObject([{ text }]);
    const found = appFindings({ apps: { host: [], router: [], state, otherKeys: { hosts: [home], others: 2 } } });
    expect(found.map(({ message }) => message)).toContain(text);
  });

  it('gets its database back when it boots without an agent, and no advice to move it meanwhile', async () => {
    const { shop, home, see, states } = await shopWithWitnesses();
    await see({ presence: 'absent' });
    expect(shop.view.warnings.join()).toContain('stellwerk volumes move');
    await see({ presence: 'serving' });
    expect(shop.view.warnings).toEqual([
      `shop/db waits for ${home}, which runs without its agent and has its volume "data". To lose nothing, run there: systemctl restart stellwerk-agent`,
    ]);
    await see({ presence: 'serving', doors: { [shop.state.apps.shop!.doors.db!]: true } });
    expect([states('db'), shop.view.warnings]).toEqual([['ready'], []]);
  });

  it('is not said to run before a host has tested it', async () => {
    const { shop, see } = await shopWithWitnesses();
    await see({ presence: 'absent' });
    Object.assign(shop.state.hosts[shop.state.apps.shop!.volumes.data!]!, { silence: { since: shop.nowMs } });
    expect(shop.view.warnings).toEqual([expect.stringContaining('The hosts are testing whether it still runs')]);
  });

  it('is a problem at once if an agent that has run for a while has never heard of it', () => {
    const delays = [9_000, 11_000].map(
      (uptimeMs) => goneFindings({ members: [], absences: new Map([['h2', 'serving']]), uptimeMs })[0]?.afterMs,
    );
    expect(delays).toEqual([10_000, 0]);
  });

  it('gets no instances of others because its database has left soon after its return', async () => {
    const { shop, home, see } = await shopWithWitnesses();
    await see({ presence: 'serving' });
    shop.host(home).isDead = false;
    await shop.round();
    expect(shop.state.balance?.hosts[home]).toMatchObject({ had: 2, had_volumes: 1 });
    await shop.press('scale', { process: 'db', instances: 0 });
    await shop.settle();
    shop.nowMs += 61_000;
    await shop.round();
    expect(shop.state.balance).toBeUndefined();
  });

  it('does not hold up an update', async () => {
    const { shop, see, states } = await shopWithWitnesses();
    await see({ presence: 'serving' });
    expect(await shop.deploy(releaseWith('b'))).toMatchObject({ outcome: 'done' });
    await shop.settle();
    expect([states('web'), states('db')]).toEqual([[], ['ready']]);
  });

  it('keeps its volume from continuing elsewhere until nothing answers', async () => {
    const { shop, home, other, see } = await shopWithWitnesses();
    const move = () => shop.press('move', { process: 'db', host: other, off: [home] });
    await see(null);
    expect(await move()).toMatchObject({ retry: true });
    for (const presence of ['serving', 'running'] as const) {
      await see({ presence });
      const refusal = {
        code: 'unavailable',
        error: expect.stringContaining(`${home} has the volume "data" and still answers`),
      };
      expect(await move()).toEqual(refusal);
      expect(await shop.press('promote', { host: other, snapshots: { data: 's1' } })).toEqual(refusal);
    }
    await see({ presence: 'absent' }, null);
    expect(await move()).toHaveProperty('error');
    await see({ presence: 'absent' });
    expect(await move()).not.toHaveProperty('error');
  });

  it('is a critical problem if it answers again after its volume has continued elsewhere', async () => {
    const { shop, home, other, see } = await shopWithWitnesses();
    const problem = () =>
      goneFindings({ members: [], absences: new Map([[home, 'serving']]), apps: shop.state }).map(
        ({ severity, message }) => `${severity}: ${message}`,
      );
    await see({ presence: 'absent' });
    await shop.press('move', { process: 'db', host: other, off: [home] });
    await see({ presence: 'serving' });
    const critical = [expect.stringMatching(/^critical: .* may still accept writes for shop\/data,/)];
    expect(problem()).toEqual(critical);
    expect(mayWriteOn(shop.state, home)).toBe(true);
    expect(placesOf({ ...shop.state.apps.shop!, instances: {} })).toEqual([home]);

    const remember = leaveGossip(shop, home);
    for (const host of shop.hosts.values()) host.more = { sightings: {} };
    await shop.settle();
    expect(shop.state.hosts[home]).toBeUndefined();
    await see({ presence: 'serving' });
    expect([problem(), shop.state.hosts[home]?.silence?.presence]).toEqual([critical, 'serving']);
    remember();
    shop.host(home).isDead = false;
    await shop.settle();
    await see({ presence: 'serving' });
    expect(problem()).toEqual([expect.stringMatching(/^error: Only the agent/)]);
    expect(mayWriteOn(shop.state, home)).toBe(false);
  });

  it('may still write to the volume of an app that was removed meanwhile', async () => {
    const { shop, home, see } = await shopWithWitnesses();
    await see({ presence: 'serving' });
    await shop.press('remove', {});
    shop.nowMs += 600_000;
    await shop.round();
    await shop.round();
    expect([shop.state.apps.shop!.removed, mayWriteOn(shop.state, home)]).toEqual([true, true]);
  });
});

import { describe, expect, it, vi } from 'vitest';
import { standbyChanges, standbyDoubts } from '../../../src/apps/deployment/standby.ts';
import { forecast } from '../../../src/apps/forecast/forecast.ts';
import type { RouterRole } from '../../../src/apps/model/sites.ts';
import { missedCopies } from '../../../src/apps/storage/replication/left-copies.ts';
import { exits } from '../../../src/client/exits.ts';
import { switchSite } from '../../../src/features/sites/command/switch.ts';
import { answering } from '../../cli/answering.ts';
import { programOf } from '../../support/model-cluster.ts';
import { groundsOf } from '../../support/model-forecast.ts';
import { edited } from '../data-model/defects.ts';
import { withDb } from '../scheduled.ts';
import { Pair, type PairDefects, release } from './pair.ts';
import type { Site } from './site.ts';

const toAms = { action: 'site-switch', site: 'ams' };
const start = (defects?: PairDefects, hosts?: number) => new Pair(defects, hosts).start();
const refusal = (words: string) => ({ error: expect.stringContaining(words) });
const routerOf = (site: Site) => (site.parents[0]!.roles as unknown as { router: RouterRole }).router;

describe('a standby', () => {
  it('is a difference in the plan of an unchanged release', () => {
    expect(standbyChanges({ standby: 'ams' }, null)).toEqual(['standby: none → ams']);
  });

  it('gets a new host for its copy as soon as the old one is lost, as the forecast says', async () => {
    const pair = await start();
    const { ams } = pair;
    const copy = () => ams.app?.standby?.volumes.data;
    const lost = copy()?.host ?? '';
    const { copies, standbys } = await forecast({ host: lost, event: 'loss' }, groundsOf(ams));
    ams.switchOff(lost);
    ams.elect(ams.living[0]?.[0] ?? '');
    await pair.pass(1);
    expect(copy()?.host).not.toBe(lost);
    expect(copies).toEqual([{ app: 'shop', name: 'data', site: 'fra', isOnly: true, to: copy()?.host }]);
    await pair.pass(5);
    expect(copy()?.current).toBe(true);
    expect([ams.app?.standby?.obstacle, standbys]).toEqual([undefined, {}]);
  });

  it('returns its copy to a host that is back before the new one has it', async () => {
    const { ams } = await start();
    const receiver = () => ams.app?.standby?.volumes.data?.host ?? '';
    const first = receiver();
    ams.switchOff(first);
    ams.elect(ams.living[0]?.[0] ?? '');
    await ams.tick([], []);
    expect(receiver()).not.toBe(first);
    ams.switchOn(first);
    await ams.tick([], []);
    expect(ams.app?.standby?.volumes.data).toMatchObject({ host: first, current: true });
  });

  it('leaves its copy for five minutes on a host that answers without its agent', async () => {
    const { ams } = await start();
    const receiver = () => ams.app?.standby?.volumes.data?.host ?? '';
    const silent = receiver();
    ams.switchOff(silent);
    ams.elect(ams.living[0]?.[0] ?? '');
    for (const [, machine] of ams.living) {
      const facts = machine.facts.bind(machine);
      machine.facts = () => ({ ...facts(), sightings: { [silent]: { presence: 'serving' } } });
    }
    await ams.round();
    expect(ams.app?.standby?.obstacle).toContain(`${silent}, which runs without its agent. Another host`);
    ams.nowMs += 300_000;
    await ams.round();
    expect(receiver()).not.toBe(silent);
  });

  it('has the releases under their numbers and the settings, and starts nothing', async () => {
    const pair = await start();
    const { fra, ams } = pair;
    await pair.tick(fra, fra.upload(withDb('b', { jobs: { mail: { ...programOf('b'), at: '@daily' } } })));
    await pair.until('r2', () => ams.app?.release === 2);
    await pair.tick(fra, { action: 'scale', process: 'web', instances: 1 });
    await pair.tick(fra, { action: 'suspend-job', job: 'mail' });
    await pair.settle();
    expect(ams.app).toMatchObject({
      previous: 1,
      instances: {},
      scaled: { web: { count: 1 } },
      jobs: { mail: { suspended: {} } },
    });
    expect(routerOf(ams)).toMatchObject({ states: { shop: 'elsewhere' }, sites: { 'shop.test': { standby: true } } });
    expect(routerOf(fra).sites['shop.test']?.standby).toBeUndefined();
    for (const action of ['start', 'run', 'rollback', 'promote', 'run-job'])
      expect(await pair.tick(ams, { action })).toMatchObject(refusal('is the standby'));
  });

  it.each([
    [{ domain: 'shop.test' }, { addresses: ['10.0.0.1'], http: 80, https: 443 }],
    [{}, undefined],
  ])('gets the visitors of the default domain only if the release states it (%j)', async (route, forward) => {
    const pair = await start();
    const { fra } = pair;
    fra.routers = { addresses: ['10.0.0.1'], http: 80, https: 443, domain: 'other.example' };
    await pair.tick(fra, { role: 'hosts', action: 'domain', name: 'test' });
    expect(fra.state.domain).toBe('test');
    await pair.tick(fra, fra.upload({ ...release('b'), routes: [{ ...route, path: '/', process: 'web' }] }));
    await pair.settle();
    expect(routerOf(fra).sites['shop.test']?.locations['/']).toMatchObject({ app: 'shop' });
    expect(routerOf(fra).sites['shop.test']?.locations['/']?.forward).toEqual(forward);
  });

  it('takes no domain of an app of its own site, and keeps its last release', async () => {
    const pair = await start();
    const { fra, ams } = pair;
    await pair.tick(ams, ams.upload(withDb('w', { app: 'wiki', processes: { web: release('w').processes.web! } })));
    await pair.tick(fra, fra.upload({ ...release('b'), routes: [{ domain: 'wiki.test', path: '/', process: 'web' }] }));
    await pair.until('the obstacle', () => fra.standbys().apps.shop?.lack?.includes('wiki.test'));
    expect([ams.app?.release, routerOf(ams).sites['wiki.test']?.locations['/']?.app]).toEqual([1, 'wiki']);
    expect(await pair.tick(fra, toAms)).toMatchObject(refusal('wiki.test'));
    await pair.lose(fra);
    expect(await pair.tick(ams, { action: 'takeover' })).toMatchObject({
      note: expect.stringContaining('r2 had not arrived'),
    });
  });

  it('reaches no private network without the consent of its own site', async () => {
    const pair = await start();
    const { processes } = release('b');
    await pair.tick(
      pair.fra,
      pair.fra.upload({
        ...release('b'),
        processes: { ...processes, web: { ...processes.web!, reaches: ['10.0.3.0/24'] } },
      }),
    );
    await pair.until('the obstacle', () => pair.ams.app?.standby?.obstacle?.includes('may not reach'));
    expect(pair.ams.app?.release).toBe(1);
  });

  it('tells both sites when it has no room', async () => {
    const pair = await start();
    for (const host of pair.ams.hosts.values()) host.memory = 2 ** 29;
    await pair.until('the lack', () => pair.sites.every((site) => site.standbys().apps.shop?.hasRoom === false));
    expect(await pair.tick(pair.fra, toAms)).toMatchObject(refusal('cannot start in ams'));
  });

  it('is refused for a volume without snapshots, and for a site that is not accepted', async () => {
    const pair = await start();
    const plain = pair.fra.upload(withDb('b', { storage: { data: { plain: true } } }));
    expect(await pair.tick(pair.fra, plain)).toMatchObject(refusal('snapshots: false'));
    expect(await pair.tick(pair.fra, { action: 'standby', standby: 'nyc' })).toMatchObject(refusal('sites accept nyc'));
  });

  it('keeps the only copy from a site that has begun anew, and can take over from it', async () => {
    const pair = await start();
    const { fra, ams } = pair;
    for (const machine of fra.machines.values())
      Object.assign(machine, { folder: null, snapshots: [], held: undefined, isWriting: false });
    for (const host of fra.hosts.values()) host.running.clear();
    [fra.parents, pair.hasTakenOver] = [[], true];
    const before = ams.app?.standby;
    await pair.tick(fra, { ...fra.upload(release('b')), standby: 'ams' });
    await pair.until('the refusal', () => fra.standbys().apps.shop?.lack?.includes('data of an earlier shop'));
    expect(ams.app?.standby).toMatchObject({ pair: before?.pair, volumes: before?.volumes });
    expect(await pair.tick(ams, { action: 'takeover' })).toMatchObject(refusal('still answers'));
    await pair.tick(fra, { action: 'standby', standby: false });
    await pair.pass(3);
    expect(ams.standbys().apps.shop?.lack).toMatch(/data that only this copy has.*takeover shop$/);
    await pair.tick(fra, { action: 'remove' });
    await pair.until('the advice', () => ams.standbys().apps.shop?.lack?.includes('no longer has shop'));
    expect(await pair.tick(ams, { action: 'takeover' })).toMatchObject({ dataUpTo: expect.any(Number) });
  });
});

describe('a distrust in the standby', () => {
  it.each([true, false])('stops the release in the active site (heard at once: %s)', async (isHeard) => {
    const pair = await start({}, 1);
    const { fra, ams } = pair;
    // An app keeps only three releases that cannot serve.
    for (const image of isHeard ? [] : ['b', 'c', 'd']) {
      await pair.tick(fra, fra.upload(release(image)));
      await pair.settle();
    }
    await pair.tick(fra, toAms);
    await pair.until('the switch', () => pair.active() === ams);
    for (const site of isHeard ? [] : pair.sites) pair.muted.add(site);
    await pair.pass(15);
    expect(await pair.tick(fra, { action: 'distrust', releases: [1, 2, 3, 4] })).toMatchObject({
      note: expect.stringContaining(isHeard ? 'tells ams' : 'may run these releases'),
    });
    pair.muted.clear();
    await pair.until('the stop', () => pair.writers(ams).length === 0);
    expect(ams.app?.releases.filter(({ distrusted }) => !distrusted)).toEqual([]);
    // Another key signs the same content. The model takes no snapshot before an update.
    await pair.tick(ams, { ...ams.upload(release(isHeard ? 'a' : 'd')), allowFailedSnapshot: true });
    expect(await pair.settle()).toBe(ams);
    expect(fra.app?.release).toBe(ams.app?.release);
  });
});

describe('a switch', () => {
  const stopped = async (pair: Pair) => {
    await pair.tick(pair.fra, toAms);
    await pair.until('the stop', () => pair.fra.app?.standby?.switching?.phase === 'stop');
  };

  it('starts the app again if the link is cut before the handover, or if it is cancelled', async () => {
    const pair = await start();
    await stopped(pair);
    for (const site of pair.sites) pair.muted.add(site);
    await pair.until('the start', () => pair.fra.app?.standby?.stayed && pair.writers(pair.fra).length === 1);
    pair.muted.clear();
    await pair.settle();
    await stopped(pair);
    await pair.tick(pair.fra, { action: 'site-switch', site: 'fra' });
    expect(await pair.settle()).toBe(pair.fra);
  });

  it('keeps waiting for a lost copy that may have later writes, there and back', async () => {
    const pair = await start();
    const { fra, ams } = pair;
    const { id, generation, host } = fra.app!.identities!.data!;
    const [lost, { id: lostId = '' }] = Object.entries(fra.state.hosts).find(([name]) => name !== host)!;
    fra.switchOff(lost);
    fra.elect(host);
    await pair.pass(1);
    const missed = { [lost]: { snapshot: 'none', at: 20, until: 20, generation } };
    Object.assign(fra.app!.identities!.data!, { missed_copies: missed });
    await pair.tick(fra, toAms);
    expect(await pair.settle()).toBe(ams);

    const copy = { id: 's', atMs: 10, volume: { id, generation }, holds: ['copy 10'], marks: [] };
    const returned = { ...fra.state, hosts: { [lost]: { id: lostId, address: '' } } };
    expect(missedCopies(returned, lostId, { 'shop/data': { snapshots: [copy] } } as never)).toMatchObject([
      { snapshot: 's' },
    ]);
    await pair.tick(ams, { action: 'site-switch', site: 'fra' });
    expect(await pair.settle()).toBe(fra);
    expect(fra.app?.identities?.data?.missed_copies).toEqual(missed);
  });

  it('ends at once in a standby whose active site is stopped or lost', async () => {
    const pair = await start({}, 1);
    async function command() {
      const answer = await pair.tick(pair.ams, { action: 'site-switch', site: 'fra' });
      const shop = { name: 'shop', revision: 99, processes: [], urls: [], standby: pair.ams.standbys().apps.shop };
      const { cluster } = answering({ '/v1/apps': { apps: [shop] }, '/v1/apps/shop': shop, '/v1/wait_action': answer });
      const print = vi.fn();
      return [await switchSite({ cluster, print } as never, 'shop', 'fra', { deadline: 0 }), print.mock.lastCall?.[1]];
    }
    await pair.tick(pair.fra, { action: 'stop' });
    expect(await command()).toEqual([exits.partly, expect.stringContaining('not ready there')]);
    await pair.lose(pair.fra);
    await expect(command()).rejects.toMatchObject({
      isPassing: false,
      message: expect.stringContaining('does not hear'),
    });
  });

  it('returns the app if the host with its last snapshot is lost', async () => {
    const pair = await start();
    const { fra, ams } = pair;
    const receiver = ams.app?.standby?.volumes.data?.host ?? '';
    ams.elect([...ams.hosts.keys()].find((name) => name !== receiver) ?? '');
    await pair.settle();
    await stopped(pair);
    await pair.until('the handover', () => fra.app?.standby?.handed);
    ams.switchOff(receiver);
    await pair.until('the return', () => pair.writers(fra).length === 1);
    expect(fra.app?.standby).toMatchObject({ epoch: 2, stayed: { text: expect.stringContaining('last snapshot') } });
  });

  /** The leader hands over and is lost before another host has that schedule. The next one gives the switch up. */
  async function loseHandover(defects?: PairDefects, skewMs = 0) {
    const pair = await start(defects);
    const { fra } = pair;
    fra.elect([...fra.hosts.keys()].find((name) => name !== fra.app?.volumes.data) ?? '');
    const former = fra.leader;
    fra.skewMs.set(former, skewMs);
    await pair.settle();
    await stopped(pair);
    const tick = fra.tick.bind(fra);
    fra.tick = async (buttons) => {
      const before = [...fra.machines].map(([name, { held, state }]) => ({
        name,
        held,
        state,
        serial: fra.host(name).serial,
      }));
      const answers = await tick(buttons, []);
      for (const { name, serial, ...kept } of fra.app?.standby?.handed ? before : []) {
        if (name === fra.leader) continue;
        Object.assign(fra.machines.get(name) ?? {}, kept);
        fra.host(name).serial = serial;
      }
      return answers;
    };
    await pair.until('the handover', () => fra.app?.standby?.handed);
    fra.tick = tick;
    for (const site of pair.sites) pair.muted.add(site);
    fra.switchOff(fra.leader);
    fra.elect(fra.living[0]?.[0] ?? '');
    await pair.until('the start', () => pair.writers(fra).length === 1);
    return { pair, former };
  }

  it('stays given up when the former leader returns with its handover and a clock that is ahead', async () => {
    const { pair, former } = await loseHandover({}, 60_000);
    pair.muted.clear();
    await pair.pass(5);
    pair.fra.switchOn(former);
    await pair.pass(20);
    expect(await pair.settle()).toBe(pair.fra);
  });

  it('stays done when a former leader returns with its cancellation and a clock that is ahead', async () => {
    const pair = await start();
    const { fra, ams } = pair;
    const [former = '', next = ''] = [...fra.hosts.keys()].filter((name) => name !== fra.app?.volumes.data);
    fra.elect(former);
    await pair.settle();
    await stopped(pair);
    fra.skewMs.set(former, 600_000);
    pair.isLate = () => true;
    await pair.tick(fra, { action: 'site-switch', site: 'fra' });
    pair.isLate = () => false;
    fra.switchOff(former);
    fra.elect(next);
    await pair.until('the switch', () => pair.active() === ams);
    pair.muted.add(ams);
    await pair.pass(15);
    fra.switchOn(former);
    await pair.pass(5);
    expect(fra.app?.standby?.role).toBe('standby');
  });

  it.each(['accepted', 'accepted and cancelled', 'accepted and resumed'])(
    'that only a lost leader has %s undoes nothing when that host returns',
    async (what) => {
      const pair = await start();
      const { fra } = pair;
      const [former = '', next = ''] = [...fra.hosts.keys()].filter((name) => name !== fra.app?.volumes.data);
      fra.elect(former);
      await pair.settle();
      pair.isLate = () => true;
      expect(await pair.tick(fra, { action: 'site-switch', site: 'ams' })).not.toHaveProperty('error');
      if (what.endsWith('cancelled')) await pair.tick(fra, { action: 'site-switch', site: 'fra' });
      if (what.endsWith('resumed')) {
        fra.elect(former);
        await pair.tick();
      }
      pair.isLate = () => false;
      fra.switchOff(former);
      fra.elect(next);
      await pair.pass(2);
      await pair.tick(fra, { action: 'lock', reason: 'later' });
      fra.switchOn(former);
      await pair.pass(3);
      expect([fra.app?.lock?.reason, fra.app?.standby?.switching]).toEqual(['later', undefined]);
    },
  );

  it('undoes nothing if a stale cancellation has won over the announcement of a lost leader', async () => {
    const pair = await start();
    const { fra } = pair;
    const [first = '', second = ''] = [...fra.hosts.keys()].filter((name) => name !== fra.app?.volumes.data);
    fra.elect(first);
    await pair.settle();
    await pair.tick(fra, { action: 'site-switch', site: 'ams' });
    pair.isLate = () => true;
    await pair.tick(fra, { action: 'site-switch', site: 'fra' });
    pair.isLate = () => false;
    fra.switchOff(first);
    fra.elect(second);
    await pair.tick();
    await fra.tick([], [...fra.hosts.keys()]);
    expect(fra.app?.turn).toBeGreaterThan(0);
    fra.switchOff(second);
    fra.switchOn(first);
    fra.elect(first);
    await pair.pass(5);
    await pair.tick(fra, { action: 'lock', reason: 'later' });
    fra.switchOn(second);
    await pair.pass(3);
    expect([fra.app?.lock?.reason, fra.app?.standby?.switching]).toEqual(['later', undefined]);
  });

  it('does not stop the app while only the leader, which has the volume, knows of it', async () => {
    const pair = await start();
    const { fra } = pair;
    fra.elect(fra.app?.volumes.data ?? '');
    await pair.settle();
    const tick = fra.tick.bind(fra);
    fra.tick = (buttons) => tick(buttons, [...fra.hosts.keys()]);
    await pair.tick(fra, { action: 'site-switch', site: 'ams' });
    await pair.pass(10);
    expect(fra.app?.standby?.switching?.phase).toBe('copy');
    await pair.pass(15);
    expect(fra.app?.standby?.stayed?.text).toMatch(/do not apply the schedule: h\d, h\d/);
  });

  it('stays done by a re-elected leader when the one in between returns', async () => {
    const pair = await start();
    const { fra, ams } = pair;
    const [first = '', between = ''] = [...fra.hosts.keys()].filter((name) => name !== fra.app?.volumes.data);
    fra.elect(first);
    await pair.settle();
    await stopped(pair);
    fra.elect(between);
    pair.isLate = () => true;
    await pair.tick();
    fra.elect(between);
    await pair.tick();
    pair.isLate = () => false;
    fra.switchOff(between);
    fra.elect(first);
    await pair.until('the switch', () => pair.active() === ams);
    pair.muted.add(ams);
    await pair.pass(15);
    fra.switchOn(between);
    await pair.pass(5);
    expect(fra.app?.standby?.role).toBe('standby');
  });

  it('tells the other site of no handover that a new leader could lose', async () => {
    await loseHandover();
    const hasty = edited('switchover', 'since = round.now, mark = round:mark(), ', 'since = round.now, ');
    await expect(loseHandover(hasty)).rejects.toThrow('one writer');
  });
});

describe('a takeover', () => {
  it('is refused while the other site answers, and by a new leader that has not listened yet', async () => {
    const pair = await start();
    expect(await pair.tick(pair.ams, { action: 'takeover' })).toMatchObject(refusal('sites switch shop ams --to fra'));
    await pair.lose(pair.fra);
    pair.ams.elect('h2');
    expect(await pair.tick(pair.ams, { action: 'takeover' })).toMatchObject({ retry: true });
  });

  it.each([[['lon']], [[false]], [[false, 'fra']]] as const)(
    'stops a site that returns after the standby was set to %j',
    async (wishes) => {
      const pair = await start({}, 1);
      const { fra, ams } = pair;
      pair.muted.add(fra);
      await pair.pass(3);
      const last = pair.acknowledged;
      await pair.lose(fra);
      pair.muted.clear();
      await pair.tick(ams, { action: 'takeover' });
      await pair.pass(5);
      const view = { standby: ams.standbys().apps.shop } as never;
      for (const standby of wishes)
        expect(JSON.stringify(await pair.tick(ams, { action: 'standby', standby }))).not.toMatch(/error|--volumes/);
      fra.switchOn('h1');
      fra.elect('h1');
      for (let second = 0; second < 35; second++) {
        await pair.tick();
        expect(pair.writers(fra, ams).map(({ id }) => id)).toEqual(['ams-h1']);
      }
      expect(fra.machines.get('h1')).toSatisfy((host) => host.folder === null && host.lastingWrites().includes(last));
      expect(fra.standbys().apps.shop?.lack).not.toContain('--volumes');
      expect(ams.app?.ended_pairs).toBeUndefined();
      expect(['fra', 'ams', wishes[0]].map((standby) => standbyDoubts('shop', { standby }, view).length)).toEqual([
        0, 0, 1,
      ]);
    },
  );

  it.each([{ action: 'remove' }, { action: 'recovered', backup: 'b1' }])(
    'of an ended pair stops no returning site after the action $action',
    async (button) => {
      const pair = await start({}, 1);
      const { fra, ams } = pair;
      await pair.lose(fra);
      await pair.tick(ams, { action: 'takeover' });
      await pair.pass(5);
      await pair.tick(ams, { action: 'standby', standby: false });
      expect(ams.app?.ended_pairs).toHaveProperty('fra');
      await pair.tick(ams, button);
      expect(ams.app?.ended_pairs).toBeUndefined();
    },
  );

  it('starts no volume empty unless it is told to', async () => {
    const pair = await start();
    await pair.lose(pair.fra);
    for (const machine of pair.ams.machines.values()) machine.snapshots = [];
    expect(await pair.tick(pair.ams, { action: 'takeover' })).toMatchObject(refusal('--empty'));
    const lost = pair.ams.living.find(([name]) => name !== pair.ams.leader)?.[0] ?? '';
    pair.ams.switchOff(lost);
    expect(await pair.tick(pair.ams, { action: 'takeover' })).toMatchObject(refusal(`bring back ${lost}`));
    expect(await pair.tick(pair.ams, { action: 'takeover', empty: true })).toMatchObject({
      note: 'The volume "data" starts without data.',
    });
    await pair.until('the start', () => pair.writers(pair.ams).length === 1);
  });

  it('is heard by a returning site before it starts a writer, which waits only for a while', async () => {
    for (const isHeard of [true, false]) {
      const pair = await start({}, 1);
      const { fra, ams } = pair;
      await pair.lose(fra);
      await pair.tick(ams, { action: 'takeover' });
      if (!isHeard) pair.muted.add(ams);
      fra.switchOn('h1');
      fra.elect('h1');
      let first = Number.POSITIVE_INFINITY;
      for (let second = 1; second <= 35; second++) {
        await pair.tick();
        if (pair.writers(fra).length > 0) first = Math.min(first, second);
      }
      expect(first).toBe(isHeard ? Number.POSITIVE_INFINITY : 30);
      pair.muted.clear();
      expect(await pair.settle()).toBe(ams);
    }
  });
});

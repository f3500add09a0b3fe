// Writes that only one host still has, and the times that a takeover states for them.

import { describe, expect, it } from 'vitest';
import { copiesOn, openCopies } from '../../../src/agent/drain/model/copies.ts';
import type { AppsState } from '../../../src/apps/model/state.ts';
import { divergencesOn } from '../../../src/apps/storage/model/diverged.ts';
import { volumesView } from '../../../src/apps/storage/model/view.ts';
import { lostVolumes } from '../../../src/apps/storage/model/volume-view.ts';
import { idleSender } from '../../../src/apps/storage/replication/sender/state.ts';
import { stepSender } from '../../../src/apps/storage/replication/sender/step.ts';
import { standbyCleanup } from '../../../src/apps/storage/replication/standby-plan.ts';
import { partnerFacts } from '../../../src/features/sites/standby/facts.ts';
import { processOf } from '../../support/model-cluster.ts';
import { withDb } from '../scheduled.ts';
import { type SimulatedHost, volume } from './host.ts';
import { Pair } from './pair.ts';
import type { Site } from './site.ts';

const takeover = { action: 'takeover' };
const holderOf = (site: Site) => site.app?.volumes.data ?? '';
const machineOf = (site: Site, name = '') => site.machines.get(name) as SimulatedHost;
const receiverOf = (site: Site) => machineOf(site, site.app?.standby?.volumes.data?.host);

async function cut(pair: Pair, seconds: number) {
  for (const site of pair.sites) pair.muted.add(site);
  await pair.pass(seconds);
}

describe('a site that returns without its holder', () => {
  async function returnWithout(beforeLoss: (pair: Pair, other: SimulatedHost) => void = () => {}) {
    const pair = await new Pair().start();
    const { fra, ams } = pair;
    const holder = holderOf(fra);
    const others = [...fra.hosts.keys()].filter((name) => name !== holder);
    await cut(pair, 5);
    beforeLoss(pair, machineOf(fra, others[0]));
    const last = pair.acknowledged;
    await pair.lose(fra);
    await pair.tick(ams, takeover);
    pair.muted.clear();
    for (const name of others) fra.switchOn(name);
    fra.elect(others[0] ?? '');
    await pair.until('the standby', () => pair.active() === ams, 400);
    return { pair, holder, last, other: machineOf(fra, others[0]) };
  }

  it('keeps its writes as diverged data, even if it returns only after the next switch', async () => {
    const { pair, holder, last } = await returnWithout();
    await pair.tick(pair.ams, { action: 'site-switch', site: 'fra' });
    await pair.until('the switch', () => pair.active() === pair.fra);
    pair.fra.switchOn(holder);
    await pair.until('the snapshot', () => machineOf(pair.fra, holder).folder === null);
    expect(machineOf(pair.fra, holder).lastingWrites()).toContain(last);
  });

  it('keeps a copy of its own that is newer than the one which the standby has started', async () => {
    const { other, last } = await returnWithout(({ fra }, other) =>
      other.receive(machineOf(fra, holderOf(fra)).takeSnapshot(fra.nowMs), fra.nowMs),
    );
    expect(other.lastingWrites()).toContain(last);
  });
});

describe('the copy in a standby', () => {
  it.each([
    ['from a backup', 'is off'],
    ['from a backup', 'has an empty disk'],
    ['empty', 'is off'],
    ['empty', 'has an empty disk'],
  ])('becomes diverged data if the volume continues %s while its holder %s', async (way, loss) => {
    const pair = await new Pair().start();
    const { fra, ams } = pair;
    const holder = holderOf(fra);
    const other = [...fra.hosts.keys()].find((name) => name !== holder) ?? '';
    const backup = machineOf(fra, holder).takeSnapshot(fra.nowMs);
    machineOf(fra, other).snapshots.push(backup);
    fra.elect(other);
    await pair.pass(5);
    const last = pair.acknowledged;
    pair.hasTakenOver = true;
    fra.switchOff(holder);
    await pair.pass(70);
    if (loss === 'has an empty disk') {
      Object.assign(machineOf(fra, holder), { folder: null, snapshots: [] });
      fra.switchOn(holder);
      await pair.pass(20);
    }
    expect(lostVolumes(fra.app!)[0]?.text).toContain('stellwerk status shop --to ams');
    const restore = { action: 'promote', host: other, off: [holder], snapshots: { data: backup.id } };
    const empty = { action: 'move', process: 'db', host: other, off: [holder], data: 'empty' };
    expect(await pair.insist(fra, way === 'empty' ? empty : restore)).not.toHaveProperty('error');
    await pair.until('the new copy', () => pair.active() && ams.app?.standby?.volumes.data?.generation === 2);
    expect(receiverOf(ams).lastingWrites()).toContain(last);
  });

  it('is kept if the volume has continued from a backup while the pair was ended', async () => {
    const pair = await new Pair().start();
    const { fra, ams } = pair;
    const holder = holderOf(fra);
    const other = [...fra.hosts.keys()].find((name) => name !== holder) ?? '';
    const backup = machineOf(fra, holder).takeSnapshot(fra.nowMs);
    machineOf(fra, other).snapshots.push(backup);
    fra.elect(other);
    await pair.pass(5);
    const last = pair.acknowledged;
    pair.hasTakenOver = true;
    const advisesDeletion = async (seconds: number) => {
      await pair.pass(seconds);
      return ams.standbys().apps.shop?.lack?.includes('--volumes');
    };
    await pair.tick(fra, { action: 'standby', standby: false });
    const advised = [await advisesDeletion(3)];
    fra.switchOff(holder);
    advised.push(await advisesDeletion(70));
    await pair.insist(fra, { action: 'promote', host: other, off: [holder], snapshots: { data: backup.id } });
    advised.push(await advisesDeletion(10));
    await pair.tick(fra, { action: 'standby', standby: 'ams' });
    await pair.until('the new copy', () => pair.active() && ams.app?.standby?.volumes.data?.generation === 2);
    expect(receiverOf(ams).lastingWrites()).toContain(last);
    expect(advised).toEqual([true, false, false]);
  });

  it('serves the earlier release until a renamed volume has arrived under its new name', async () => {
    const pair = await new Pair().start();
    const { fra, ams } = pair;
    const renamed = withDb('c', { processes: { web: processOf('c'), db: processOf('pg', { volumes: ['pg'] }) } });
    pair.forgeRelease(renamed, ({ volumes, settings }) => ({
      volumes: { pg: volumes.data! },
      settings: { ...settings, renamed: { old: 'pg', data: 'pg' } },
    }));
    await pair.pass(5);
    expect(ams.app).toMatchObject({ release: 1, renamed: { data: 'pg' } });
    await pair.lose(fra);
    expect(await pair.tick(ams, takeover)).toMatchObject({ note: expect.stringContaining('r1 starts') });
    await pair.until('the start', () => pair.writers(ams).length === 1);
    expect(ams.app?.renamed).toEqual({ old: 'data', pg: 'data' });
    expect(await pair.tick(ams, ams.upload(renamed))).toMatchObject({
      error: expect.stringContaining('now called "data"'),
    });
  });

  it('receives a new volume on the host that the next release needs', async () => {
    const pair = await new Pair().start();
    const { ams } = pair;
    // Otherwise both volumes would get the first host anyway.
    const first = ams.host(ams.app?.standby?.volumes.data?.host ?? '');
    first.drained = 'ada';
    await pair.pass(5);
    first.drained = undefined;
    const host = ams.app?.standby?.volumes.data?.host ?? '';
    const db = processOf('pg', { volumes: ['cache', 'data'] });
    pair.forgeRelease(withDb('c', { processes: { web: processOf('c'), db } }), ({ volumes }) => ({
      volumes: { ...volumes, cache: { id: 'cache', generation: 1 } },
    }));
    await pair.pass(3);
    expect(ams.app).toMatchObject({ release: 1, standby: { volumes: { cache: { host }, data: { host } } } });
  });

  it('is no diverged data of a returning site if it has come from the other one', () => {
    const left = { data: { gap: { snapshot: 'base', at: 2, up_to: 1, until: 9, generation: 1 } } };
    const standby = { role: 'standby', volumes: { data: { generation: 3 } }, bases: {}, left };
    const state = { hosts: {}, apps: { shop: { standby, volumes: {} } } };
    const snapshots = [1, 2].map((generation) => ({
      id: `g${generation}`,
      atMs: 5,
      volume: { generation },
      holds: ['copy 5'],
      marks: [],
    }));
    expect(standbyCleanup(state as never, 'h1', volume, { live: null, snapshots } as never)?.diverged).toMatchObject([
      { snapshot: 'g1' },
    ]);
  });

  it('holds up a drain only while it is on its way, and is reported if its state is unknown', () => {
    const open = (isHeard: boolean, ...volumes: readonly object[]) =>
      openCopies('h1', [volume], [{ name: 'shop', standby: { role: 'standby', isHeard, volumes } }] as never).map(
        ({ isAwaited }) => isAwaited,
      );
    const [moving, moved] = [null, 1].map((upTo) => ({ name: 'data', host: 'h2', upTo, isSent: true }));
    expect([
      open(true, moving!),
      open(true, moved!),
      open(true, { ...moving, isSent: false }),
      open(false),
      open(true, { ...moved, host: 'h1' }),
    ]).toEqual([[true], [], [false], [false], [false]]);
  });

  it('is not awaited by a drain if this site refuses the app', async () => {
    const pair = await new Pair().start();
    const isSent = () => pair.ams.standbys().apps.shop?.volumes[0]?.isSent;
    expect(isSent()).toBe(true);
    pair.ams.limits = { apps: ['wiki'] };
    await pair.pass(3);
    expect(isSent()).toBe(false);
  });

  it('counts for a drain even if the keeper of its host does not answer', () => {
    const apps = [{ name: 'shop', standby: { role: 'standby', volumes: [{ name: 'data', host: 'h1' }] } }];
    expect(['h1', 'h2'].map((host) => copiesOn(host, apps as never, { volumes: [] } as never))).toEqual([[volume], []]);
  });

  it('is dropped with its volume, unless it is diverged data', () => {
    const standby = { role: 'standby', volumes: {}, bases: {}, since: 1 };
    const copy = { receivedAtMs: 1, holds: [], marks: [] };
    const snapshots = [
      { ...copy, id: 'a' },
      { ...copy, id: 'b', marks: [{ reason: 'diverged' }] },
    ];
    const discarded = (more: object) => {
      const state = { hosts: {}, apps: { shop: { standby, volumes: {}, ...more } } } as unknown as AppsState;
      return standbyCleanup(state, 'h1', volume, { live: null, snapshots } as never)?.discard;
    };
    expect([{}, { dropped: { data: 1 } }, { renamed: { data: 'pg' } }].map(discarded)).toEqual([[], ['a'], ['a']]);
  });

  it('is not listed as removed when it arrives beside the snapshots of a removed one', () => {
    const app = {
      name: 'shop',
      releases: [],
      specs: {},
      updates: [],
      volumes: {},
      standby: { role: 'standby', site: 'fra', volumes: { data: {} } },
    };
    const snapshot = { atMs: 1, marks: [], holds: [], volume: null };
    const snapshots = [
      { ...snapshot, id: 'old', removedAtMs: 2 },
      { ...snapshot, id: 'new' },
    ];
    const lists = new Map([['h1', { volumes: { [volume]: { live: null, snapshots } } }]]);
    expect(volumesView({ hosts: {}, apps: { shop: app } } as never, lists as never, null).volumes).toMatchObject([
      { state: 'snapshots', standbyFor: 'fra' },
    ]);
  });

  it('dates diverged data by the earliest of the copies', () => {
    const keptOf = (atMs: number, upToMs: number) => ({
      snapshots: [{ id: 'kept', atMs, marks: [{ fork: { snapshot: 'base', atMs: 9, upToMs } }] }],
    });
    const volumes = { 'shop/db': keptOf(10, 3), 'shop/uploads': keptOf(11, 6) };
    expect(divergencesOn({ volumes } as never)).toMatchObject([{ fork: { upToMs: 3 } }]);
  });

  it('is sent again, and dated anew, when another host receives it', () => {
    const known = { upTo: 1000, problem: null, bytes: 0, snapshot: 's9', receiver: 'h2' };
    const state = { ...idleSender, progress: new Map([[volume, new Map([['@ams', known]])]]) };
    const list = { volumes: { [volume]: { live: { obstacle: null, changed: false, last: 's9', checkedAtMs: 9e6 } } } };
    const stepFor = (receiver: string) => {
      const orders = [{ key: receiver, target: '@ams', receiver, volumes: [{ volume, isMissing: false }] }];
      const event = { kind: 'orders', orders, list, uses: new Map() };
      const next = stepSender(state as never, event as never, { nowMs: 9e6, wallMs: 9e6 });
      return [next.effects.length, next.state.progress.get(volume)?.get('@ams')?.upTo];
    };
    expect(['h2', 'h1'].map(stepFor)).toEqual([
      [0, 9e6],
      [1, null],
    ]);
    const told = { figures: { shop: { copies: { data: known } } } };
    expect(partnerFacts({ told, refusals: {} } as never).up_to).toEqual({ [`${volume} h2`]: 1000 });
  });

  it('is not advised for a takeover after the end of its pair, which would leave two writers', async () => {
    const pair = await new Pair().start();
    await pair.tick(pair.fra, { action: 'standby', standby: false });
    await pair.pass(5);
    await cut(pair, 16);
    expect(pair.ams.standbys().apps.shop?.lack).toMatch(/^The site fra no longer sends shop.*may be the only one\.$/);
    expect(await pair.tick(pair.ams, takeover)).toMatchObject({ note: expect.stringContaining('does not stop shop') });
  });
});

// A site that `backups recover` brings back with an earlier state and earlier data than its standby has.

import { describe, expect, it, vi } from 'vitest';
import type { AppsFacts } from '../../../src/agent/problems/model/facts.ts';
import type { RouterRole } from '../../../src/apps/model/sites.ts';
import { isAhead } from '../../../src/apps/model/standby.ts';
import { hasCopies } from '../../../src/apps/model/standby-view.ts';
import { hasProblem } from '../../../src/cli/apps/status-text.ts';
import { awaitApps } from '../../../src/features/backups/command/host/recover-apps.ts';
import { changeIn } from '../../../src/features/ingress/dns/plan.ts';
import { standbyFindings } from '../../../src/features/sites/problems/standby.ts';
import { stanceOf } from '../../../src/features/sites/standby/clearance.ts';
import { answering } from '../../cli/answering.ts';
import { modelCommands } from '../../support/model-commands.ts';
import { edited } from '../data-model/defects.ts';
import { Pair, type PairDefects, release } from './pair.ts';
import type { Site } from './site.ts';

const stanceIn = (site: Site) =>
  stanceOf((site.parents[0]!.roles as unknown as { router: RouterRole }).router, site.state, 'shop.test', true);

async function restore(pair: Pair, snapshot: string) {
  const action = { action: 'promote', host: 'h1', snapshots: { data: snapshot } };
  expect(await pair.insist(pair.fra, action)).not.toHaveProperty('error');
}

/** After its backup, fra restores the volume once, deploys r2, and is destroyed. */
async function destroyed() {
  const pair = await new Pair({}, 1).start();
  const { fra, ams } = pair;
  const machine = fra.machines.get('h1')!;
  const [backup, held] = [machine.takeSnapshot(fra.nowMs), structuredClone(machine.held)];
  pair.hasTakenOver = true;
  await restore(pair, backup.id);
  await pair.tick(fra, fra.upload(release('b')));
  await pair.until(
    'r2',
    () => pair.active() && ams.app?.release === 2 && ams.app.standby?.volumes.data?.generation === 2,
  );
  await pair.pass(10);
  await pair.lose(fra);
  const last = ams.machines.get('h1')!.snapshots.at(-1)!.writes.at(-1);
  async function recover() {
    Object.assign(machine, { folder: null, snapshots: [{ ...backup, id: 'restored', holds: [] }], held });
    fra.host('h1').running.clear();
    fra.switchOn('h1');
    fra.elect('h1');
    fra.isRecovering = true;
    await pair.pass(5);
    await pair.tick(fra, { action: 'recovered', backup: 'b1' });
    await restore(pair, 'restored');
    fra.isRecovering = false;
    await pair.pass(60);
    expect([pair.writers(fra), stanceIn(fra), ams.app?.release]).toEqual([[], 'unsure', 2]);
  }
  return { pair, fra, ams, last, recover };
}

describe('a site that is recovered from a backup', () => {
  it('starts no writer and stays out of DNS until it hears of the takeover', async () => {
    const { pair, fra, ams, recover } = await destroyed();
    await pair.tick(ams, { action: 'takeover' });
    for (const site of pair.sites) pair.muted.add(site);
    await recover();
    expect(fra.standbys().apps.shop?.lack).toContain('sites join ADDRESS --to ams');
    pair.muted.clear();
    await pair.until('the pair', () => pair.active() === ams);
    expect(fra.app?.standby?.recovered).toBeUndefined();
    // The backup is no diverged data.
    expect(fra.machines.get('h1')?.lastingWrites()).toEqual([]);
  });

  it('leaves its standby as it is, which can still take over', async () => {
    const { pair, fra, ams, last, recover } = await destroyed();
    await recover();
    for (const site of [fra, ams]) expect(site.standbys().apps.shop?.lack).toContain('sites takeover shop');
    expect(await pair.tick(ams, { action: 'takeover' })).not.toHaveProperty('error');
    await pair.until('the pair', () => pair.active() === ams);
    expect([ams.app?.release, ams.machines.get('h1')?.folder?.writes.includes(last!)]).toEqual([2, true]);
  });

  it('continues with the backup if asked, and the standby keeps its copy of the same generation', async () => {
    const { pair, fra, ams, last, recover } = await destroyed();
    await recover();
    await pair.tick(fra, { action: 'start' });
    await pair.until('the pair', () => pair.active() === fra);
    expect(await pair.tick(fra, { action: 'recovered', backup: 'b1' })).toMatchObject({ repeated: true });
    await pair.pass(20);
    expect(stanceIn(fra)).toBe('serving');
    expect(ams.machines.get('h1')?.lastingWrites()).toContain(last);
  });

  it('keeps a folder that it has not restored as diverged data', async () => {
    const pair = await new Pair({}, 1).start();
    await pair.tick(pair.fra, { action: 'recovered', backup: 'b1' });
    await pair.pass(10);
    expect(await pair.tick(pair.ams, { action: 'takeover' })).not.toHaveProperty('error');
    expect(await pair.settle()).toBe(pair.ams);
  });

  it('does not stop a site that serves with a lower epoch, and becomes its standby as advised', async () => {
    const pair = await new Pair({}, 1).start();
    const { fra, ams } = pair;
    await pair.lose(fra);
    await pair.tick(ams, { action: 'takeover' });
    await pair.pass(10);
    await pair.tick(ams, { action: 'recovered', backup: 'b1' });
    fra.switchOn('h1');
    fra.elect('h1');
    await pair.pass(20);
    expect([pair.writers(fra).length, pair.writers(ams).length]).toEqual([1, 0]);
    expect(ams.standbys().apps.shop?.lack).toContain('apps remove shop --volumes');
    expect(await pair.tick(ams, { action: 'remove', volumes: true })).not.toHaveProperty('error');
    Object.assign(ams.machines.get('h1')!, { folder: null, snapshots: [] });
    await pair.until('the pair', () => pair.active() === fra);
  });

  it('lets the other site take over if both are standbys', async () => {
    const pair = await new Pair({}, 1).start();
    const { fra, ams } = pair;
    const machine = ams.machines.get('h1')!;
    const held = structuredClone(machine.held);
    await pair.tick(fra, { action: 'site-switch', site: 'ams' });
    await pair.until('the switch', () => pair.active() === ams);
    await pair.lose(ams);
    Object.assign(machine, { folder: null, snapshots: [], held });
    ams.host('h1').running.clear();
    ams.switchOn('h1');
    ams.elect('h1');
    await pair.pass(20);
    expect(ams.standbys().apps.shop?.lack).toMatch(/runs nowhere.*takeover shop --to fra$/);
    const findings = (site: typeof ams) => standbyFindings({ apps: { standbys: site.standbys() } as AppsFacts });
    for (const site of [fra, ams]) {
      expect(findings(site)).toMatchObject([{ kind: 'standby-both', severity: 'critical', afterMs: 0, app: 'shop' }]);
      expect(hasProblem({ ...site.view, standby: site.standbys().apps.shop! })).toBe(true);
    }
    expect(await pair.tick(fra, { action: 'takeover' })).not.toHaveProperty('error');
    await pair.until('the pair', () => pair.active() === fra);
  });

  it.each([
    [{ role: 'active', recovered: true }, true, false, /apps start shop$/],
    [{ role: 'active', recovered: true }, false, true, 'sites join 192.0.2.4 --to ams'],
    [{ role: 'standby' }, false, false, 'sites join 192.0.2.4 --to ams'],
    [{ role: 'standby' }, true, false, /for ams\.$/],
  ])('with %j and drill %s says how to go on', async (pair, isDrill, isHeld, words) => {
    const standby = { site: 'ams', isHeard: false, ...pair };
    const { cluster } = answering({
      '/v1/apps': { apps: [{ name: 'shop', release: 1, processes: [], standby }] },
      '/v1/overview': { nodes: [{ liveness: 'alive', addr: '192.0.2.4:8379', failedRoles: [] }] },
    });
    const say = vi.fn();
    expect(await awaitApps(cluster, 0, say, isDrill)).toMatchObject({ isHeld });
    expect(say.mock.calls.join()).toMatch(words);
  });
});

describe('an active site that is reset to an earlier disk', () => {
  const deploy = async (pair: Pair) => {
    await pair.tick(pair.fra, pair.fra.upload(release('b')));
    await pair.until('r2', () => pair.active() && pair.ams.app?.release === 2);
  };
  async function switchAndBack(pair: Pair) {
    for (const to of [pair.ams, pair.fra]) {
      await pair.tick(pair.otherOf(to), { action: 'site-switch', site: to.name });
      await pair.until('the switch', () => pair.active() === to);
    }
    await deploy(pair);
  }
  async function restore(pair: Pair) {
    // A restore gives up writes too.
    pair.hasTakenOver = true;
    const { id } = pair.fra.machines.get('h1')!.takeSnapshot(pair.fra.nowMs);
    await pair.insist(pair.fra, { action: 'promote', host: 'h1', snapshots: { data: id } });
    await pair.until('generation 2', () => pair.active() && pair.ams.app?.standby?.volumes.data?.generation === 2);
    await deploy(pair);
  }
  async function reset(change: (pair: Pair) => unknown) {
    const pair = await new Pair({}, 1).start();
    const { fra, ams } = pair;
    const machine = fra.machines.get('h1')!;
    const disk = structuredClone({ held: machine.held, folder: machine.folder, snapshots: machine.snapshots });
    await change(pair);
    await pair.pass(10);
    await pair.lose(fra);
    [pair.wasReset, pair.hasTakenOver, fra.secretsVersion] = [true, true, 0];
    Object.assign(machine, disk);
    fra.host('h1').running.clear();
    fra.switchOn('h1');
    fra.elect('h1');
    expect(isAhead(ams.app!.standby!, fra.report().apps.shop)).toBe(true);
    await pair.pass(30);
    for (const site of pair.sites)
      expect(standbyFindings({ apps: { standbys: site.standbys() } } as never)).toMatchObject([
        { kind: 'standby-ahead', message: expect.stringMatching(/takeover shop --to ams.*start shop --to fra$/) },
      ]);
    return pair;
  }

  it.each([
    ['a deployment', deploy, 1],
    ['a switch and back', switchAndBack, 0],
    ['a restore', restore, 0],
  ])('from before %s leaves the standby its release until an operator decides', async (_, change, writers) => {
    for (const isTaken of [true, false]) {
      const pair = await reset(change);
      const { fra, ams } = pair;
      expect([pair.writers(fra).length, ams.app?.release]).toEqual([writers, 2]);
      expect(await pair.tick(fra, { action: 'site-switch', site: 'ams' })).toHaveProperty('error');
      const answer = await pair.tick(isTaken ? ams : fra, { action: isTaken ? 'takeover' : 'start' });
      expect(answer).not.toHaveProperty('error');
      await pair.pass(10);
      await pair.until('the pair', () => pair.active() === (isTaken ? ams : fra));
      for (const site of pair.sites)
        expect([site.app?.release, site.standbys().apps.shop?.isAhead]).toEqual([isTaken ? 2 : 1, undefined]);
    }
  });

  it('is not taken over while the link is cut and its routers answer', async () => {
    const pair = await reset(deploy);
    pair.muted.add(pair.fra);
    pair.ams.routersAnswer = true;
    await pair.pass(20);
    expect(await pair.tick(pair.ams, { action: 'takeover' })).toMatchObject({
      error: expect.stringContaining('twice'),
    });
  });

  it('overrules the standby with the start of a stopped app, but not when a stop expires', async () => {
    const pair = await reset(deploy);
    const { fra, ams } = pair;
    await pair.tick(fra, { action: 'stop', token: 't' });
    await pair.pass(130);
    expect([fra.app?.halt, ams.app?.standby?.ahead]).toEqual([undefined, true]);
    await pair.tick(fra, { action: 'stop' });
    await pair.pass(10);
    const { run } = await modelCommands(fra, {
      step: (button) => pair.tick(fra, button),
      standbys: () => fra.standbys(),
    });
    expect(await run('apps start shop')).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('ams now gives up'),
    });
    await pair.pass(10);
    expect([ams.app?.standby?.ahead, ams.app?.release]).toEqual([undefined, 1]);
  });

  it('from before a new secret stays behind, whatever changes there afterwards', async () => {
    const pair = await reset(({ fra }) => Object.assign(fra, { secretsVersion: 1 }));
    pair.fra.secretsVersion = 2;
    await pair.tick(pair.fra, pair.fra.upload(release('c')));
    await pair.pass(30);
    expect([pair.ams.app?.standby?.ahead, pair.ams.app?.release]).toEqual([true, 1]);
  });
});

it('a new leader that lacks the last revision is not taken for a reset', async () => {
  async function play(defects?: PairDefects) {
    const pair = await new Pair(defects).start();
    const { fra } = pair;
    pair.isLate = () => true;
    await pair.tick(fra, { action: 'lock', reason: 'a test' });
    await pair.pass(2);
    fra.switchOff(fra.leader);
    fra.elect(fra.living[0]![0]);
    pair.isLate = () => false;
    await pair.pass(5);
  }
  await play();
  const broken = edited('progress', 'settled = told.settled', 'settled = told.revision');
  await expect(play(broken)).rejects.toThrow('no false reset');
});

it('a standby protects a volume only if its copy is there or on its way', () => {
  const coming = { name: 'data', upTo: null, isSent: true, host: 'h1', problem: null, bytes: 0 };
  const all = [[coming], [], [{ ...coming, host: null }], [{ ...coming, problem: 'no room' }]];
  expect(all.map((volumes) => hasCopies({ volumes }))).toEqual([true, false, false, false]);
});

it('a standby does not join the name of its app before its first release', async () => {
  const pair = new Pair({}, 1);
  await pair.tick();
  await pair.tick(pair.fra, { ...pair.fra.upload(release('a')), standby: 'ams' });
  await pair.until('the standby', () => pair.ams.app?.standby);
  expect(pair.ams.app?.release).toBeUndefined();
  const aim = { choice: { serving: ['192.0.2.2'], undecided: [] }, owned: new Map([['192.0.2.2', 'h1']]), ttl: 30 };
  for (const listed of [[], [{ address: '192.0.2.1', ttl: 30 }]])
    expect(changeIn(stanceIn(pair.ams), listed, aim).added).toEqual([]);
  await pair.settle();
  expect(stanceIn(pair.ams)).toBe('withdrawn');
});

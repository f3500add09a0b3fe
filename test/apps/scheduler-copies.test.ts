import { describe, expect, it, vi } from 'vitest';
import { storageViews, storageWarnings } from '../../src/apps/storage/model/copy-view.ts';
import { lostVolumes } from '../../src/apps/storage/model/volume-view.ts';
import {
  canAsk,
  mayStart,
  preparationMs,
  type Verdict,
  verdictMs,
  verdictsOn,
} from '../../src/apps/storage/replication/boot-check.ts';
import { missedCopies } from '../../src/apps/storage/replication/left-copies.ts';
import { dueOrders } from '../../src/apps/storage/replication/plan.ts';
import {
  awaitsCopies,
  awaitsHandover,
  copiedVolumes,
  limitsMs,
  missingCopies,
} from '../../src/apps/storage/shutdown/plan.ts';
import { programOf } from '../support/model-cluster.ts';
import { Machine } from './data-model/machine.ts';
import { Pool } from './data-model/pool.ts';
import { PoolCluster } from './data-model/pool-cluster.ts';
import { releaseFrom } from './data-model/sequence.ts';

async function clusterWith(volumes = ['data'], more: object = {}, change = (_: PoolCluster) => {}) {
  const cluster = new PoolCluster(1);
  change(cluster);
  await cluster.deploy(volumes, more);
  const home = cluster.home('data')!;
  const copy = cluster.machines.find(({ name }) => name in (identity(cluster).copies ?? {}))!;
  return { cluster, home, copy, third: cluster.machines.find((each) => each !== home && each !== copy)! };
}

const identity = (cluster: PoolCluster, name = 'data') => cluster.app!.identities![name]!;
const view = (cluster: PoolCluster) => storageViews(cluster.state, cluster.app!, new Map())[0]!;
const warnings = (cluster: PoolCluster) => storageWarnings(cluster.state, cluster.app!);
const writes = (cluster: PoolCluster) => cluster.home('data')!.disk.get('data')!.folder!.writes;
const move = (cluster: PoolCluster, more: object = {}) =>
  cluster.round({ action: 'move', process: 'db', careful: true, off: cluster.off, ...more });
async function until(cluster: PoolCluster, isDone: () => unknown) {
  for (let rounds = 0; !isDone(); rounds++) {
    expect(rounds).toBeLessThan(30);
    await cluster.round();
  }
}

describe('after the return to a schedule from before a move', () => {
  async function returned() {
    const { cluster, home, copy, third } = await clusterWith();
    const earlier = cluster.schedule;
    await move(cluster, { host: third.name });
    await cluster.pass(25);
    const written = [...writes(cluster)];
    cluster.schedule = earlier;
    await cluster.pass(25);
    return { cluster, home, copy, third, written };
  }

  it('the volume continues with the folder that has moved, and not with an older copy', async () => {
    const { cluster, third, written } = await returned();
    expect(identity(cluster)).toMatchObject({ lost: 'newer', rival: third.name });
    await move(cluster);
    await cluster.pass(25);
    expect(cluster.home('data')).toBe(third);
    expect(writes(cluster).slice(0, written.length)).toEqual(written);
  });

  it('an older copy needs consent', async () => {
    const { cluster, copy, third } = await returned();
    expect(await move(cluster, { host: copy.name })).toMatchObject({
      code: 'needs-consent',
      error: expect.stringContaining(`${third.name} has newer data`),
    });
  });
});

describe('copies', () => {
  it('of volumes that belong together are on one host, in another zone', async () => {
    const { cluster, home, copy } = await clusterWith(['data', 'store'], {}, ({ machines }) => {
      for (const each of machines) each.labels = { zone: each.name === 'h3' ? 'b' : 'a' };
    });
    expect(copy.labels).not.toEqual(home.labels);
    expect([identity(cluster).copies, identity(cluster, 'store').copies]).toEqual(
      Array(2).fill({ [copy.name]: 'current' }),
    );
  });

  it('report a failed transfer unless the first one is still due', async () => {
    const { cluster, home, copy } = await clusterWith();
    const sent = { [copy.name]: { upTo: null, bytes: 0, problem: 'the schedule of this host has no copy' } };
    const notes = new Map([[home.name, { volumes: {}, refused: [], copying: { 'shop/data': { sent, upTo: null } } }]]);
    const problems = (['new', 'behind', 'current'] as const).map((state) => {
      const app = { ...cluster.app!, identities: { data: { ...identity(cluster), copies: { [copy.name]: state } } } };
      return storageViews(cluster.state, app, notes)[0]?.copies[0]?.problem;
    });
    expect(problems).toEqual([null, sent[copy.name]?.problem, sent[copy.name]?.problem]);
  });

  it('leave the schedule as it is while they advance', async () => {
    const { cluster } = await clusterWith();
    await cluster.pass(3);
    const before = cluster.schedule;
    await cluster.pass(3);
    expect(cluster.schedule).toEqual(before);
  });

  it('go to another host after five minutes, and the old one is dropped only when the new one is current', async () => {
    const { cluster, copy, third } = await clusterWith();
    copy.link = 'off';
    await cluster.pass(2);
    expect(warnings(cluster)).toMatchObject([{ kind: 'copy-missing' }]);
    cluster.breaks = 1;
    cluster.nowMs += 300_000;
    await cluster.pass(2);
    copy.link = 'up';
    await cluster.pass(3);
    expect([identity(cluster).copies, copy.pool!.of('data').length > 0]).toEqual([{ [third.name]: 'new' }, true]);
    cluster.breaks = 0;
    await cluster.pass(3);
    expect([identity(cluster).copies, copy.pool!.of('data')]).toEqual([{ [third.name]: 'current' }, []]);
  });

  it('delay the removal of an app with its volumes until their host has deleted them', async () => {
    const { cluster, home, copy } = await clusterWith();
    const step = vi.spyOn(copy, 'step');
    await cluster.round({ action: 'remove', volumes: true });
    step.mockImplementation(() => copy.containers.clear());
    await cluster.pass(10);
    expect([home.disk.size, cluster.app?.removing]).toEqual([0, true]);
    step.mockRestore();
    await until(cluster, () => cluster.app?.removed);
  });

  it('are a hint without pools, and a warning only if the manifest asks for them', async () => {
    const { cluster } = await clusterWith(['data'], {}, ({ machines }) => {
      for (const each of machines) each.pool = null;
    });
    expect([view(cluster).hint, warnings(cluster)]).toEqual([expect.stringContaining('has no pool'), []]);
    await cluster.deploy(['data'], { storage: { data: { copies: 2 } } });
    expect(warnings(cluster)).toMatchObject([{ kind: 'copy-missing' }]);
  });

  it('that have fallen behind are a warning, and take over only on the operator’s word', async () => {
    const { cluster, home, copy } = await clusterWith(['data'], { storage: { data: { failover: 'auto' } } });
    home.pool!.reports.set('data', { behind: { [copy.name]: true } });
    await cluster.round();
    expect(warnings(cluster)).toMatchObject([{ kind: 'copy-behind' }]);
    home.reboot();
    [home.link, cluster.roundMs] = ['off', 10_000];
    await cluster.pass(10);
    expect(cluster.home('data')).toBe(home);
    expect(cluster.lost()[0]?.text).toContain('stellwerk volumes move shop/db');
    expect(await move(cluster)).toMatchObject({ host: copy.name, dataUpTo: expect.any(Number) });
    await until(cluster, () => copy.holds('data'));
  });
});

describe('a move with data', () => {
  it.each(['copy', 'stop', 'promote'])('returns to the source if the target is lost in the phase %s', async (phase) => {
    const { cluster, home, third } = await clusterWith(['data', 'store']);
    await move(cluster, { host: third.name });
    await until(cluster, () => identity(cluster).moving?.phase === phase);
    third.link = 'off';
    await until(cluster, () => !identity(cluster).moving && home.holds('data'));
    expect(view(cluster)).toMatchObject({
      host: home.name,
      stayed: { text: `${third.name} is lost`, cause: { code: 'host-lost' } },
    });
    third.link = 'up';
    await cluster.pass(5);
    expect([cluster.lost(), cluster.holders()]).toEqual([[], [home]]);
  });

  it('is cancelled by a move to the source', async () => {
    const { cluster, home, third } = await clusterWith();
    await move(cluster, { host: third.name });
    await until(cluster, () => !home.holds('data'));
    expect(await move(cluster, { host: home.name })).toMatchObject({ note: `The move to ${third.name} is cancelled.` });
    await until(cluster, () => home.holds('data'));
  });

  it('does not happen with --force, which starts empty', async () => {
    const { cluster, copy } = await clusterWith();
    expect((await move(cluster, { host: copy.name, careful: false })).note).toContain('starts empty');
  });

  it('of a lost volume names the host with the copy instead of starting empty', async () => {
    const { cluster, home, copy, third } = await clusterWith();
    home.link = 'off';
    expect((await move(cluster, { host: third.name })).error).toContain(`but ${copy.name} has`);
    expect((await move(cluster, { lossless: true })).error).toContain('Its volume is lost');
    expect(cluster.lost()[0]?.text).toMatch(
      /Switch \w+ off first.* from its copy on \w+: stellwerk volumes move shop\/db$/s,
    );
  });

  it('of a volume whose disk is lost continues from the copy, as status advises', async () => {
    const { cluster, home, copy } = await clusterWith();
    home.reboot();
    home.disk = new Map();
    await cluster.pass(3);
    expect(cluster.lost()[0]?.text).toMatch(
      /is missing on .* continue from its copy on \w+: stellwerk volumes move shop\/db$/s,
    );
    expect(await move(cluster)).toMatchObject({ host: copy.name });
    await until(cluster, () => copy.holds('data'));
  });
});

describe('failover: auto', () => {
  it('is refused unless all volumes that belong together have it', async () => {
    const answer = await new PoolCluster(1).deploy(['data', 'store'], { storage: { data: { failover: 'auto' } } });
    expect(answer.error).toContain('for both or for neither');
  });

  it('announces the failover instead of advising a move', async () => {
    const { cluster, home, copy } = await clusterWith(['data'], { storage: { data: { failover: 'auto' } } });
    home.link = 'off';
    await until(cluster, () => cluster.lost().length > 0);
    expect(cluster.lost()[0]?.text).toBe(
      `shop/db waits for ${home.name}, which is lost and has its volume "data". It fails over automatically as soon as ${copy.name} can continue from its copy.`,
    );
  });

  it('leaves no lease when it is switched off, although another process of that release keeps running', async () => {
    const { cluster } = await clusterWith();
    await cluster.deploy(['data'], { storage: { data: { failover: 'auto' } } }, 'same');
    await cluster.pass(10);
    await cluster.deploy(['data'], { image: 'other' }, 'same');
    await cluster.pass(10);
    expect([Object.keys(cluster.app!.specs), cluster.app!.identities!.data!.lease]).toEqual([['r2', 'r3'], undefined]);
  });

  it('restarts the process under a lease when it is switched on', async () => {
    const { cluster, home } = await clusterWith();
    await cluster.deploy(['data'], { storage: { data: { failover: 'auto' } } });
    await cluster.pass(10);
    expect([...home.containers.values()].flatMap(({ mounts }) => mounts)).toMatchObject([
      { lease: expect.any(String) },
    ]);
  });
});

describe('a host that shuts down', () => {
  const auto = { storage: { data: { failover: 'auto' } } };
  function shutDown(machine: Machine) {
    const facts = machine.facts.bind(machine);
    machine.facts = () => ({ ...facts(), shutting_down: true });
  }

  it('hands a volume with failover: auto to its copy, and waits until that is complete', async () => {
    const { cluster, home, copy } = await clusterWith(['data'], auto);
    const written = [...writes(cluster)];
    shutDown(home);
    expect(awaitsHandover(cluster.state, home.id, 0)).toBe(true);
    await cluster.round();
    expect(awaitsHandover(cluster.state, home.id, limitsMs.handover)).toBe(false);
    await until(cluster, () => !awaitsHandover(cluster.state, home.id, 0));
    expect(copiedVolumes(cluster.state, home.id)).toEqual([]);
    home.link = 'off';
    await until(cluster, () => cluster.holders().includes(copy));
    expect([cluster.failovers, writes(cluster).slice(0, written.length)]).toEqual([0, written]);
  });

  it.each([
    ['without failover: auto', {}, false],
    ['if the host of the copy shuts down too', auto, true],
  ])('keeps the volume %s, and stops its process', async (_, more, isAll) => {
    const { cluster, home, copy } = await clusterWith(['data'], more);
    for (const machine of isAll ? [home, copy] : [home]) shutDown(machine);
    await cluster.pass(3);
    expect([cluster.home('data'), awaitsHandover(cluster.state, home.id, 0)]).toEqual([home, false]);
    expect(copiedVolumes(cluster.state, home.id)).toMatchObject([
      { volumes: ['shop/data'], containers: ['app@shop/db-r1-0.0'] },
    ]);
  });

  it('waits for the last transfer of a move whose programs the scheduler has not seen end', async () => {
    const { cluster, home, copy } = await clusterWith(['data'], auto);
    shutDown(home);
    await until(cluster, () => identity(cluster).moving?.phase === 'stop');
    expect(missingCopies(cluster.state, home.id, {}, 0)).toMatchObject([{ target: copy.name }]);
  });

  it('gives that as the reason for an instance that is not ready', async () => {
    const { cluster, home } = await clusterWith();
    const facts = { ...home.facts(), shutting_down: true, instances: {} } as const;
    home.facts = () => facts;
    await cluster.round();
    expect(cluster.app?.instances['db-r1-0']?.detail).toContain('its host shuts down');
  });

  it('waits for a copy from after the stop, but only briefly for one that fails', async () => {
    const { cluster, home, copy } = await clusterWith();
    const awaits = (upTo: number, problem: string | null, waitedMs: number) => {
      const notes = { 'shop/data': { upTo: null, sent: { [copy.name]: { upTo, problem, bytes: 0 } } } };
      return awaitsCopies(missingCopies(cluster.state, home.id, notes, 1_000), waitedMs);
    };
    const { failingCopy, copy: limit } = limitsMs;
    expect([awaits(1_001, null, 0), awaits(1_000, null, failingCopy), awaits(1_000, null, limit)]).toEqual([
      false,
      true,
      false,
    ]);
    expect([awaits(1_000, 'refused', 0), awaits(1_000, 'refused', failingCopy)]).toEqual([true, false]);
  });
});

describe('a rollback with data', () => {
  const migration = { prepare: programOf('second') };

  it('returns to the snapshot from before prepare', async () => {
    const { cluster } = await clusterWith();
    await cluster.deploy(['data'], migration, 'second');
    await until(cluster, () => cluster.app?.updates[0]?.outcome === 'done');
    expect(cluster.app?.updates[0]?.steps[0]).toMatchObject({ name: 'save', text: 'a snapshot of data' });
    const last = writes(cluster).at(-1);
    cluster.ledger('data').acceptedLoss = 2;
    expect(await cluster.round({ action: 'rollback', withData: true })).toMatchObject({
      release: 1,
      dataUpTo: expect.any(Number),
    });
    await until(cluster, () => cluster.app?.updates[0]?.outcome === 'done' && cluster.holders().length === 1);
    expect(writes(cluster)).not.toContain(last);
  });

  it('replaces the files again for a new request, but not for a repeated one', async () => {
    const { cluster } = await clusterWith();
    await cluster.deploy(['data'], migration, 'second');
    await until(cluster, () => cluster.app?.updates[0]?.outcome === 'done');
    async function generationAfter(token: string): Promise<number | undefined> {
      cluster.ledger('data').acceptedLoss = cluster.app!.identities!.data!.generation + 1;
      await cluster.round({ action: 'rollback', to: 1, withData: true, token });
      await until(cluster, () => cluster.app?.updates[0]?.outcome === 'done' && cluster.holders().length === 1);
      return cluster.app?.identities?.data?.generation;
    }
    expect([await generationAfter('a'), await generationAfter('a'), await generationAfter('b')]).toEqual([2, 2, 3]);
  });

  it('is refused after an update that has taken no snapshot', async () => {
    const { cluster } = await clusterWith();
    await cluster.deploy(['data']);
    expect((await cluster.round({ action: 'rollback', withData: true })).error).toContain(
      'No snapshot of the volume "data"',
    );
  });

  async function afterFailedSnapshot(
    more: object,
    wishes: object = {},
    answer: object = { failure: 'the pool is full' },
  ) {
    const { cluster, home } = await clusterWith();
    cluster.agentless.add(home);
    await cluster.round({ ...cluster.upload(releaseFrom({ db: ['data'], web: [] }, 'second', more)), ...wishes });
    await cluster.pass(3);
    expect(Object.values(cluster.app!.instances).map(({ process }) => process)).not.toContain('prepare');
    home.pool!.reports.set('data', {
      saved: { label: cluster.app!.updates[0]!.saving!.label, ...answer },
    });
    await until(cluster, () => cluster.app?.updates[0]?.outcome !== 'running');
    return cluster;
  }

  it.each([
    ['a migration', migration],
    ['another image', { processes: releaseFrom({ db: ['data'], web: ['data'] }, 'second').processes }],
  ])('is not needed after a snapshot has failed, because %s then gets no data', async (_, more) => {
    const { app } = await afterFailedSnapshot(more);
    const failure = { text: expect.stringMatching(/the pool is full.*add --allow-failed-snapshot/) };
    expect(app).toMatchObject({ release: 1, runs: 0, updates: { 0: { outcome: 'failed', failure } } });
    expect(Object.values(app!.instances).filter(({ release }) => release !== 1)).toEqual([]);
  });

  it('needs no snapshot of a volume with which no program has started', async () => {
    const { app } = await afterFailedSnapshot(migration, {}, { is_unused: true });
    expect([app?.updates[0]?.outcome, app?.updates[0]?.unsaved]).toEqual(['done', undefined]);
  });

  it('is refused after a failed snapshot that the user has allowed, which the update shows', async () => {
    const cluster = await afterFailedSnapshot(migration, { allowFailedSnapshot: true });
    expect(cluster.app?.updates[0]?.outcome).toBe('done');
    expect(cluster.app?.updates[0]?.unsaved).toBe('no snapshot of "data": the pool is full');
    expect((await cluster.round({ action: 'rollback', withData: true })).error).toContain('No snapshot');
  });
});

describe('a closed update', () => {
  /** No host can run it, so the update fails after its snapshot. */
  const failing = { prepare: { ...programOf('second'), labels: { lacking: 'yes' } } };
  const releaseWith = (more: object) => releaseFrom({ db: ['data'], web: [] }, 'second', more);

  async function begun(more: object, before = async (_: PoolCluster) => {}) {
    const { cluster } = await clusterWith();
    await before(cluster);
    const action = { ...cluster.upload(releaseWith(more)), closed: true };
    cluster.ledger('data').acceptedLoss = 2;
    return { cluster, action, answer: await cluster.round(action) };
  }

  async function ended(cluster: PoolCluster) {
    for (let rounds = 0; cluster.app?.closed || cluster.app?.updates[0]?.outcome === 'running'; rounds++) {
      expect(rounds).toBeLessThan(80);
      await cluster.round();
    }
    await until(cluster, () => cluster.holders().length === 1);
    expect(JSON.stringify(cluster.schedule.nodes)).not.toContain('offline');
    return { release: cluster.app?.release, generation: identity(cluster).generation };
  }

  it('takes its snapshot after a stop, and runs no program that can reach or be reached', async () => {
    const { cluster, action } = await begun({});
    expect(await cluster.round(action)).toMatchObject({ release: 2 });
    await until(cluster, () => cluster.app?.updates[0]?.saving);
    expect(Object.values(cluster.app?.instances ?? {}).filter(({ leaving }) => leaving)).toEqual([]);
    await until(cluster, () => cluster.holders().length === 1);
    expect(JSON.stringify(cluster.schedule.nodes)).toContain('"offline":true');
    expect(cluster.app?.closed).toMatchObject({ step: 'updating' });
    expect(cluster.app?.closed?.is_doubtful).toBeUndefined();
    expect(await ended(cluster)).toEqual({ release: 2, generation: 1 });
  });

  it('returns the data after a failure', async () => {
    expect(await ended((await begun(failing)).cluster)).toEqual({ release: 1, generation: 2 });
  });

  it.each(['resume', 'start'])('leaves the data to a person after the action %s', async (action) => {
    const { cluster } = await begun(failing);
    await cluster.round({ action });
    expect(await ended(cluster)).toEqual({ release: 1, generation: 1 });
    expect(await cluster.round({ action: 'rollback', withData: true })).not.toMatchObject({ code: 'unavailable' });
  });

  it('stays open, and leaves the data, if a host may still pass requests on', async () => {
    const { cluster, answer } = await begun(failing, async (cluster) => {
      const idle = cluster.machines.find((each) => each !== cluster.home('data') && each !== cluster.machines[0]);
      if (idle) idle.link = 'cut';
      await cluster.pass(3);
    });
    expect(answer).toMatchObject({ note: expect.stringContaining('does not answer') });
    expect(await ended(cluster)).toEqual({ release: 1, generation: 1 });
  });
});

describe('a volume whose host may only be cut off', () => {
  const unconfirmed = (cluster: PoolCluster, more: object = {}) => move(cluster, { off: [], ...more });

  it('continues elsewhere in no way until the operator has named that host as off', async () => {
    const { cluster, home, copy, third } = await clusterWith();
    home.link = 'cut';
    await cluster.pass(2);
    const snapshots = { data: copy.pool!.of('data').at(-1)!.id };
    const refusal = { code: 'may-run', host: home.name };
    for (const more of [{}, { host: third.name, data: 'empty' }, { off: [third.name] }, { off: true }])
      expect(await unconfirmed(cluster, more)).toMatchObject(refusal);
    expect(await cluster.round({ action: 'promote', host: copy.name, snapshots })).toMatchObject(refusal);
    expect(cluster.lost()[0]?.text).toContain('--host-is-off');
    expect(await move(cluster, { off: [home.name] })).toMatchObject({ host: copy.name });
  });

  it('needs no confirmation with a lease', async () => {
    const { cluster, home, copy } = await clusterWith(['data'], { storage: { data: { failover: 'auto' } } });
    home.link = 'cut';
    expect(await unconfirmed(cluster)).toMatchObject({ host: copy.name });
  });

  it.each([true, false])('needs none after a shutdown only if the program has ended: %s', async (hasEnded) => {
    const { cluster, home } = await clusterWith();
    const facts = home.facts();
    const volumes = { 'shop/data': { ...facts.volumes!['shop/data']!, ...(hasEnded && { busy: undefined }) } };
    home.facts = () => ({ ...facts, volumes, shutting_down: true }) as never;
    await cluster.round();
    home.link = 'off';
    await cluster.pass(2);
    expect(cluster.lost()[0]?.text.includes('off first')).toBe(!hasEnded);
    expect((await unconfirmed(cluster)).code).toBe(hasEnded ? undefined : 'may-run');
  });

  it.each([true, false])('needs none after a stop only if its host has confirmed that: %s', async (isEarly) => {
    const { cluster, home } = await clusterWith();
    if (!isEarly) home.link = 'cut';
    await cluster.round({ action: 'scale', process: 'db', instances: 0 });
    await cluster.pass(10);
    home.link = 'cut';
    expect((await unconfirmed(cluster)).code).toBe(isEarly ? undefined : 'may-run');
  });
});

describe('a holder that cannot rule out a reset', () => {
  const branches = [{ id: 'first', from: 1 }];

  async function withoutCopy() {
    const found = await clusterWith();
    const { cluster, home, copy } = found;
    const { id, generation } = identity(cluster);
    const report = async (facts: object) => {
      home.pool!.reports.set('data', facts);
      await cluster.pass(4);
    };
    /** What the host concludes after a boot from a disk with this last snapshot. */
    function boot(lineage: object, verdict?: Verdict) {
      const snapshots = [{ id: 's', volume: { id, generation }, lineage }];
      const list = {
        volumes: { 'shop/data': { live: { last: 's', identity: { id, generation } }, snapshots } },
      } as never;
      const asked = dueOrders(cluster.state, home.id, true).map((order) => ({ order, verdict }));
      const inquiry = { asked, list, waitedMs: 0, isBooting: true, isConfirmed: true };
      return { starts: mayStart(cluster.state, inquiry), verdicts: verdictsOn(cluster.state, 'shop/data', inquiry) };
    }
    await report({ history: { generation, number: 7, branches } });
    expect(identity(cluster).witness).toBeUndefined();
    copy.link = 'off';
    await cluster.pass(2);
    return { ...found, report, boot };
  }

  it('starts at once only with the files that the schedule has witnessed', async () => {
    const { boot } = await withoutCopy();
    const later = (from: number) => ({ number: from, branches: [...branches, { id: 'second', from }] });
    const disks = [{ number: 7, branches }, later(8), { number: 6, branches }, later(7)];
    expect(disks.map((each) => boot(each).starts)).toEqual([true, true, false, false]);
  });

  it('keeps its lost copy and the witness, lets other programs start, and continues when the copy accepts', async () => {
    const { cluster, home, copy, report, boot } = await withoutCopy();
    const [old, { generation }] = [{ number: 6, branches }, identity(cluster)];
    cluster.nowMs += 300_000;
    await report({ history: { generation, ...old }, verdicts: { generation, copies: {} } });
    expect(identity(cluster)).toMatchObject({ copies: { [copy.name]: 'current' }, witness: { number: 7 } });
    const facts = home.facts.bind(home);
    home.facts = () => ({ ...facts(), instances: {} });
    await report({ verdicts: boot(old).verdicts });
    home.facts = facts;
    expect([cluster.holders().length, boot(old).starts]).toEqual([0, true]);
    expect(cluster.lost()[0]?.text).toMatch(
      `not reset, continue with its folder: stellwerk volumes move shop/db ${home.name} --use-copy`,
    );
    expect((await move(cluster, { host: home.name })).code).toBe('needs-consent');
    await report({ verdicts: boot(old, 'accepted').verdicts });
    await until(cluster, () => home.holds('data'));
  });

  it('reports the returning copy only if the folder lacks its writes, and then together with its set', async () => {
    const { cluster, home, copy, report, boot } = await withoutCopy();
    const { id, generation } = identity(cluster);
    await report({ history: { generation, number: 6, branches }, verdicts: boot({ number: 6, branches }).verdicts });
    const atMs = cluster.nowMs;
    await move(cluster, { host: home.name, data: 'copy' });
    await until(cluster, () => home.holds('data') && !identity(cluster).claim);
    const held = (number: number) => ({
      snapshots: [
        {
          id: `s${number}`,
          atMs,
          volume: { id, generation },
          lineage: { number, branches },
          holds: ['copy 1'],
          marks: [],
        },
      ],
    });
    expect(missedCopies(cluster.state, copy.id, { 'shop/data': held(6) } as never)).toEqual([]);

    const state = structuredClone(cluster.state);
    Object.assign(state.apps.shop!.volumes, { idle: home.name });
    Object.assign(state.apps.shop!.identities!, { idle: identity(cluster) });
    expect(missedCopies(state, copy.id, { 'shop/data': held(7), 'shop/idle': held(2) } as never)).toMatchObject([
      { snapshot: 's7', fork: { snapshot: 'none' } },
      { snapshot: 's2', fork: { snapshot: 's2' } },
    ]);
    copy.link = 'up';
    await until(cluster, () => identity(cluster).missed_copies === undefined);
  });

  it('continues with its folder on request', async () => {
    const { cluster, home, report, boot } = await withoutCopy();
    await report({ verdicts: boot({ number: 6, branches }).verdicts });
    expect(identity(cluster).lost).toBe('outdated');
    await move(cluster, { host: home.name, data: 'copy' });
    await until(cluster, () => home.holds('data') && !identity(cluster).claim);
    expect(identity(cluster).lost).toBeUndefined();
  });
});

describe('a holder that is behind its copy', () => {
  async function behind() {
    const found = await clusterWith();
    const { cluster, home, copy } = found;
    const say = async (verdict: 'ahead' | 'accepted' | null, generation = identity(cluster).generation) => {
      home.pool!.reports.set('data', verdict ? { verdicts: { generation, copies: { [copy.name]: verdict } } } : {});
      await cluster.pass(4);
    };
    await say('ahead');
    return { ...found, say };
  }

  it('stays lost after a restart of its agent, and offers the copy and the folder with what they lose', async () => {
    const { cluster, home, copy, say } = await behind();
    await say(null);
    expect(identity(cluster)).toMatchObject({ lost: 'outdated', ahead: { [copy.name]: true } });
    expect(lostVolumes(cluster.app!, { hosts: cluster.state.hosts })[0]?.text).toMatch(
      new RegExp(
        `older on ${home.name} than its copy on ${copy.name}.*from its copy.*without the writes.*--use-copy`,
        's',
      ),
    );
    expect((await move(cluster, { host: home.name })).error).toContain('outdated');
    expect(dueOrders(cluster.state, home.id)).toMatchObject([{ target: copy.name, isUnused: true }]);
  });

  it('is sound again when its newer disk is back', async () => {
    const { cluster, say } = await behind();
    await say('accepted');
    expect([identity(cluster).lost, identity(cluster).ahead]).toEqual([undefined, undefined]);
  });

  it('continues with its folder on request, whatever it still reports of the former generation', async () => {
    const { cluster, home, say } = await behind();
    const { generation } = identity(cluster);
    await move(cluster, { host: home.name, data: 'copy' });
    await say('ahead', generation);
    expect(identity(cluster)).toMatchObject({ generation: generation + 1, host: home.name });
    expect(identity(cluster).lost).toBeUndefined();
  });

  it('advises to wait for the lost host of the copy, which later keeps what the volume has continued without', async () => {
    const { cluster, home, copy, third } = await behind();
    const { id, generation } = identity(cluster);
    const held = { id: 'held', atMs: cluster.nowMs, volume: { id, generation }, holds: ['copy 1'], marks: [] };
    copy.link = 'off';
    await cluster.pass(2);
    expect(lostVolumes(cluster.app!, { hosts: cluster.state.hosts })[0]?.text).toMatch(
      new RegExp(`bring ${copy.name} back.*--use-copy`, 's'),
    );
    await move(cluster, { host: home.name, data: 'copy' });
    await until(cluster, () => home.holds('data') && !identity(cluster).claim);
    const missedOn = ({ id: hostId }: Machine, snapshot: object = held) =>
      missedCopies(cluster.state, hostId, { 'shop/data': { snapshots: [snapshot] } } as never);
    expect(missedOn(copy)).toMatchObject([{ volume: 'shop/data', snapshot: 'held' }]);
    expect(missedOn(third)).toEqual([]);
    expect(missedOn(copy, { ...held, volume: { id, generation: generation + 1 } })).toEqual([]);
    expect(missedOn(copy, { ...held, marks: [{ reason: 'diverged' }] })).toEqual([]);
  });

  it('lets no program start until the schedule has withdrawn it, or all copies have accepted it', async () => {
    const { cluster, home } = await clusterWith();
    const [order] = dueOrders(cluster.state, home.id, true);
    const starts = (verdict: Verdict | undefined, waitedMs = 0) =>
      mayStart(cluster.state, { asked: [{ order: order!, verdict }], list: null, waitedMs });
    expect([starts('accepted'), starts(undefined), starts(undefined, verdictMs), starts('ahead', verdictMs)]).toEqual([
      true,
      false,
      false,
      false,
    ]);
  });

  it('runs on a replacement whose keeper never answers, and says meanwhile what it waits for', async () => {
    const { cluster, home } = await clusterWith();
    const next = new Machine('replacement', home.name, cluster);
    next.disk = home.disk;
    cluster.machines[cluster.machines.indexOf(home)] = next;
    await cluster.pass(2);
    expect(lostVolumes(cluster.app!, { hosts: cluster.state.hosts })[0]?.text).toContain('for its keeper');
    cluster.nowMs += preparationMs;
    await until(cluster, () => next.holds('data'));
  });

  it('does not wait for its keeper if the host of its only copy is lost', async () => {
    const { cluster, home, copy } = await clusterWith();
    copy.link = 'off';
    await cluster.round();
    expect(canAsk(cluster.state, home.id, null)).toBe(true);
  });

  it('asks its copy before the start, however slowly the machine that replaces it reports', async () => {
    const { cluster, home, copy } = await clusterWith();
    const next = new Machine('replacement', home.name, cluster);
    [next.disk, next.pool] = [home.disk, new Pool(next, cluster)];
    const list = { volumes: { 'shop/data': { live: { identity: { id: identity(cluster).id } } } } } as never;
    const waits = () => [null, list].map((each) => !canAsk(cluster.state, next.id, each));
    expect(waits()).toEqual([true, true]);

    cluster.machines[cluster.machines.indexOf(home)] = next;
    const facts = next.facts.bind(next);
    for (const lacking of [{ volumes: undefined, instances: undefined, keeper: undefined }, { keeper: undefined }]) {
      next.facts = () => ({ ...facts(), ...lacking });
      await cluster.pass(2);
      expect(Object.keys(identity(cluster).copies ?? {})).toEqual([copy.name]);
      expect(waits()).toEqual([true, true]);
    }
    expect(canAsk(cluster.state, next.id, { volumes: {} } as never)).toBe(true);

    next.facts = facts;
    await cluster.round();
    expect(waits()).toEqual([true, false]);
    expect(dueOrders(cluster.state, next.id, true)).toMatchObject([{ target: copy.name }]);
  });
});

import { describe, expect, it } from 'vitest';
import { Timeline } from '../../src/agent/events/timeline.ts';
import { watchApps } from '../../src/agent/events/watch-apps.ts';
import type { LogFacts } from '../../src/apps/model/durability.ts';
import { appsStateOf } from '../../src/apps/model/state.ts';
import { waitingOf } from '../../src/apps/storage/durability/waiting.ts';
import { logWarnings, receiverHints } from '../../src/apps/storage/model/durability-view.ts';
import { lostVolumes } from '../../src/apps/storage/model/volume-view.ts';
import type { Machine } from './data-model/machine.ts';
import { PoolCluster } from './data-model/pool-cluster.ts';
import { releaseFrom } from './data-model/sequence.ts';

const storage = (durability?: string, more: object = {}) => ({
  storage: { data: { durability, log: true, ...more } },
});

/** Its hosts confirm each epoch at once, unless `reports` says otherwise. */
class Durable extends PoolCluster {
  readonly reports = new Map<Machine, LogFacts>();

  constructor() {
    super(1);
    this.roundMs = 3_000;
    for (const machine of this.machines) {
      const usual = machine.facts.bind(machine);
      machine.facts = () => {
        const { log, host, basis, away } = appsStateOf(machine.schedule)?.apps.shop?.identities?.data ?? {};
        const own = {
          ...(basis && { sealed: basis.epoch, promoted: basis.epoch, won: basis.won }),
          ...(host === machine.name && { confirmed: log?.epoch }),
          ...(log?.host === machine.name && { received: log.epoch, unheard: away && log.epoch }),
        };
        return { ...usual(), logs: { 'shop/data': { ...own, ...this.reports.get(machine) } } };
      };
    }
  }

  get identity() {
    return this.app!.identities!.data!;
  }

  get log() {
    return this.identity.log!;
  }

  get warnings() {
    return logWarnings(this.app!);
  }

  get roles() {
    const [holder, receiver] = [this.home('data')!, this.machines.find(({ name }) => name === this.log.host)!];
    return { holder, receiver, third: this.machines.find((each) => each !== holder && each !== receiver)! };
  }

  async until(isDone: () => unknown): Promise<void> {
    for (let rounds = 0; !isDone(); rounds++) {
      expect(rounds).toBeLessThan(40);
      await this.round();
    }
  }

  synchronous(): Promise<void> {
    return this.until(() => this.identity.log?.state === 'synchronous');
  }
}

async function protectedCluster(mode?: string, more?: object) {
  const cluster = new Durable();
  await cluster.deploy(['data'], storage(mode, more));
  await cluster.synchronous();
  return { cluster, ...cluster.roles, epoch: cluster.log.epoch };
}

describe('durability', () => {
  it.each<[string, (cluster: Durable) => unknown, string[]]>([
    ['needs at least 3 hosts. The cluster has 2', ({ machines }) => machines.pop(), ['data']],
    [
      'Run "stellwerk pool convert" on h3',
      ({ machines }) => {
        const { pool } = machines[2]!;
        pool!.facts = () => ({ volumes: {}, obstacle: 'it has no pool' });
      },
      ['data'],
    ],
    [
      'no second host could take it over (h2: drained; h3: drained)',
      ({ drained }) => drained.add('h2').add('h3'),
      ['data'],
    ],
    ['together with another volume', () => {}, ['data', 'store']],
  ])('is refused with: %s', async (text, change, volumes) => {
    const cluster = new Durable();
    change(cluster);
    expect((await cluster.deploy(volumes, storage('synchronous'))).error).toContain(text);
  });

  it.each<[string, (cluster: Durable) => unknown, string[], object]>([
    ['on two hosts', ({ machines }) => machines.pop(), ['data'], storage()],
    ['with the value off', () => {}, ['data'], storage('off')],
    ['without a copy', () => {}, ['data'], storage(undefined, { copies: 0 })],
    ['beside another volume', () => {}, ['data', 'store'], storage()],
  ])('is not the default %s', async (_, change, volumes, more) => {
    const cluster = new Durable();
    change(cluster);
    expect((await cluster.deploy(volumes, more)).error).toBeUndefined();
    await cluster.pass(5);
    expect([cluster.identity.log, cluster.holders().length]).toEqual([undefined, 1]);
  });

  it('begins with the third host and ends without it, and neither restarts the database', async () => {
    const cluster = new Durable();
    const third = cluster.machines.pop()!;
    await cluster.deploy(['data'], storage());
    const { instances } = cluster.app!;
    cluster.machines.push(third);
    await cluster.synchronous();
    expect(cluster.identity.lease).toBeUndefined();
    cluster.machines.pop();
    await cluster.until(() => cluster.identity.log === undefined);
    expect(cluster.app!.instances).toEqual(instances);
  });

  it('fails over after the removal of the lost host, which leaves two', async () => {
    const { cluster, holder, receiver } = await protectedCluster();
    cluster.machines.splice(cluster.machines.indexOf(holder), 1);
    await cluster.until(() => cluster.identity.host === receiver.name);
    expect(cluster.identity.recovered).toMatchObject({ whole: true });
    await cluster.until(() => cluster.holders().includes(receiver) && cluster.identity.log === undefined);
  });

  it.each<[string, object, LogFacts]>([
    ['while the receiver hears the database', {}, { unheard: undefined }],
    ['with failover: manual', { manualFailover: true }, {}],
  ])('does not fail over %s', async (_, more, report) => {
    const { cluster, holder, receiver } = await protectedCluster(undefined, more);
    cluster.reports.set(receiver, report);
    holder.link = 'off';
    await cluster.pass(25);
    expect(cluster.identity).toMatchObject({ host: holder.name, log: { state: 'synchronous' } });
  });

  it('starts after a failover only when a majority has sealed the epoch', async () => {
    const { cluster, holder, receiver, third } = await protectedCluster();
    cluster.reports.set(third, { sealed: undefined });
    holder.link = 'off';
    holder.reboot();
    await cluster.pass(15);
    expect([cluster.identity.host, cluster.identity.basis?.won, cluster.holders()]).toEqual([
      receiver.name,
      undefined,
      [],
    ]);
    cluster.reports.clear();
    await cluster.until(() => cluster.holders().includes(receiver));
    expect(cluster.identity.unstopped).toBeUndefined();
  });

  it.each(['confirmed', 'received'] as const)('is not synchronous while no host reports "%s"', async (fact) => {
    const cluster = new Durable();
    for (const machine of cluster.machines) cluster.reports.set(machine, { [fact]: undefined });
    await cluster.deploy(['data'], storage());
    expect(cluster.warnings).toMatchObject([{ kind: 'commits-unprotected', isTransient: true }]);
    cluster.reports.clear();
    await cluster.synchronous();
    await cluster.pass(2);
    const before = cluster.schedule;
    await cluster.pass(3);
    expect([cluster.warnings, cluster.schedule]).toEqual([[], before]);
  });

  it('fails over to the receiver, also past a newer copy', async () => {
    const { cluster, holder, receiver, third, epoch } = await protectedCluster('synchronous', { copies: 2 });
    await cluster.until(() => cluster.identity.copies?.[third.name] === 'current');
    receiver.link = 'off';
    await cluster.round();
    [holder.link, receiver.link] = ['off', 'up'];
    holder.reboot();
    await cluster.until(() => cluster.identity.host !== holder.name);
    expect(cluster.identity).toMatchObject({
      host: receiver.name,
      replay: { epoch },
      basis: { epoch },
      recovered: { whole: true },
    });
    expect([cluster.identity.forks, cluster.identity.formers]).toEqual([undefined, { [holder.id]: 'replayed' }]);
    await cluster.until(() => cluster.holders().includes(receiver));
    expect([cluster.identity.basis, cluster.identity.replay]).toEqual([undefined, undefined]);
    await cluster.synchronous();
    expect(cluster.log.epoch).toBeGreaterThan(epoch);
  });

  it('does not fail over with a released log, and the operator is told what may be missing', async () => {
    const { cluster, holder, receiver, third, epoch } = await protectedCluster();
    holder.link = 'off';
    cluster.reports.set(third, { released: epoch });
    await cluster.pass(25);
    expect(cluster.identity).toMatchObject({ host: holder.name, log: { state: 'unprotected' } });
    expect(JSON.stringify(lostVolumes(cluster.app!, { hosts: cluster.state.hosts }))).toContain(
      'does not fail over by itself',
    );
    expect((await cluster.round({ action: 'move', process: 'db', off: cluster.off })).note).toContain(
      'may not have received',
    );
    expect([cluster.identity.host, cluster.identity.replay, cluster.identity.basis]).toEqual([
      receiver.name,
      { generation: 1 },
      undefined,
    ]);
  });

  it.each<[string, (epoch: number) => LogFacts]>([
    ['its log may lack commits', (released) => ({ released })],
    ['its log is damaged', (epoch) => ({ failed: { epoch, why: 'damaged' } })],
  ])('takes a failover back because %s', async (text, report) => {
    const { cluster, holder, receiver, epoch } = await protectedCluster();
    holder.link = 'off';
    await cluster.until(() => cluster.identity.basis);
    cluster.reports.set(receiver, report(epoch));
    await cluster.round();
    expect(cluster.identity).toMatchObject({ host: holder.name, claim: 'keep', stayed: { text } });
    holder.link = 'up';
    await cluster.until(() => !cluster.identity.claim && cluster.log.state === 'synchronous');
    await cluster.until(() => cluster.holders().includes(holder));
  });

  it('starts after a failover only when a majority knows that it is final', async () => {
    const { cluster, holder, receiver, third, epoch } = await protectedCluster();
    cluster.reports.set(third, { won: undefined });
    holder.link = 'off';
    holder.reboot();
    await cluster.until(() => cluster.identity.basis?.won);
    cluster.reports.set(third, { won: undefined, released: epoch });
    await cluster.pass(5);
    expect([cluster.identity.host, cluster.holders()]).toEqual([receiver.name, []]);
    cluster.reports.clear();
    await cluster.until(() => cluster.holders().includes(receiver));
  });

  it('lets a majority confirm a final failover to each new leader, because the former may have taken it back', async () => {
    const { cluster, holder, receiver, third } = await protectedCluster();
    cluster.reports.set(third, { won: undefined });
    holder.link = 'off';
    holder.reboot();
    await cluster.until(() => cluster.identity.basis?.won);
    await cluster.pass(2);
    const takenBackAtMs = cluster.nowMs;
    cluster.epoch += 2;
    cluster.reports.set(third, { won: cluster.identity.basis?.won });
    await cluster.pass(3);
    expect(cluster.holders()).toEqual([]);
    expect(cluster.app?.changed).toBeGreaterThan(takenBackAtMs);
    cluster.reports.clear();
    await cluster.until(() => cluster.holders().includes(receiver));
  });

  it('runs from a restored backup on a host without a pool', async () => {
    const { cluster, receiver } = await protectedCluster('synchronous');
    const snapshot = receiver.pool!.of('data').at(-1)!.id;
    const facts = receiver.pool!.facts.bind(receiver.pool);
    receiver.pool!.facts = () => ({ ...facts(), obstacle: 'it has no pool' });
    cluster.ledger('data').acceptedLoss = 2;
    const answer = await cluster.round({
      action: 'promote',
      host: receiver.name,
      snapshots: { data: snapshot },
      off: cluster.off,
    });
    expect(answer.error).toBeUndefined();
    await cluster.until(() => cluster.holders().includes(receiver));
    expect(cluster.log.state).toBe('unprotected');
  });

  it('still uses the received log after a failover was taken back', async () => {
    const { cluster, holder, receiver, epoch } = await protectedCluster();
    holder.link = 'off';
    await cluster.until(() => cluster.identity.basis);
    cluster.reports.set(receiver, { failed: { epoch, why: 'damaged' } });
    await cluster.pass(3);
    expect((await cluster.round({ action: 'move', process: 'db', off: cluster.off })).note).toContain(
      'may not have received',
    );
    expect([cluster.identity.host, cluster.identity.replay]).toEqual([receiver.name, { generation: 1 }]);
  });

  it('does not fail over after the hosts that may have released the log were removed', async () => {
    const { cluster, holder, receiver } = await protectedCluster();
    cluster.machines.splice(0, 3, receiver);
    await cluster.pass(25);
    expect(cluster.identity).toMatchObject({ host: holder.name, log: { ended: { why: 'unchecked' } } });
    expect((await cluster.round({ action: 'move', process: 'db', off: cluster.off })).note).toContain(
      'may not have received',
    );
  });

  it.each<[string, (found: Awaited<ReturnType<typeof protectedCluster>>) => unknown]>([
    [
      'could not run the database',
      ({ cluster, receiver, third }) => cluster.drained.add(receiver.name).add(third.name),
    ],
    ['switches off synchronous_commit', ({ cluster, holder }) => cluster.reports.set(holder, { lax: true })],
  ])('warns with: %s', async (text, change) => {
    const found = await protectedCluster('strict');
    expect(receiverHints(found.cluster.app!)).toEqual([`${found.receiver.name} has all commits of the volume "data".`]);
    change(found);
    await found.cluster.pass(3);
    expect(found.cluster.warnings).toMatchObject([
      { kind: 'commits-unprotected', text: expect.stringContaining(text) },
    ]);
  });

  it('reports a lost receiver, and finds another one', async () => {
    const { cluster, holder, receiver, third, epoch } = await protectedCluster();
    const timeline = new Timeline();
    const replica = { publish: timeline.merge.bind(timeline), isRecorder: () => true };
    const see = watchApps({ timeline, replica, compare: async () => null, nowMs: () => cluster.nowMs });
    await see(cluster.state);
    receiver.link = 'off';
    cluster.reports.set(holder, { released: epoch });
    await cluster.round();
    expect(cluster.warnings).toMatchObject([{ kind: 'commits-unprotected', isTransient: false }]);
    await see(cluster.state);
    expect(timeline.find({ kinds: ['durability'] }).events.map(({ level }) => level)).toEqual(['good', 'warning']);
    await cluster.synchronous();
    await cluster.pass(2);
    expect([cluster.log.host, cluster.identity.copies]).toEqual([third.name, { [third.name]: 'current' }]);
  });

  it('leaves a receiver that is drained', async () => {
    const { cluster, receiver, third } = await protectedCluster();
    cluster.drained.add(receiver.name);
    await cluster.until(() => cluster.log.host === third.name && cluster.log.state === 'synchronous');
  });

  it('pauses longer after each receiver that fails', async () => {
    const { cluster } = await protectedCluster();
    const epochs = new Set<number>();
    for (let rounds = 0; rounds < 40; rounds++) {
      const { epoch, host } = cluster.log;
      if (host !== undefined) epochs.add(epoch);
      for (const machine of cluster.machines) cluster.reports.set(machine, { failed: { epoch, why: 'full' } });
      await cluster.round();
    }
    expect(epochs.size).toBeLessThan(9);
  });

  it('with strict finds a receiver soon after a repair, and names the refusal until then', async () => {
    const { cluster } = await protectedCluster('strict', { copies: 2 });
    for (let rounds = 0; rounds < 40; rounds++) {
      const { epoch } = cluster.log;
      for (const machine of cluster.machines) cluster.reports.set(machine, { failed: { epoch, why: 'refused' } });
      await cluster.round();
    }
    expect(cluster.warnings[0]?.text).toContain('pg_hba.conf');
    cluster.reports.clear();
    await cluster.pass(4);
    expect(cluster.log.state).toBe('synchronous');
  });

  it('with strict says that commits wait, and takes the other copy', async () => {
    const { cluster, holder, receiver, third } = await protectedCluster('strict', { copies: 2 });
    expect(waitingOf(cluster.app!, ['data'])).toBe('always');
    receiver.link = 'off';
    cluster.reports.set(holder, { stalled: true });
    await cluster.round();
    expect(cluster.warnings).toMatchObject([{ kind: 'commits-waiting' }]);
    await cluster.until(() => cluster.log.host === third.name);
  });

  it('with strict does not let commits wait in a drill', async () => {
    const { cluster, holder } = await protectedCluster('strict');
    const usual = holder.facts.bind(holder);
    holder.facts = () => ({ ...usual(), drill: true });
    await cluster.round();
    expect(waitingOf(cluster.app!, ['data'])).toBe('guarded');
  });

  it('ends only when the database has stopped waiting', async () => {
    const { cluster, holder } = await protectedCluster();
    cluster.reports.set(holder, { confirmed: undefined });
    await cluster.round(cluster.upload(releaseFrom({ db: ['data'], web: [] }, 'next', storage('off') as object)));
    await cluster.pass(8);
    expect([cluster.log.state, waitingOf(cluster.app!, ['data'])]).toEqual(['ending', 'never']);
    cluster.reports.clear();
    await cluster.until(() => cluster.identity.log === undefined);
  });
});

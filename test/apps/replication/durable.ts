// One seed gives one run of a database with synchronous commits, which has no lease. Its scheduler fails over whenever the schedule says that the log is
// synchronous, also if hosts report otherwise, because safety must rest on their votes. ../scheduler-durability.test.ts
// tests the real one.
import type { LogBasis, LogFacts, LogReplay, LogState } from '../../../src/apps/model/durability.ts';
import type { AppsState } from '../../../src/apps/model/state.ts';
import type { VolumeState } from '../../../src/apps/model/volume-state.ts';
import { type Fault, faultsOf, maxFaultMs } from './faults.ts';
import { Host, type Variant } from './host.ts';
import { completeCopyOn, Scheduler } from './scheduler.ts';
import { volumes, World } from './world.ts';

const [volume] = volumes;
const [calmMs, faultsMs, recoveryMs, tickMs] = [50_000, 200_000, 130_000, 500];
const [maxWaitMs, maxStaleMs] = [15_000, 30_000];

class DurableScheduler extends Scheduler {
  log: LogState = { epoch: 1, state: 'unprotected', since: 0 };
  /** It does not look at the released epochs until then. */
  blindUntilMs = 0;
  /** These hosts follow a leader that has missed all later schedules. */
  readonly misled = new Map<Host, AppsState>();
  readonly #world: World;
  readonly #hosts: readonly Host[];
  readonly #isStrict: boolean;
  #failover: { readonly replay: LogReplay; readonly basis: LogBasis; readonly former: Host } | undefined;
  #logGeneration = 1;
  #epochs = 1;
  /** The states of the log in this generation. */
  #earlier: LogState[] = [];

  constructor(world: World, hosts: readonly Host[], isStrict: boolean) {
    super(world, hosts);
    [this.#world, this.#hosts, this.#isStrict] = [world, hosts, isStrict];
  }

  get receiver(): Host | undefined {
    return this.#hosts.find(({ name }) => name === this.log.host);
  }

  override get isSteady(): boolean {
    return super.isSteady && this.#failover === undefined;
  }

  override failOver(): void {
    const { receiver, holder, log, generation } = this;
    const copy = receiver && this.majority().includes(receiver) && completeCopyOn(receiver, generation);
    if (!copy || !this.isSteady || log.state !== 'synchronous' || this.#facts(receiver).received !== log.epoch) return;
    const [replay, basis] = [
      { generation, epoch: log.epoch },
      { epoch: log.epoch, generation, from: holder.name },
    ];
    this.#failover = { replay, basis, former: holder };
    this.handOver(receiver, copy, 'diverged');
  }

  /** The next leader has missed the last schedules. */
  changeLeader(): void {
    this.log = this.#earlier.findLast(({ state }) => state === 'synchronous') ?? this.log;
    this.blindUntilMs = Math.max(this.blindUntilMs, this.#world.time.nowMs() + this.#world.between(0, 10_000));
  }

  override round(): void {
    if (this.#failover !== undefined) this.#followFailover(this.#failover.former, this.#failover.basis);
    if (this.isSteady && this.#logGeneration === this.generation) this.#tend();
    super.round();
  }

  protected override scheduleFor(host: Host, present: AppsState): AppsState {
    return this.misled.get(host) ?? present;
  }

  protected override extend(name: string): Partial<VolumeState> {
    if (this.#logGeneration !== this.generation) {
      this.#begin(undefined);
      [this.#logGeneration, this.#earlier] = [this.generation, []];
    }
    const { replay, basis } = this.#failover ?? {};
    const log = { ...this.log, ...(this.#isStrict && { strict: true as const }) };
    // Both volumes stay with their former holder while the failover can be taken back.
    if (name !== volume) return basis ? { basis } : {};
    return { log, ...(replay && basis && { replay, basis }) };
  }

  #facts(host: Host | undefined): LogFacts {
    return (host && this.majority().includes(host) && host.agent?.durability.facts()?.[volume]) || {};
  }

  #isReleased(epoch: number): boolean {
    const isBlind = this.#world.time.nowMs() < this.blindUntilMs;
    return !isBlind && this.#hosts.some((host) => (this.#facts(host).released ?? 0) >= epoch);
  }

  #begin(host: Host | undefined): void {
    this.#earlier.push(this.log);
    const since = this.#world.time.nowMs();
    this.log = { epoch: ++this.#epochs, state: 'unprotected', since, ...(host && { host: host.name }) };
  }

  #tend(): void {
    const { log, receiver } = this;
    const able = this.targets.filter((each) => this.majority().includes(each) && completeCopyOn(each, this.generation));
    const [own, holder] = [this.#facts(receiver), this.#facts(this.holder)];
    const isOver =
      !receiver ||
      !this.targets.includes(receiver) ||
      own.failed?.epoch === log.epoch ||
      this.#isReleased(log.epoch) ||
      (!able.includes(receiver) && able.length > 0 && (holder.stalled || log.state !== 'synchronous'));
    if (isOver && (receiver || able.length > 0)) this.#begin(able.length > 0 ? this.#world.pick(able) : undefined);
    else if (log.state !== 'synchronous' && holder.confirmed === log.epoch && own.received === log.epoch)
      this.log = { ...log, state: 'synchronous' };
  }

  #followFailover(former: Host, basis: LogBasis): void {
    const votes = this.#hosts.filter((host) => this.#facts(host).sealed === basis.epoch);
    const isDamaged = this.#facts(this.holder).failed?.why === 'damaged';
    if (super.isSteady && 2 * votes.length > this.#hosts.length) {
      this.#world.count('whole failover');
      this.#failover = undefined;
    } else if ((isDamaged || this.#isReleased(basis.epoch)) && former.identity()?.basis && !former.isBusy) {
      this.#world.count('failover taken back');
      this.#failover = undefined;
      const snapshots = volumes.map((each) => former.disk.add(each, former.disk.freeze(each, 'manual')).id);
      this.handOver(former, snapshots, 'diverged');
    }
  }
}

function logFaults(world: World, hosts: readonly Host[], scheduler: DurableScheduler): Readonly<Record<string, Fault>> {
  const { time, net } = world;
  const failOverAt = (delayMs: number, endMs: number): void =>
    void time.after(delayMs, () => {
      const { holder } = scheduler;
      if (world.random() < 0.5) scheduler.changeLeader();
      holder.powerOff();
      for (const afterMs of [0, 3_000, 6_000]) time.after(afterMs, () => scheduler.failOver());
      time.after(endMs, () => holder.boot());
    });
  const blind = (ms: number): void => {
    if (world.random() < 0.8) scheduler.blindUntilMs = time.nowMs() + ms;
  };
  return {
    'lost holder': () => void failOverAt(0, world.between(20_000, 60_000)),
    'lost receiver, then lost holder': () => {
      const [{ receiver }, delayMs] = [scheduler, world.between(6_000, 20_000)];
      receiver?.powerOff();
      blind(delayMs + 60_000);
      time.after(delayMs - 500, () => {
        receiver?.boot();
        // The votes must outlast this.
        for (const host of hosts.filter((each) => each.agent !== null && each !== receiver)) {
          host.killAgent();
          host.startAgent();
        }
      });
      failOverAt(delayMs, 60_000);
      return undefined;
    },
    'holder lost as soon as the log is synchronous': () => {
      const {
        receiver,
        log: { epoch },
      } = scheduler;
      receiver?.killAgent();
      time.after(12_000, () => receiver?.startAgent());
      const look = (left: number): void => {
        const { log, holder } = scheduler;
        if (log.state === 'synchronous' && log.epoch !== epoch) {
          net.groups = hosts.map((host) => Number(host === holder));
          failOverAt(2_000, 50_000);
          time.after(2_500, () => Object.assign(net, { groups: null }));
        } else if (left > 0) time.after(200, () => look(left - 1));
      };
      look(250);
      return undefined;
    },
    'holder cut off': () => {
      net.groups = hosts.map((host) => Number(host === scheduler.holder));
      time.after(world.between(0, 25_000), () => scheduler.failOver());
      return () => {
        net.groups = null;
      };
    },
    'failover from a holder that has lost only its agent': () => {
      const { holder } = scheduler;
      holder.killAgent();
      scheduler.failOver();
      return () => holder.startAgent();
    },
    'failover, and then a leader that has missed it': () => {
      const { holder, receiver } = scheduler;
      const others = hosts.filter((host) => host !== receiver);
      const { schedule } = holder;
      if (schedule === null || scheduler.misled.size > 0) return undefined;
      net.groups = hosts.map((host) => Number(host === holder));
      scheduler.failOver();
      time.after(10_000, () => {
        world.isMisled = true;
        for (const host of others) scheduler.misled.set(host, schedule);
        net.groups = null;
      });
      time.after(25_000, () => scheduler.misled.clear());
      return undefined;
    },
    'change of leader': () => void scheduler.changeLeader(),
  };
}

/** It ends at the first violation. Before the other faults, it loses only the receiver. */
export async function runDurable(seed: number, variant: Variant = {}) {
  const world = new World(seed);
  const { time } = world;
  const [size, isStrict] = [world.pick([3, 3, 5]), seed % 3 === 0];
  world.hasLogs = true;
  const hosts: Host[] = [];
  while (hosts.length < size) hosts.push(new Host(world, hosts, true, variant));
  const scheduler = new DurableScheduler(world, hosts, isStrict);
  const story: string[] = [];

  time.after(world.between(20_000, 25_000), () => {
    const { receiver } = scheduler;
    receiver?.powerOff();
    time.after(20_000, () => receiver?.boot());
  });
  const all = [faultsOf(world, hosts, scheduler), logFaults(world, hosts, scheduler)].map((each) =>
    Object.entries(each),
  );
  for (let atMs = calmMs; atMs < faultsMs; atMs += world.between(2_000, 40_000)) {
    const [[name, begin], forMs] = [
      world.pick(world.pick(all)),
      Math.min(world.between(1_000, maxFaultMs), faultsMs - atMs),
    ];
    time.after(atMs, () => {
      story.push(`${Math.round(atMs)} ms: ${name} for ${Math.round(forMs)} ms`);
      const end = begin();
      if (end !== undefined) time.after(forMs, end);
    });
  }

  const acknowledged: number[] = [];
  /** The latest generation that has served. */
  let newest = 0;
  /** Since when each host has answered with a replaced database, although its agent runs. */
  const staleSinceMs = new Map<Host, number>();
  function check(host: Host): void {
    const { name, database, agent } = host;
    const [generation, isFenced] = [database.generation ?? 0, agent?.durability.isFenced(volume) === true];
    if (database.isRunning) newest = Math.max(newest, generation);
    if (!database.isRunning || generation === newest || agent === null) staleSinceMs.delete(host);
    else if (!staleSinceMs.has(host)) staleSinceMs.set(host, time.nowMs());
    const staleMs = time.nowMs() - (staleSinceMs.get(host) ?? time.nowMs());
    world.check('a replaced server answers for at most 30 s', isFenced || staleMs <= maxStaleMs, name);
    world.check('the loss of a receiver fences no database', !isFenced || time.nowMs() > calmMs, name);
    if (isFenced && generation < newest) world.count('fenced server');
    if (!database.isRunning) return;
    for (const write of database.commit()) {
      const isReceived = hosts.some(
        (other) =>
          other !== host &&
          ([...other.logs.files.values()].some(({ writes }) => writes.includes(write)) ||
            other.disk.snapshots(volume).some(({ id }) => world.contents.get(id)?.includes(write))),
      );
      world.check('a strict commit is on two hosts', !isStrict || isReceived, `only ${name} has it`);
      world.count(isReceived ? 'received commit' : 'unprotected commit');
      acknowledged.push(write);
    }
    if (generation < newest) return;
    const present = new Set(database.writes);
    const missing = acknowledged.filter((write) => !present.has(write)).length;
    world.check('each acknowledged commit is on the host that serves', missing === 0, `${name} lacks ${missing}`);
    const isPrompt = isStrict || time.nowMs() > calmMs || database.longestWaitMs <= maxWaitMs;
    world.check('a commit waits at most 15 s for a lost receiver', isPrompt, `on ${name}`);
  }

  for (const host of hosts) host.startAgent();
  const endMs = faultsMs + 60_000 + recoveryMs;
  for (let tick = 0; time.nowMs() < endMs && world.violations.length === 0; tick++) {
    if (tick % 2 === 0) scheduler.round();
    for (const host of hosts) {
      host.work(true);
      check(host);
      if (tick % 20 === 0) host.disk.thin();
    }
    for (const host of hosts) host.logs.work();
    await time.run(tickMs);
  }
  if (world.violations.length === 0) {
    const { holder, log } = scheduler;
    const isWell = log.state === 'synchronous' && holder.isBusy && holder.database.longestWaitMs < 3_000;
    world.check('the log becomes synchronous again', isWell, JSON.stringify(log));
    const count = hosts.reduce((sum, { logs }) => sum + logs.files.size, 0);
    world.check('only the present log is kept', !isWell || count === 1, `the hosts have ${count}`);
  }
  return { violations: world.violations, counts: world.counts, story };
}

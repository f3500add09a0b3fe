// A simulated host: the product's replication and leases, a program that writes, and what the tree does for them.
import { type AppsState, identityOf } from '../../../src/apps/model/state.ts';
import type { VolumeState } from '../../../src/apps/model/volume-state.ts';
import type { Keeper } from '../../../src/apps/storage/model/keeper-api.ts';
import type { ReplicationClock } from '../../../src/apps/storage/replication/clock.ts';
import { leaseStopMs } from '../../../src/apps/storage/replication/lease.ts';
import {
  type ReplicationPorts,
  replicationParts,
  type replicationSteps,
} from '../../../src/apps/storage/replication/parts.ts';
import type { differenceOf } from '../../../src/lithos/machine/record.ts';
import type { Leadership, Member } from '../../../src/verwalter/ports.ts';
import { Database, ReceivedLogs } from './database.ts';
import { Disk, type DiskImage } from './disk.ts';
import { KeeperProcess } from './keeper.ts';
import { simulatedChannel } from './requests.ts';
import { volumes, type World } from './world.ts';

/** Replaces steps or ports of the product with broken ones. */
export interface Variant {
  readonly steps?: typeof replicationSteps;
  readonly ports?: (ports: ReplicationPorts) => Partial<ReplicationPorts>;
  readonly differenceOf?: typeof differenceOf;
}

export class Host {
  readonly index: number;
  readonly name: string;
  readonly disk: Disk;
  readonly keeper: KeeperProcess;
  readonly database: Database;
  readonly logs: ReceivedLogs;
  /** Null: it is down. */
  agent: ReturnType<typeof replicationParts> | null = null;
  /** The last one that it has fetched. It is stored. */
  schedule: AppsState | null = null;
  /** By name: the time of the simulation at which the knot ends each lease. */
  readonly leases = new Map<string, number>();
  readonly #world: World;
  readonly #hosts: readonly Host[];
  readonly #variant: Variant;
  readonly #clockRate: number;
  readonly #skewMs: number;
  #bootedAtMs = 0;
  #life = 0;
  readonly #files = new Map<string, string>();
  #isConfirmed = false;
  /** The tree waits after a boot. */
  #isBooting = false;
  #wakes: readonly (() => void)[] = [];
  #program = { busy: false, used: 0 };

  constructor(
    world: World,
    hosts: readonly Host[],
    hasPool: boolean,
    variant: Variant,
    name = `web${hosts.length + 1}`,
  ) {
    [this.#world, this.#hosts, this.#variant] = [world, hosts, variant];
    [this.index, this.name] = [hosts.length, name];
    [this.#clockRate, this.#skewMs] = [world.between(0.995, 1.005), world.between(-3_000, 3_000)];
    this.disk = new Disk(world, () => this.wallMs(), hasPool);
    this.keeper = new KeeperProcess(world, this.disk);
    this.database = new Database(world, this.disk);
    this.logs = new ReceivedLogs(world, this.disk, this.index, (other) => hosts.find((host) => host.name === other));
  }

  wallMs(): number {
    return Math.floor(1e12 + this.#world.time.nowMs() + this.#skewMs);
  }

  /** By its own schedule. */
  identity(volume: string = volumes[0]): VolumeState | undefined {
    const app = this.schedule?.apps.shop;
    return app && identityOf(app, volume.slice('shop/'.length));
  }

  /** The running agents on its side of a partition, including its own. */
  neighbours(): readonly Host[] {
    const { groups } = this.#world.net;
    return this.#hosts.filter(({ agent, index }) => agent !== null && groups?.[index] === groups?.[this.index]);
  }

  learn(schedule: AppsState): void {
    if (this.#isConfirmed && this.schedule === schedule) return;
    [this.schedule, this.#isConfirmed] = [schedule, true];
    for (const wake of this.#wakes) wake();
  }

  /** Starts or stops the program as the schedule and the leases allow, and lets it write. */
  work(isWriting: boolean): void {
    const { time, random } = this.#world;
    if (this.#isBooting && this.#isConfirmed && this.schedule)
      this.#isBooting = !this.agent?.storage.mayStart(this.schedule);
    const busy =
      !this.#isBooting &&
      volumes.every((volume) => {
        const { host, claim, basis, lost, moving, generation, lease } = this.identity(volume) ?? {};
        const isOwn = host === this.name && this.disk.folders.get(volume)?.identity.generation === generation;
        const hasLease = lease === undefined || (this.leases.get(lease) ?? 0) > time.nowMs();
        return isOwn && !claim && !basis && !lost && moving?.phase !== 'stop' && hasLease;
      });
    this.#program = { busy, used: busy ? this.wallMs() : this.#program.used };
    this.database.setRunning(busy, this.identity()?.log?.strict === true);
    if (!busy || !isWriting || this.disk.isFull) return;
    for (const [index, volume] of volumes.entries())
      if (random() < (index === 0 ? 0.6 : 0.04)) this.disk.folders.get(volume)?.writes.push(this.wallMs());
  }

  killAgent(): void {
    [this.agent, this.#isConfirmed, this.#wakes] = [null, false, []];
    this.logs.killThreads();
    this.#life += 1;
  }

  powerOff(): void {
    this.killAgent();
    this.keeper.stop();
    this.leases.clear();
    this.database.setRunning(false, false);
    this.#isBooting = true;
    this.#bootedAtMs = this.#world.time.nowMs();
  }

  boot(): void {
    this.keeper.start();
    this.startAgent();
  }

  /** As `lithos start-waiting`. */
  startWaiting(): void {
    this.#isBooting = false;
  }

  get isBusy(): boolean {
    return this.#program.busy;
  }

  /** It is switched off. The other hosts take its requests for those of this one. */
  clone(image: DiskImage): Host {
    const clone = new Host(this.#world, this.#hosts, true, this.#variant, this.name);
    clone.disk.reset(image);
    clone.powerOff();
    return clone;
  }

  startAgent(): void {
    if (this.agent !== null) return;
    const ports = this.#ports();
    const agent = replicationParts({ ...ports, ...this.#variant.ports?.(ports) }, this.#variant.steps);
    this.agent = agent;
    const renew = () => {
      agent.durability.guard();
      return agent.leaseManager.pass();
    };
    this.#wakes = [() => agent.storage.pass(), renew].map((pass) => repeated(ports.clock, pass));
    for (const wake of this.#wakes) wake();
  }

  #ports(): ReplicationPorts {
    const [world, life, startMs] = [this.#world, this.#life, this.#world.time.nowMs()];
    const { time } = world;
    const isAlive = (): boolean => life === this.#life;
    const channel = whileAlive(
      simulatedChannel(world, this.index, (index) => this.#hosts[index]?.agent?.routes),
      isAlive,
    );
    const tree = whileAlive({ extendLeases: (ends: Readonly<Record<string, number>>) => this.#extend(ends) }, isAlive);
    return {
      clock: {
        nowMs: () => (time.nowMs() - startMs) * this.#clockRate,
        wallMs: () => this.wallMs(),
        bootMs: () => Math.floor((time.nowMs() - this.#bootedAtMs) * this.#clockRate),
        after: (ms, act) => time.after(ms / this.#clockRate, () => isAlive() && act()),
      },
      peers: {
        self: { id: this.name, addr: `${this.index}`, hostname: this.name, name: this.name },
        members: () =>
          this.#hosts.flatMap(({ name, index }) =>
            index === this.index ? [] : ({ id: name, addr: `${index}`, liveness: 'alive' } as Member),
          ),
        leadership: () => this.#leadership(),
      },
      http: channel,
      channel,
      keeper: whileAlive(this.keeper.calls, isAlive) as Keeper,
      tree: () => tree,
      votesFile: this.#file('votes'),
      releasesFile: this.#file('releases'),
      newPrimary: () => whileAlive(this.database.primary, isAlive),
      store: this.logs.store,
      state: () => this.schedule,
      isConfirmed: () => this.#isConfirmed,
      isBooting: () => this.#isBooting,
      folders: () => Object.fromEntries(volumes.map((volume) => [volume, this.#program as never])),
      // The chunks then have 100 bytes.
      rate: () => 1_000,
      newTicket: () => world.unique('ticket'),
      wake: () => this.#wakes[0]?.(),
      onChange() {},
    };
  }

  #file(name: string): ReplicationPorts['votesFile'] {
    return {
      read: () => {
        const text = this.#files.get(name);
        if (text === undefined) throw Object.assign(new Error('no such file'), { code: 'ENOENT' });
        return text;
      },
      write: (text) => {
        this.disk.needRoom();
        this.#files.set(name, text);
      },
    };
  }

  /** Even a minority has a leader here, because the leases must not depend on the election. */
  #leadership(): Leadership {
    const [leader = this] = this.neighbours();
    if (leader === this) return { role: 'leader', epoch: 1 };
    return { role: 'follower', epoch: 1, leaderId: leader.name, schedule: null };
  }

  /** The name of a lease is `VOLUME:NUMBER`. */
  async #extend(ends: Readonly<Record<string, number>>): Promise<void> {
    const nowMs = this.#world.time.nowMs();
    for (const [name, bootMs] of Object.entries(ends)) {
      const endMs = this.#bootedAtMs + bootMs / this.#clockRate;
      this.leases.set(name, Math.max(endMs, this.leases.get(name) ?? 0));
      for (const host of this.#hosts) {
        for (const [other, otherEndMs] of host.leases) {
          if (other === name || other.split(':')[0] !== name.split(':')[0]) continue;
          const hasEnded = otherEndMs + leaseStopMs / host.#clockRate <= nowMs;
          this.#world.check('leases never overlap', hasEnded, `${this.name} has ${name}, and ${host.name} ${other}`);
        }
      }
    }
  }
}

/** A killed process makes no more calls and gets no more answers. Calls that it has made still have their effect. */
function whileAlive<T extends object>(calls: T, isAlive: () => boolean): T {
  const entries = Object.entries(calls).map(([name, call]) => [
    name,
    (...values: unknown[]) =>
      new Promise((resolve, reject) => {
        if (!isAlive()) return;
        Promise.resolve(call(...values)).then(
          (value) => isAlive() && resolve(value),
          (error) => isAlive() && reject(error),
        );
      }),
  ]);
  return Object.fromEntries(entries);
}

/** `repeater` on a virtual clock. Returns its `wake`. */
function repeated(clock: ReplicationClock, pass: () => Promise<number | null>): () => void {
  let [isRunning, isWanted] = [false, false];
  let cancel = (): void => {};
  const run = async (): Promise<void> => {
    [isRunning, isWanted] = [true, false];
    const pauseMs = await pass();
    isRunning = false;
    if (isWanted || pauseMs !== null) cancel = clock.after(isWanted ? 5 : (pauseMs as number), run);
  };
  return () => {
    isWanted = true;
    if (isRunning) return;
    cancel();
    cancel = clock.after(5, run);
  };
}

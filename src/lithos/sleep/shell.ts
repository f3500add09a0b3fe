import { errorText } from '../../base/error-text.ts';
import type { Lease } from '../doors/lease.ts';
import type { LeaseTable } from '../doors/lease-table.ts';
import type { PacketFilter } from '../doors/packet-filter.ts';
import type { ProgramWatch } from '../doors/programs.ts';
import type { TreeLog } from '../logs/tree-log.ts';
import type { QueueWay } from '../netlink/nft-terms.ts';
import { type PacketQueues, packetQueues } from '../netlink/packet-queue.ts';
import type { Instance } from '../supervise/state.ts';
import { type SleepReport, wakingTimeText } from './api.ts';
import { closingMs, type Observation, type SleepStep, sleepStep } from './step.ts';

/** What sleep needs from the supervisor. */
export interface SleepControl {
  instanceOf(name: string): Instance | undefined;
  /** Whether a person runs a program in the container. */
  hasSession(name: string): boolean;
  stop(name: string): void;
  start(name: string): void;
}

export interface SleepersOptions {
  readonly leases: Pick<LeaseTable, 'all' | 'update'>;
  readonly filter: Pick<PacketFilter, 'write' | 'status' | 'sleepSupport'>;
  readonly programs: Pick<ProgramWatch, 'get'>;
  readonly control: SleepControl;
  readonly log: Pick<TreeLog, 'info' | 'warn'>;
  readonly nowMs: () => number;
}

/** Runs sleepStep() for the instances with `sleep-after`, and performs its effects. */
export interface Sleepers {
  /** Call after each change of an instance or a door, and at least once a second. */
  advance(): void;
  reportOf(lease: Lease): SleepReport;
  close(): void;
}

interface Use {
  /** From performance.now(). */
  atMs: number;
  packets: number;
}

const countEveryMs = 500;
/** All at once would overflow the backlog of the program, and the surplus would wait a second for its repetition. */
const release = { packets: 32, pauseMs: 2 } as const;
const retryMs = 60_000;

export function sleepers({ leases, filter, programs, control, log, nowMs }: SleepersOptions): Sleepers {
  const uses = new Map<string, Use>();
  /** By queue: why it cannot hold connections. */
  const obstacles = new Map<number, { readonly text: string; readonly untilMs: number }>();
  let queues: PacketQueues | undefined;
  let way: QueueWay | undefined;
  let countedMs = 0;
  let timer: NodeJS.Timeout | undefined;
  let [isAdvancing, isDue, isClosed] = [false, false, false];

  /** The queue of an instance has the number of its door. Null: the host cannot hold its connections. */
  function holdOf({ wish, hold }: Lease): NonNullable<Lease['hold']> | null {
    const [queue, support] = [hold?.queue ?? wish.door?.port, filter.sleepSupport()];
    if (queue === undefined || support === null || performance.now() < (obstacles.get(queue)?.untilMs ?? 0))
      return null;
    try {
      way ??= support.queueWay();
      queues ??= packetQueues(advance);
      queues.open(queue);
      obstacles.delete(queue);
      return { queue, way };
    } catch (error) {
      const text = errorText(error);
      if (obstacles.get(queue)?.text !== text) log.warn(`door ${queue} cannot sleep: ${text}`);
      obstacles.set(queue, { text, untilMs: performance.now() + retryMs });
      return null;
    }
  }

  function countPackets(all: readonly Lease[]): void {
    const now = performance.now();
    const isClosing = all.some(({ sleep }) => sleep?.phase === 'closing');
    if (!isClosing && (now - countedMs < countEveryMs || !all.some(({ isOpen }) => isOpen))) return;
    countedMs = now;
    const counts = filter.sleepSupport()?.packets();
    for (const { name, address } of all) {
      const [use, packets = 0] = [uses.get(name), counts?.get(address)];
      if (use === undefined) continue;
      // The kernel forgets the count of an idle instance.
      if (packets !== use.packets && packets > 0) use.atMs = now;
      use.packets = packets;
    }
  }

  /** A silent connection causes no packets, so the sockets are listed when the time is up. */
  function idleMsOf({ name, isOpen }: Lease, afterMs: number | null): number {
    const now = performance.now();
    const use = uses.get(name) ?? { atMs: now, packets: 0 };
    uses.set(name, use);
    const run = programs.get(name);
    if (afterMs === null || !isOpen || run === undefined || control.hasSession(name)) use.atMs = now;
    else if (now - use.atMs >= afterMs && filter.sleepSupport()?.hasClients(run.sockets) !== false) use.atMs = now;
    return now - use.atMs;
  }

  function observe(lease: Lease, instance: Instance, hold: Lease['hold'] | null): Observation {
    const afterMs = hold ? (lease.wish.door?.sleepAfterMs ?? null) : null;
    return {
      nowMs: nowMs(),
      afterMs,
      container: instance.phase === 'asleep' ? 'asleep' : instance.fallsAsleep ? 'falling' : 'active',
      isOpen: lease.isOpen,
      idleMs: idleMsOf(lease, afterMs),
      hasWaiters: hold != null && queues?.waiting().includes(hold.queue) === true,
      failures: instance.failing?.ends ?? 0,
    };
  }

  function decide(lease: Lease): SleepStep['effect'] {
    const { name, sleep: before = null } = lease;
    const instance = control.instanceOf(name);
    // A new tree has not read the configs yet.
    if (instance === undefined) return undefined;
    const hold = holdOf(lease);
    const { sleep, effect, woke } = sleepStep(before, observe(lease, instance, hold));
    if (sleep === before) return effect;
    leases.update(name, { sleep: sleep ?? undefined, hold: (sleep && hold) ?? undefined, ...(woke && { woke }) });
    if (sleep === null) uses.delete(name);
    if (effect === 'stop') log.info(`${name}: falls asleep`);
    if (woke) log.info(`${name}: has woken in ${wakingTimeText(woke)}`);
    else if (before?.phase === 'waking' && sleep === null) log.warn(`${name}: has not woken, connections are refused`);
    isDue = true;
    return effect;
  }

  function releaseWaiters(): boolean {
    if (queues === undefined || filter.status().problem !== null) return false;
    const free = queues.waiting().filter((queue) => !leases.all().some(({ hold }) => hold?.queue === queue));
    for (const queue of free) queues.release(queue, release.packets);
    return free.length > 0;
  }

  function pass(): void {
    const all = leases.all().filter(({ wish, sleep }) => wish.door?.sleepAfterMs !== undefined || sleep !== undefined);
    for (const name of uses.keys()) if (!all.some((lease) => lease.name === name)) uses.delete(name);
    if (all.length === 0 && queues === undefined) return;
    // The rules must be in effect before their counts mean anything, and before a container stops.
    filter.write();
    if (filter.status().problem !== null) return;
    countPackets(all);
    const effects = all.map((lease) => [lease.name, decide(lease)] as const);
    filter.write();
    for (const [name, effect] of effects) if (effect !== undefined) control[effect](name);
    const isReleasing = releaseWaiters();
    clearTimeout(timer);
    if (isReleasing) timer = setTimeout(advance, release.pauseMs);
    else if (leases.all().some(({ sleep }) => sleep?.phase === 'closing')) timer = setTimeout(advance, closingMs);
  }

  /** Effects change instances, which calls this again. */
  function advance(): void {
    isDue = true;
    if (isAdvancing || isClosed) return;
    isAdvancing = true;
    try {
      while (isDue) {
        isDue = false;
        pass();
      }
    } catch (error) {
      log.warn(`sleep: ${errorText(error)}`);
    }
    isAdvancing = false;
  }

  return {
    advance,
    reportOf({ wish, sleep, woke }) {
      const obstacle = wish.door?.sleepAfterMs === undefined ? undefined : obstacles.get(wish.door.port);
      const own = sleep?.phase === 'closing' ? undefined : sleep;
      return {
        ...(own && { sleep: { sinceMs: own.sinceMs, idleMs: own.idleMs, wokenMs: own.wokenMs } }),
        ...(woke && { woke }),
        ...(obstacle && { sleepObstacle: obstacle.text }),
      };
    },
    close() {
      isClosed = true;
      clearTimeout(timer);
    },
  };
}

import { errorText } from '../../base/error-text.ts';
import type { MasterConfig } from '../config/master-config.ts';
import type { DoorNetwork } from '../doors/network.ts';
import type { DesiredInstance } from '../instance/desired.ts';
import { writeNames } from '../instance/follow-files.ts';
import { adoptKnot, alreadyRunning, type Knot, startKnot } from '../instance/knots.ts';
import type { Listeners } from '../instance/listeners.ts';
import { readyInstance } from '../instance/start.ts';
import {
  findKnot,
  findKnots,
  forgetInstance,
  knotHolds,
  normalExitCodesOf,
  readStatus,
  stateDirOf,
} from '../instance/state-dirs.ts';
import { recordJobStart } from '../tree/job-records.ts';
import { killsAfter, recentKills } from '../tree/kills.ts';
import { leaseWords } from '../tree/leases.ts';
import { type FailureKind, failedEnd, type Kill } from '../tree/status.ts';
import type { WrittenFiles } from '../written/shell.ts';
import type { CgroupLeaves } from './cgroup-leaves.ts';
import type { Event, State } from './state.ts';

export interface KnotPoolOptions {
  readonly master: MasterConfig;
  readonly listeners: Listeners;
  readonly leaves: CgroupLeaves;
  readonly network: Pick<DoorNetwork, 'admit' | 'addressOf' | 'namesOf'>;
  readonly written: Pick<WrittenFiles, 'admit' | 'invalidate'>;
  readonly nowMs: () => number;
  readonly state: () => State;
  readonly dispatch: (event: Event) => void;
  /** Called after the event of an exit. */
  readonly exited: () => void;
}

/** The knots of a tree. Reports what happens to them as events. */
export interface KnotPool {
  start(instance: DesiredInstance): void;
  /** Returns true if at least one of the knots was alive. */
  adopt(names: readonly string[]): boolean;
  /** Removes the state dir and the cgroup of an instance that has ended. */
  forget(name: string): void;
  get(name: string): Knot | undefined;
  all(): readonly Knot[];
  /** Knots report their status through their state dirs. */
  readReports(): void;
  /** The kernel may kill a child while the program survives. Only the cgroup's counters show this. */
  lookForOomKills(): void;
  /** Containers that recently did not end within their kill-timeout. */
  timeoutKills(): readonly Kill[];
}

export function knotPool(options: KnotPoolOptions): KnotPool {
  const { master, listeners, leaves, network, written, nowMs, state, dispatch } = options;
  const { stateDir, limitsRequired } = master;
  const knots = new Map<string, Knot>();
  let timeoutKills: readonly Kill[] = [];

  function start(instance: DesiredInstance): void {
    const { name } = instance;
    // An unknown knot has locked the state dir. Its files must not be changed.
    if (knotHolds(stateDirOf(stateDir, name))) {
      if (!adopt([name])) fail(name, 'another container of this name is starting');
      return;
    }
    try {
      spawn(instance);
    } catch (error) {
      fail(name, errorText(error));
    }
  }

  function spawn(instance: DesiredInstance): void {
    const { name, instanceJson, killTimeoutMs } = instance;
    const lease = leaseWords(master.runtimeDir, instance);
    leaves.keep(name);
    if (instance.jobRecord !== undefined) recordJobStart(instance.jobRecord);
    const words = [...written.admit(instance), ...network.admit(instance), ...lease];
    const host = { stateDir, cgroups: leaves.cgroups(), listeners, limitsRequired, logs: master };
    const ready = readyInstance(host, instance, words, network.addressOf(name));
    if ('message' in ready) {
      fail(name, ready.message, ready.kind);
      return;
    }
    writeNames(instance, network);
    const spawned = startKnot(ready.plan, instance.logFile, ready.fds, (exitCode) => ended(name, exitCode));
    if (spawned.kind === 'failed') {
      fail(name, spawned.message, { call: 'spawn' });
      return;
    }
    const { pid } = spawned.knot;
    knots.set(name, spawned.knot);
    leaves.shelter(name, pid);
    const knot = { pid, instanceJson, killTimeoutMs, normalExitCodes: normalExitCodesOf(instance.planWords) };
    dispatch({ kind: 'spawned', name, knot, nowMs: nowMs() });
  }

  function fail(name: string, message: string, kind?: FailureKind): void {
    written.invalidate();
    dispatch({ kind: 'not-spawned', name, end: failedEnd(name, message, nowMs(), kind), nowMs: nowMs() });
  }

  function ended(name: string, exitCode: number | null): void {
    const pid = knots.get(name)?.pid;
    knots.delete(name);
    written.invalidate();
    // A predecessor's knot is running. Adopt it from its state dir.
    if (exitCode === alreadyRunning && adopt([name])) return;
    const status = readStatus(stateDirOf(stateDir, name));
    const [instance, last] = [state().instances.get(name), status?.knotPid === pid ? status : null];
    // Sleep is routine. A deployment reports a program that ignores its stop signal.
    if (instance !== undefined && !instance.fallsAsleep)
      timeoutKills = killsAfter(timeoutKills, instance, last, nowMs());
    dispatch({ kind: 'ended', name, status: last, nowMs: nowMs() });
    options.exited();
  }

  function adopt(names: readonly string[]): boolean {
    const found = findKnots(stateDir).knots.filter(({ name }) => names.includes(name));
    const held = found.filter(({ name, knot }) => {
      // The pid could be reused before the pidfd is opened, so check again afterwards.
      const isStill = (): boolean => findKnot(stateDir, name)?.knot.pid === knot.pid;
      const adopted = adoptKnot(knot.pid, isStill, () => ended(name, null));
      if (adopted === null) return false;
      knots.set(name, adopted.knot);
      leaves.shelter(name, knot.pid);
      listeners.adopt(adopted.sockets);
      return true;
    });
    dispatch({ kind: 'found', knots: held, nowMs: nowMs() });
    return held.length > 0;
  }

  return {
    start,
    adopt,
    forget(name) {
      knots.delete(name);
      forgetInstance(stateDir, name);
      leaves.release(name);
    },
    get: (name) => knots.get(name),
    all: () => [...knots.values()],
    readReports() {
      for (const { name, program, knot, desired, inPlace } of state().instances.values()) {
        if (knot === null || (program !== null && desired?.restartsInPlace !== true)) continue;
        const status = readStatus(stateDirOf(stateDir, name));
        if (status === null || status.knotPid !== knot.pid || status.pid === 0) continue;
        if (program !== null && status.restarts === inPlace) continue;
        if (status.phase !== 'starting') dispatch({ kind: 'running', name, status });
      }
    },
    lookForOomKills() {
      const running = [...state().instances.values()].filter(({ phase }) => phase === 'running');
      for (const [name, kills] of leaves.newOomKills(running))
        dispatch({ kind: 'out-of-memory', name, kills, nowMs: nowMs() });
    },
    timeoutKills: () => recentKills(timeoutKills, nowMs()),
  };
}

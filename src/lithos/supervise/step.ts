import { nextBackoffMs } from '../../base/backoff.ts';
import type { DesiredInstance } from '../instance/desired.ts';
import type { KnotStatus } from '../instance/knot-status.ts';
import type { ContainerEnd } from '../tree/status.ts';
import { awaitsKeeper } from '../tree/status.ts';
import { failedAgain, withGap } from './failing.ts';
import { awaitsConfirmation, blockerOf } from './holders.ts';
import { isRefused } from './keep.ts';
import {
  type Counts,
  countsKey,
  type Effect,
  type Event,
  type FoundKnot,
  type Instance,
  type LiveKnot,
  noCounts,
  type Remembered,
  type State,
  type Step,
} from './state.ts';

/** A knot kills its container at the kill-timeout. If it still runs this much later, the knot itself is hung. */
export const knotGraceMs = 5_000;
const sigkill = 9;
const sigterm = 15;

/**
 * The tree's decision logic, without access to clocks, processes or files. Invariants:
 * - At most one knot per name is requested at a time.
 * - Two starts of a name are at least its restart-timeout apart.
 * - A knot that runs the desired definition gets no signal.
 * - A Job is started at most once.
 * - A daemon with `restart: on-failure` that has exited with 0 starts again only on request or with a new definition.
 * - An instance with `sleep-after` that is new or asleep starts only on request.
 * - An instance does not start while another one has one of its exclusive volumes, unless their configs share it.
 * - After a boot, a Job or an instance whose volume has an identity does not start until the configs are confirmed.
 * - On a copy of another host's disk, no instance starts.
 */
export function step(state: State, event: Event): Step {
  switch (event.kind) {
    case 'found':
      return found(state, event.knots, event.nowMs);
    case 'configured':
      return then(configured(state, event), event.nowMs);
    case 'draining':
      return draining(state, event.name, event.untilMs);
    case 'spawned':
      return spawned(state, event.name, event.knot, event.nowMs);
    case 'not-spawned':
      return notSpawned(state, event.name, event.end, event.nowMs);
    case 'running':
      return running(state, event.name, event.status);
    case 'ended':
      return then(ended(state, event.name, event.status, event.nowMs), event.nowMs);
    case 'out-of-memory':
      return outOfMemory(state, event.name, event.kills, event.nowMs);
    case 'restart':
      return then(restart(state, event.name, event.nowMs), event.nowMs);
    case 'sleep':
      return fallAsleep(state, event.name, event.nowMs);
    case 'wake':
      return then(wake(state, event.name, event.nowMs), event.nowMs);
    case 'frozen':
      return frozen(state, event.name);
    case 'booted':
      return done({ ...state, isUnconfirmed: true });
    case 'machine':
      return due({ ...state, isCopy: event.isCopy }, event.nowMs);
    case 'confirmed':
      return due({ ...state, isUnconfirmed: false }, event.nowMs);
    case 'tick':
      return due(state, event.nowMs);
    case 'shutdown':
      return shutdown(state, event.nowMs);
    default:
      return event satisfies never;
  }
}

/** Returns when the next tick is due, or null if nothing is due before another event. */
export function nextDeadlineMs(state: State): number | null {
  const deadlines = [...state.instances.values()].flatMap((instance) => {
    const kill = killAtMs(instance);
    if (kill !== null) return [kill];
    const start = startAtMs(state, instance);
    return start === null ? [] : [start];
  });
  return deadlines.length === 0 ? null : Math.min(...deadlines);
}

function done(state: State): Step {
  return { state, effects: [] };
}

function then({ state, effects }: Step, nowMs: number): Step {
  const more = due(state, nowMs);
  return { state: more.state, effects: [...effects, ...more.effects] };
}

function put(state: State, instance: Instance): State {
  return { ...state, instances: new Map(state.instances).set(instance.name, instance) };
}

function drop(state: State, name: string): State {
  const instances = new Map(state.instances);
  instances.delete(name);
  return { ...state, instances };
}

/** Ignores late events for instances that have been removed. */
function running(state: State, name: string, status: KnotStatus): Step {
  const instance = state.instances.get(name);
  if (instance === undefined) return done(state);
  // A restart in place counts as an ordinary exit and start.
  const again = Math.max(0, status.restarts - instance.inPlace);
  const { startedAtMs } = status;
  const counted = again === 0 ? state : count(state, instance, { started: again, deaths: again, failures: again });
  const next: Instance = {
    ...instance,
    phase: instance.phase === 'starting' ? 'running' : instance.phase,
    program: programOf(status),
    restarts: instance.restarts + again,
    inPlace: status.restarts,
    lastEnd: again === 0 ? instance.lastEnd : endOf(status, startedAtMs),
    ...(again > 0 && crashed(instance, startedAtMs, again)),
  };
  return done(put(counted, next));
}

function frozen(state: State, name: string): Step {
  const instance = state.instances.get(name);
  return done(instance?.phase === 'running' ? put(state, { ...instance, isFrozen: true }) : state);
}

/** Records unrequested ends, of which the last was at `atMs`. */
function crashed(instance: Instance, atMs: number, ends: number): Pick<Instance, 'failing' | 'isFrozen'> {
  const crashes = instance.isFrozen ? ends - 1 : ends;
  const failing = crashes <= 0 ? null : failedAgain(instance.failing, atMs, runMs(instance, atMs), crashes);
  return { failing, isFrozen: false };
}

function draining(state: State, name: string, untilMs: number): Step {
  const instance = state.instances.get(name);
  return done(instance?.phase === 'stopping' ? put(state, { ...instance, stopSentAtMs: untilMs }) : state);
}

export function endOf(status: KnotStatus | null, atMs: number): ContainerEnd {
  return {
    atMs,
    exitCode: status?.exitCode ?? null,
    signal: status?.signal ?? null,
    failure: status?.failure ?? null,
    oomKilled: (status?.oomKills ?? 0) > 0,
    memoryPressure: status?.memoryPressure ?? null,
  };
}

function programOf(status: KnotStatus): Instance['program'] {
  return status.pid > 0 ? { pid: status.pid, startTime: status.startTime, startedAtMs: status.startedAtMs } : null;
}

function found(state: State, knots: readonly FoundKnot[], nowMs: number): Step {
  let next = state;
  const effects: Effect[] = [];
  for (const { name, sandbox, process, instance, knot, holds, startedWith, status } of knots) {
    const known = state.instances.get(name);
    const before = known ?? state.remembered.get(name);
    const adopted: Instance = {
      name,
      sandbox,
      process,
      instance,
      desired: known?.desired ?? null,
      phase: status.phase === 'running' ? 'running' : status.phase === 'stopping' ? 'stopping' : 'starting',
      knot,
      holds,
      startedWith,
      program: programOf(status),
      stopSentAtMs: null,
      killSent: false,
      adopted: true,
      restarts: before?.restarts ?? 0,
      inPlace: status.restarts,
      gapMs: before?.gapMs ?? null,
      // A start by an earlier tree counts toward the interval between starts.
      lastStartMs: status.startedAtMs,
      nextStartAtMs: null,
      lastEnd: before?.lastEnd ?? null,
      failing: before?.failing ?? null,
      oomKills: 0,
    };
    // The knot was found unexpectedly during an attempt to start its replacement.
    const unwanted = known !== undefined && (state.stopping || known.desired?.instanceJson !== knot.instanceJson);
    const settled = unwanted ? stop(adopted, nowMs) : { instance: adopted, effects: [] };
    next = put(next, settled.instance);
    effects.push(...settled.effects);
  }
  const text = `adopted ${knots.length} running container${knots.length === 1 ? '' : 's'}`;
  if (knots.length > 0) effects.push({ kind: 'say', level: 'info', text });
  return { state: next, effects };
}

function configured(state: State, event: Event & { readonly kind: 'configured' }): Step {
  const { instances: desired, refusals } = event.desired;
  const { nowMs } = event;
  if (state.stopping) return done(state);
  let next = state;
  const effects: Effect[] = [];
  for (const wanted of desired) {
    const instance = state.instances.get(wanted.name);
    if (instance === undefined) {
      const before = state.remembered.get(wanted.name);
      const fresh = maySleep(wanted) && !before?.failing ? sleeping(wanted, nowMs) : newInstance(wanted, before, nowMs);
      const lastEnd = event.endedJobs?.get(wanted.name);
      const added = lastEnd === undefined ? done(put(next, fresh)) : afterEnd(next, { ...fresh, lastEnd }, nowMs);
      next = added.state;
      effects.push(...added.effects);
    } else if (
      instance.phase === 'asleep' ? !maySleep(wanted) : instance.phase === 'ended' && !staysEnded(instance, wanted)
    ) {
      next = put(next, newInstance(wanted, undefined, nowMs));
    } else if (instance.phase === 'waiting' && isRedefined(instance, wanted)) {
      const nextStartAtMs = earliestStart(wanted, instance.lastStartMs, null, nowMs);
      next = put(next, { ...instance, desired: wanted, gapMs: null, nextStartAtMs });
    } else if (instance.knot === null || instance.knot.instanceJson === wanted.instanceJson) {
      next = put(next, { ...instance, desired: wanted });
    } else {
      effects.push({ kind: 'say', level: 'info', text: `${wanted.name}: its definition has changed` });
      const stopped = stop({ ...instance, desired: wanted, gapMs: null }, nowMs);
      next = put(next, stopped.instance);
      effects.push(...stopped.effects);
    }
  }
  const names = new Set(desired.map(({ name }) => name));
  for (const instance of state.instances.values()) {
    if (names.has(instance.name) || isRefused(refusals, instance)) continue;
    const retired = retire(next, { ...instance, desired: null }, nowMs);
    next = retired.state;
    effects.push(...retired.effects);
  }
  return { state: { ...next, remembered: new Map() }, effects };
}

function isRedefined({ desired }: Instance, wanted: DesiredInstance): boolean {
  return desired !== null && desired.instanceJson !== wanted.instanceJson;
}

function staysEnded({ desired }: Instance, wanted: DesiredInstance): boolean {
  return wanted.jobRecord !== undefined || (wanted.mayFinish === true && desired?.instanceJson === wanted.instanceJson);
}

function newInstance(wanted: DesiredInstance, before: Remembered | undefined, nowMs: number): Instance {
  return {
    name: wanted.name,
    sandbox: wanted.sandbox,
    process: wanted.process,
    instance: wanted.instance,
    desired: wanted,
    phase: 'waiting',
    knot: null,
    holds: [],
    program: null,
    stopSentAtMs: null,
    killSent: false,
    adopted: false,
    restarts: before?.restarts ?? 0,
    inPlace: 0,
    lastStartMs: before?.lastStartMs ?? null,
    gapMs: before?.gapMs ?? null,
    // The interval also applies if the instance exited while no tree ran.
    nextStartAtMs: earliestStart(wanted, before?.lastStartMs ?? null, before?.gapMs ?? null, nowMs),
    lastEnd: before?.lastEnd ?? null,
    failing: before?.failing ?? null,
    oomKills: 0,
  };
}

function maySleep(desired: DesiredInstance | null): desired is DesiredInstance {
  return desired?.network?.door?.sleepAfterMs !== undefined;
}

/** A sleep is no end, and the next start is no restart. */
function sleeping(wanted: DesiredInstance, nowMs: number): Instance {
  return { ...newInstance(wanted, undefined, nowMs), phase: 'asleep', nextStartAtMs: null };
}

function fallAsleep(state: State, name: string, nowMs: number): Step {
  const instance = state.instances.get(name);
  if (instance?.phase !== 'running') return done(state);
  const stopped = stop({ ...instance, fallsAsleep: true }, nowMs);
  return { state: put(state, stopped.instance), effects: stopped.effects };
}

function wake(state: State, name: string, nowMs: number): Step {
  const instance = state.instances.get(name);
  if (instance?.phase !== 'asleep') return done(state);
  return done(put(state, { ...instance, phase: 'waiting', nextStartAtMs: nowMs }));
}

/** A clock that was set back must not keep it down for longer than the gap. */
function earliestStart(
  wanted: DesiredInstance,
  lastStartMs: number | null,
  gapMs: number | null,
  nowMs: number,
): number {
  if (lastStartMs === null) return nowMs;
  const gap = Math.max(gapMs ?? 0, wanted.restartTimeoutMs);
  return Math.max(nowMs, Math.min(lastStartMs, nowMs) + Math.min(gap, wanted.restartTimeoutMaxMs));
}

/**
 * Returns the interval between starts. It doubles from restart-timeout to restart-timeout-max while runs are shorter
 * than the latter, and resets after a longer run.
 */
function nextGapMs({ gapMs, lastStartMs }: Instance, wanted: DesiredInstance, nowMs: number): number {
  const { restartTimeoutMs, restartTimeoutMaxMs } = wanted;
  if (gapMs === null || nowMs - (lastStartMs ?? 0) >= restartTimeoutMaxMs) return restartTimeoutMs;
  return nextBackoffMs({ firstMs: restartTimeoutMs, maxMs: restartTimeoutMaxMs }, gapMs);
}

/** A manual restart is not a failure, so it adds no backoff. */
function restart(state: State, name: string, nowMs: number): Step {
  const instance = state.instances.get(name);
  // Without a definition it could not be started again.
  if (instance === undefined || instance.desired === null || state.stopping) return done(state);
  if (instance.desired.jobRecord !== undefined) return done(state);
  if (instance.phase === 'asleep') return wake(state, name, nowMs);
  const fresh: Instance = { ...instance, gapMs: null, ...(instance.fallsAsleep && { fallsAsleep: false }) };
  if (instance.phase === 'waiting' || instance.phase === 'ended') {
    const nextStartAtMs = earliestStart(instance.desired, instance.lastStartMs, null, nowMs);
    return done(put(state, { ...fresh, phase: 'waiting', nextStartAtMs }));
  }
  const stopped = stop(fresh, nowMs);
  return { state: put(state, stopped.instance), effects: stopped.effects };
}

function stop(instance: Instance, nowMs: number): { readonly instance: Instance; readonly effects: readonly Effect[] } {
  if (instance.knot === null || instance.stopSentAtMs !== null) return { instance, effects: [] };
  return {
    instance: { ...instance, phase: 'stopping', stopSentAtMs: nowMs },
    effects: [{ kind: 'stop', name: instance.name }],
  };
}

/** A pending start (requested but not yet spawned) first completes with `spawned` or `not-spawned`. */
function retire(state: State, instance: Instance, nowMs: number): Step {
  if (instance.knot !== null) {
    const stopped = stop(instance, nowMs);
    return { state: put(state, stopped.instance), effects: stopped.effects };
  }
  if (instance.phase === 'starting') return done(put(state, instance));
  return { state: drop(state, instance.name), effects: [{ kind: 'forget', name: instance.name }] };
}

/** The desired definition may have changed since the start was requested. */
function spawned(state: State, name: string, knot: LiveKnot, nowMs: number): Step {
  const instance = state.instances.get(name);
  if (instance === undefined) return done(state);
  const running: Instance = { ...instance, knot, adopted: false };
  if (!state.stopping && instance.desired?.instanceJson === knot.instanceJson) return done(put(state, running));
  const stopped = stop(running, nowMs);
  return { state: put(state, stopped.instance), effects: stopped.effects };
}

function notSpawned(state: State, name: string, end: ContainerEnd, nowMs: number): Step {
  const instance = state.instances.get(name);
  if (instance === undefined) return done(state);
  const text = `${name}: cannot be started: ${end.failure?.message ?? 'unknown reason'}`;
  const failing = failedAgain(instance.failing, end.atMs, 0);
  const counted = count(state, instance, { deaths: 1, failures: 1 });
  const after = afterEnd(counted, { ...instance, lastEnd: end, failing }, nowMs, instance.desired?.retryTimeoutMaxMs);
  return { ...after, effects: [{ kind: 'say', level: 'error', text }, ...after.effects] };
}

function outOfMemory(state: State, name: string, kills: number, nowMs: number): Step {
  const instance = state.instances.get(name);
  if (instance === undefined || instance.knot === null || kills <= 0) return done(state);
  const text = `${name}: out of memory: the kernel has killed ${kills} of its processes; the container runs on`;
  const hit = { ...instance, oomKills: instance.oomKills + kills, oomKillAtMs: nowMs };
  const next = put(count(state, instance, { oomKills: 1 }), hit);
  return { state: next, effects: [{ kind: 'say', level: 'error', text }] };
}

function ended(state: State, name: string, status: KnotStatus | null, nowMs: number): Step {
  const known = state.instances.get(name);
  if (known === undefined) return done(state);
  // At the end of a lease, the knot stops the program by itself. The program has then neither failed nor finished.
  const instance = status?.stopped ? { ...known, stopSentAtMs: known.stopSentAtMs ?? nowMs } : known;
  const told = endOf(status, status !== null && status.endedAtMs > 0 ? status.endedAtMs : nowMs);
  // The knot counts all kills of the run, also those that the container has survived.
  const isByRequest = instance.stopSentAtMs !== null && (status?.killed === true || !isBySigkill(told));
  const end = isByRequest ? { ...told, oomKilled: false, memoryPressure: null } : told;
  const failed = isFailure(instance, status);
  const counted = count(state, instance, {
    deaths: 1,
    failures: failed ? 1 : 0,
    // Kills reported during the run are already counted.
    oomKills: (status?.oomKills ?? 0) > instance.oomKills ? 1 : 0,
  });
  // The tree may see the kernel's counter before the knot's report. A later time would mean that the container survived.
  const lastKill = (instance.oomKillAtMs ?? 0) > end.atMs && { oomKillAtMs: end.atMs };
  const crashes = crashed(instance, end.atMs, failed ? 1 : 0);
  const after = afterEnd(counted, { ...instance, lastEnd: end, ...lastKill, ...crashes }, nowMs);
  const isStopped = known.stopSentAtMs !== null && end.signal === sigterm;
  const text = `${name}: ${isStopped ? 'stopped as requested' : describeEnd(end, status)}`;
  const released: readonly Effect[] = instance.holds.length === 0 ? [] : [{ kind: 'released', paths: instance.holds }];
  return {
    ...after,
    effects: [{ kind: 'say', level: failed ? 'error' : 'info', text }, ...released, ...after.effects],
  };
}

/** A shell reports the signal that has ended its child as 128 + N. */
function isBySigkill({ signal, exitCode }: ContainerEnd): boolean {
  return signal === sigkill || exitCode === 128 + sigkill;
}

function runMs({ program, lastStartMs }: Instance, endMs: number): number {
  return Math.max(0, endMs - (program?.startedAtMs ?? lastStartMs ?? endMs));
}

/** An exit is not a failure if the tree requested it, SIGTERM caused it, or its code is a normal exit code. */
function isFailure(instance: Instance, status: KnotStatus | null): boolean {
  if (instance.stopSentAtMs !== null) return false;
  if (status === null || status.failure !== null) return true;
  if (status.signal === sigterm) return false;
  return status.exitCode === null || instance.knot?.normalExitCodes.includes(status.exitCode) !== true;
}

function describeEnd(end: ContainerEnd, status: KnotStatus | null): string {
  const { exitCode, signal, failure, oomKilled, memoryPressure } = end;
  if (oomKilled) return `out of memory: killed by the kernel${memoryPressure === null ? '' : ` (${memoryPressure})`}`;
  if (failure !== null) return `cannot be started: ${failure.message}`;
  if (signal !== null) return `ended by signal ${signal}`;
  if (exitCode !== null) return `ended with exit code ${exitCode}`;
  return status === null
    ? 'its parent process left no status'
    : 'its parent process was killed, and the container with it';
}

function afterEnd(state: State, instance: Instance, nowMs: number, maxGapMs = Infinity): Step {
  const { desired, lastEnd: end } = instance;
  const record = desired?.jobRecord;
  const effects: readonly Effect[] = record === undefined || end === null ? [] : [{ kind: 'record-job', record, end }];
  if (desired === null || state.stopping) {
    return { state: drop(state, instance.name), effects: [...effects, { kind: 'forget', name: instance.name }] };
  }
  if (instance.fallsAsleep)
    return done(put(state, maySleep(desired) ? sleeping(desired, nowMs) : newInstance(desired, undefined, nowMs)));
  const idle: Instance = {
    ...instance,
    knot: null,
    holds: [],
    program: null,
    stopSentAtMs: null,
    killSent: false,
    adopted: false,
    inPlace: 0,
    oomKills: 0,
  };
  // Many programs exit with 0 after their stop signal.
  const hasFinished = desired.mayFinish && end?.exitCode === 0 && instance.stopSentAtMs === null;
  if (record !== undefined || hasFinished) {
    return { state: put(state, { ...idle, phase: 'ended', nextStartAtMs: null, failing: null }), effects };
  }
  const gapMs = Math.min(nextGapMs(instance, desired, nowMs), maxGapMs);
  return done(
    put(state, {
      ...idle,
      phase: 'waiting',
      gapMs,
      failing: idle.failing && withGap(idle.failing, gapMs - desired.restartTimeoutMs),
      nextStartAtMs: earliestStart(desired, instance.lastStartMs ?? 0, gapMs, nowMs),
    }),
  );
}

function count(state: State, { sandbox, process }: Instance, more: Partial<Counts>): State {
  const key = countsKey(sandbox, process);
  const { started, deaths, failures, oomKills } = state.counts.get(key) ?? noCounts;
  const next = {
    started: started + (more.started ?? 0),
    deaths: deaths + (more.deaths ?? 0),
    failures: failures + (more.failures ?? 0),
    oomKills: oomKills + (more.oomKills ?? 0),
  };
  return { ...state, counts: new Map(state.counts).set(key, next) };
}

function killAtMs({ knot, stopSentAtMs, killSent }: Instance): number | null {
  return knot === null || stopSentAtMs === null || killSent ? null : stopSentAtMs + knot.killTimeoutMs + knotGraceMs;
}

/** Null: no start is planned, or it depends on a confirmation or the end of another instance. */
function startAtMs(state: State, instance: Instance): number | null {
  const mayStart = instance.phase === 'waiting' && !state.stopping && blockerOf(state, instance) === null;
  return mayStart && !awaitsConfirmation(state, instance) ? instance.nextStartAtMs : null;
}

function due(state: State, nowMs: number): Step {
  let next = state;
  const effects: Effect[] = [];
  for (const instance of state.instances.values()) {
    const kill = killAtMs(instance);
    if (kill !== null && kill <= nowMs) {
      next = put(next, { ...instance, killSent: true });
      effects.push(
        { kind: 'say', level: 'warn', text: `${instance.name}: its knot does not stop, killed` },
        { kind: 'kill', name: instance.name },
      );
    }
    const { desired } = instance;
    const start = startAtMs(next, instance);
    if (start === null || start > nowMs || desired === null) continue;
    next = count(next, instance, { started: 1 });
    next = put(next, {
      ...instance,
      phase: 'starting',
      holds: desired.volumes?.map(({ path }) => path) ?? [],
      startedWith: desired.volumes,
      lastStartMs: nowMs,
      nextStartAtMs: null,
      // A start that the keeper refused does not count as a restart.
      restarts: instance.lastStartMs === null ? 0 : instance.restarts + Number(!awaitsKeeper(instance.lastEnd)),
    });
    effects.push({ kind: 'start', instance: desired });
  }
  return { state: next, effects };
}

function shutdown(state: State, nowMs: number): Step {
  let next: State = { ...state, stopping: true };
  const effects: Effect[] = [];
  for (const instance of state.instances.values()) {
    const retired = retire(next, instance, nowMs);
    next = retired.state;
    effects.push(...retired.effects);
  }
  return { state: next, effects };
}

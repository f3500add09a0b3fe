import { join } from 'node:path';
import { errorText } from '../../base/error-text.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { version } from '../../base/version.ts';
import { type ConfigProblem, formatProblem } from '../../config/problem.ts';
import { type LoadedConfigs, loadConfigs, planAgain, refusalTexts } from '../config/load-desired.ts';
import type { MasterConfig } from '../config/master-config.ts';
import { withAddress } from '../config/network-files.ts';
import type { SandboxConfig } from '../config/sandbox.ts';
import { openSecrets } from '../config/secrets.ts';
import { type DoorNetwork, doorNetwork } from '../doors/network.ts';
import { type Cgroups, openCgroups } from '../instance/cgroups.ts';
import { dropDefinition, readDefinition } from '../instance/definition.ts';
import type { DesiredInstance, DesiredState } from '../instance/desired.ts';
import type { ExecTarget } from '../instance/exec.ts';
import { fileFollower } from '../instance/follow-files.ts';
import { adoptKnot, alreadyRunning, type Knot, startKnot } from '../instance/knots.ts';
import type { Listeners } from '../instance/listeners.ts';
import { oomKillsOf } from '../instance/oom-kills.ts';
import { readyInstance } from '../instance/start.ts';
import {
  findKnot,
  findKnots,
  forgetInstance,
  instanceNames,
  knotHolds,
  normalExitCodesOf,
  readLastOutput,
  readStatus,
  stateDirOf,
} from '../instance/state-dirs.ts';
import { configLog } from '../logs/config-log.ts';
import { instanceLogOf, sharedLogOf } from '../logs/instance-log.ts';
import { limitLog, removeOldLogs } from '../logs/limit-logs.ts';
import type { TreeLog } from '../logs/tree-log.ts';
import { BadRequest } from '../tree/bad-request.ts';
import type { ReloadAnswer } from '../tree/client.ts';
import { earlierEnd, recordJob, recordJobStart, removeJobRecords } from '../tree/job-records.ts';
import { encodeJournal, type Journal, writeJournal } from '../tree/journal.ts';
import { killsAfter, recentKills } from '../tree/kills.ts';
import { type Metric, type MetricsFile, metricsOf, openMetrics, type Totals } from '../tree/metrics.ts';
import { reapOrphans } from '../tree/orphans.ts';
import { slicedQueue } from '../tree/sliced-queue.ts';
import {
  type ContainerEnd,
  type ContainerStatus,
  failedEnd,
  type Kill,
  type RestartAnswer,
  type TreeStatus,
  type VolumeCopies,
  type VolumeSizes,
} from '../tree/status.ts';
import { diskMeter, volumePlaces } from '../volumes/disks.ts';
import { claimNamedVolume, removeVolumes, volumeCopies, volumesDirs } from '../volumes/folders.ts';
import { isSuperseded, noteUse, type VolumeClaim } from '../volumes/identity.ts';
import { volumeMeter } from '../volumes/sizes.ts';
import { stillFailing } from './failing.ts';
import { blockerOf, holderOf } from './holders.ts';
import { isRefused, keptInstances } from './keep.ts';
import { type Effect, type Event, type Instance, initialState, type State } from './state.ts';
import { knotGraceMs, nextDeadlineMs, step } from './step.ts';

export interface SupervisorOptions {
  readonly master: MasterConfig;
  readonly log: TreeLog;
  readonly metrics: MetricsFile;
  readonly listeners: Listeners;
  /** The previous tree's journal, or an empty one. */
  readonly journal: Journal;
  readonly node: string | null;
  readonly nowMs: () => number;
  /** Pids of children that other parts of this process wait for. */
  readonly otherChildren: () => readonly number[];
  /** Called after a shutdown, when the last container has exited. */
  readonly stopped: () => void;
}

/** Connects step() to the clock, files and knots. */
export interface Supervisor extends Pick<DoorNetwork, 'putDoors' | 'putChecks'> {
  status(): TreeStatus;
  /** Returns the master config and the state derived from the other configs. */
  config(): unknown;
  /** With `only`, the other sandboxes stay as they were loaded. */
  reload(only?: string): ReloadAnswer;
  volumes(): Promise<VolumeSizes>;
  copies(): VolumeCopies;
  /** `name` is `SANDBOX/VOLUME`. */
  claimVolume(name: string, claim: VolumeClaim): void;
  removeVolumes(sandbox: string): void;
  /** Stops an instance so that it restarts. Returns null if it does not exist or could not be started again. */
  restart(name: string, by: string): RestartAnswer | null;
  /** Returns the target for running an additional program in a container. */
  entranceOf(name: string): ExecTarget | { readonly refusal: string };
  /** Stops all containers. `stopped` is called when they have exited. Returns the longest kill-timeout. */
  shutdown(): number;
  /** Adopts running knots, reads the configs and starts missing instances. */
  start(): void;
  /** Writes the journal for the next tree. */
  remember(): void;
  /** Reopens all logs, including those of the knots. */
  reopenLogs(): void;
  /** Reaps exited orphans. */
  reap(): void;
  /** Removes the remaining cgroups and metrics. Call only after `stopped`. */
  clean(): void;
  /** Stops the timers. Containers keep running. */
  close(): void;
}

/** A knot writes its status within milliseconds of its start. A cgroup empties equally fast after an exit. */
const busyTickMs = 50;
const idleTickMs = 1_000;
/** Files, logs and cgroups of all instances are examined at each idle tick, but not at each busy one. */
const choresMs = 900;
/** Many starts at once must not delay requests, or the shutting of a door. */
const startSliceMs = 20;
/** How long a tree waits for knots that its predecessor started just before exiting. */
const unclearMs = 1_000;
/** The longest time that a busy host needs to start a container. */
const startMs = 15_000;
/** The interval between checks for missing images and folders, and its minimum ratio to the duration of a check. */
const lookAgainMs = 2_000;
const lookAgainShare = 20;
/** The interval between checks for logs of instances that no longer exist. */
const oldLogsMs = 60_000;

export function supervisor(options: SupervisorOptions): Supervisor {
  const { master, log, metrics, node, nowMs, listeners, journal } = options;
  const startTimeMs = nowMs();
  const knots = new Map<string, Knot>();
  /** Leaf cgroups that still have processes. */
  const cgroupsToRemove = new Set<string>();
  const recordConfig = master.configLogDir === null ? null : configLog(master.configLogDir);
  let cgroups: Cgroups | null = null;
  let state: State = { ...initialState, counts: journal.counts, remembered: journal.instances };
  let desired: DesiredState = { instances: [], problems: [], brokenSandboxes: [], refusals: [] };
  let configs: LoadedConfigs = { desired, problems: [], sandboxes: [], patterns: new Map() };
  /** Names of instances that run with their last valid definition. */
  let kept: ReadonlySet<string> = new Set();
  let lookAgainAtMs = 0;
  let timeoutKills: readonly Kill[] = [];
  const seenKills = new Map<string, number>();
  const followFiles = fileFollower();
  const terminate = (name: string): void => knots.get(name)?.signal('SIGTERM');
  const network = doorNetwork({ runtimeDir: master.runtimeDir, log, nowMs, drained: terminate });
  const placed = (instance: DesiredInstance): DesiredInstance =>
    withAddress(instance, network.addressOf(instance.name));
  const holder = (path: string): string | null => holderOf(state, path);
  const measureVolumes = volumeMeter();
  const measureDisks = diskMeter(() => volumePlaces(configs));
  const enqueue = slicedQueue(startSliceMs, () => performance.now());
  let choresAtMs = 0;
  let tickAtMs = 0;
  let reloads = 0;
  let orphans = 0;
  let written = '';
  let timer: NodeJS.Timeout | null = null;
  let closed = false;

  /** Events caused by effects are queued until all effects of the step are done. */
  const waiting: Event[] = [];
  let stepping = false;
  const dispatch = (event: Event): void => {
    waiting.push(event);
    if (stepping) return;
    stepping = true;
    for (let next = waiting.shift(); next !== undefined && !closed; next = waiting.shift()) {
      const stepped = step(state, next);
      state = stepped.state;
      for (const effect of stepped.effects) attempt(effect);
    }
    stepping = false;
    network.follow(state.instances);
    if (state.stopping && state.instances.size === 0) options.stopped();
  };

  /** An error such as a full disk must fail only this effect, not the supervision of other instances. */
  const attempt = (effect: Effect): void => {
    try {
      perform(effect);
    } catch (error) {
      log.error(`${effect.kind}: ${errorText(error)}`);
    }
  };

  const perform = (effect: Effect): void => {
    switch (effect.kind) {
      case 'start':
        enqueue(() => {
          if (!closed) start(effect.instance);
          schedule();
        });
        return;
      case 'stop':
        stop(effect.name);
        return;
      case 'record-job':
        recordJob(effect.record, effect.end);
        return;
      case 'released':
        for (const path of effect.paths) noteUse(path, nowMs());
        return;
      case 'kill':
        knots.get(effect.name)?.signal('SIGKILL');
        return;
      case 'forget':
        forget(effect.name);
        return;
      case 'say':
        log[effect.level](effect.text);
        return;
      default:
        effect satisfies never;
    }
  };

  const dirOf = (name: string): string => stateDirOf(master.stateDir, name);

  const stop = (name: string): void => {
    const untilMs = network.drain(name);
    // At a shutdown, the clients on this host are stopping too.
    if (untilMs === null || state.stopping) terminate(name);
    else dispatch({ kind: 'draining', name, untilMs });
  };

  const start = (instance: DesiredInstance): void => {
    const { name } = instance;
    const fail = (message: string, call = ''): void => {
      const end = failedEnd(name, message, nowMs(), call);
      dispatch({ kind: 'not-spawned', name, end, nowMs: nowMs() });
    };
    // An unknown knot has locked the state dir. Its files must not be changed.
    if (knotHolds(dirOf(name))) {
      if (!adopt([name])) fail('another knot of this name is starting');
      return;
    }
    try {
      cgroupsToRemove.delete(instance.cgroupLeaf);
      const { stateDir, limitsRequired } = master;
      if (instance.jobRecord !== undefined) recordJobStart(instance.jobRecord);
      const words = network.admit(instance);
      const ready = readyInstance(
        { stateDir, cgroups, listeners, limitsRequired, logs: master },
        instance,
        words,
        network.addressOf(name),
      );
      if ('message' in ready) {
        fail(ready.message);
        return;
      }
      const spawned = startKnot(ready.plan, instance.logFile, ready.fds, (exitCode) => ended(name, exitCode));
      if (spawned.kind === 'failed') {
        fail(spawned.message, 'spawn');
        return;
      }
      knots.set(name, spawned.knot);
      cgroups?.shelter(spawned.knot.pid, instance.cgroupLeaf);
      const knot = {
        pid: spawned.knot.pid,
        instanceJson: instance.instanceJson,
        killTimeoutMs: instance.killTimeoutMs,
        normalExitCodes: normalExitCodesOf(instance.planWords),
      };
      dispatch({ kind: 'spawned', name, knot, nowMs: nowMs() });
    } catch (error) {
      fail(errorText(error));
    }
  };

  const ended = (name: string, exitCode: number | null): void => {
    const pid = knots.get(name)?.pid;
    knots.delete(name);
    // A predecessor's knot is running. Adopt it from its state dir.
    if (exitCode === alreadyRunning && adopt([name])) return;
    const status = readStatus(dirOf(name));
    // The cgroup's counter carries over to the next run. The status already says why this run ended.
    seenKills.set(name, killsOf(name) ?? 0);
    const [instance, last] = [state.instances.get(name), status?.knotPid === pid ? status : null];
    if (instance !== undefined) timeoutKills = killsAfter(timeoutKills, instance, last, nowMs());
    dispatch({ kind: 'ended', name, status: last, nowMs: nowMs() });
    schedule();
  };

  /** Returns true if at least one of the knots was alive. */
  const adopt = (names: readonly string[]): boolean => {
    const found = findKnots(master.stateDir).knots.filter(({ name }) => names.includes(name));
    const held = found.filter(({ name, knot }) => {
      // The pid could be reused before the pidfd is opened, so check again afterwards.
      const isStill = (): boolean => findKnot(master.stateDir, name)?.knot.pid === knot.pid;
      const adopted = adoptKnot(knot.pid, isStill, () => ended(name, null));
      if (adopted === null) return false;
      knots.set(name, adopted.knot);
      cgroups?.shelter(knot.pid, leafOf(name));
      listeners.adopt(adopted.sockets);
      return true;
    });
    dispatch({ kind: 'found', knots: held, nowMs: nowMs() });
    return held.length > 0;
  };

  const forget = (name: string): void => {
    knots.delete(name);
    seenKills.delete(name);
    forgetInstance(master.stateDir, name);
    cgroupsToRemove.add(leafOf(name));
  };

  /** Knots report their status through their state dirs. */
  const readReports = (): void => {
    for (const instance of state.instances.values()) {
      const { program, knot, desired: wanted, inPlace } = instance;
      if (knot === null || (program !== null && wanted?.restartsInPlace !== true)) continue;
      const status = readStatus(dirOf(instance.name));
      if (status === null || status.knotPid !== knot.pid || status.pid === 0) continue;
      if (program !== null && status.restarts === inPlace) continue;
      if (status.phase !== 'starting') dispatch({ kind: 'running', name: instance.name, status });
    }
  };

  /** The kernel may kill a child while the program survives. Only the cgroup's counters show this. */
  const lookForKills = (): void => {
    for (const { name, phase, adopted } of [...state.instances.values()]) {
      const kills = phase === 'running' ? killsOf(name) : null;
      if (kills === null) continue;
      // The previous tree already reported the kills from before the adoption.
      const before = seenKills.get(name) ?? (adopted ? kills : 0);
      seenKills.set(name, kills);
      if (kills > before) dispatch({ kind: 'out-of-memory', name, kills: kills - before });
    }
  };

  const killsOf = (name: string): number | null => {
    const folder = cgroups?.folderOf(leafOf(name)) ?? null;
    return folder === null ? null : oomKillsOf(folder);
  };

  let oldLogsAtMs = 0;
  /** Knots limit the output that they write. Those of version 0.1.0 do not, and none limits its own messages. */
  const limitLogs = (): void => {
    const { logLimit, instanceLogLimit, stdioLogDir } = master;
    try {
      const instances = [...state.instances.values()];
      for (const sandbox of new Set(instances.map((each) => each.sandbox))) {
        limitLog(sharedLogOf(stdioLogDir, sandbox), logLimit);
      }
      const messages = new Set([master.logFile, ...instances.flatMap((each) => each.desired?.logFile ?? [])]);
      if ([...messages].filter((path) => limitLog(path, logLimit)).length > 0) reopenLogs();
      // A knot applies one limit to all its files, and here that limit is unset.
      if (logLimit.bytes === null) {
        for (const { name } of instances) limitLog(instanceLogOf(stdioLogDir, name) ?? '', instanceLogLimit);
      }
      if (performance.now() < oldLogsAtMs) return;
      oldLogsAtMs = performance.now() + oldLogsMs;
      removeOldLogs(stdioLogDir, (name) => state.instances.has(name), instanceLogLimit);
    } catch (error) {
      log.warn(`limit of logs: ${errorText(error)}`);
    }
  };

  const reopenLogs = (): void => {
    log.reopen();
    for (const knot of knots.values()) knot.signal('SIGUSR1');
  };

  const tick = (): void => {
    timer = null;
    if (closed) return;
    readReports();
    if (performance.now() >= choresAtMs) {
      choresAtMs = performance.now() + choresMs;
      followFiles(
        [...state.instances.values()].flatMap((each) => (each.knot && each.desired ? [placed(each.desired)] : [])),
      );
      lookForKills();
      limitLogs();
    }
    lookAgain();
    dispatch({ kind: 'tick', nowMs: nowMs() });
    for (const leaf of cgroupsToRemove) if (cgroups?.remove(leaf) !== false) cgroupsToRemove.delete(leaf);
    reap();
    closeUnwanted();
    try {
      const numbers = metricsOf(state, totals(), node);
      metrics.write(numbers);
      writeOpenMetrics(numbers);
    } catch (error) {
      log.warn(`metrics: ${errorText(error)}`);
    }
    remember();
    schedule();
  };

  let published = '';
  const writeOpenMetrics = (numbers: readonly Metric[]): void => {
    const text = openMetrics(numbers);
    if (text === published) return;
    published = text;
    const path = join(master.runtimeDir, 'metrics.prom');
    replaceFile(path, text, { mode: 0o644, durable: false });
  };

  const totals = (): Totals => ({
    sandboxes: countSandboxes(),
    containers: desired.instances.length,
    restarts: journal.treeStarts + reloads,
    unknown: orphans + [...state.instances.values()].filter((each) => each.desired === null).length,
  });

  const reap = (): void => {
    orphans = reapOrphans(new Set([...[...knots.values()].map(({ pid }) => pid), ...options.otherChildren()]));
  };

  /** A socket is needed as long as an instance may be started with it. */
  const closeUnwanted = (): void =>
    listeners.keepOnly([...state.instances.values()].flatMap((each) => each.desired?.sockets ?? []));

  const remember = (): void => {
    const text = encodeJournal(state, journal.treeStarts + reloads);
    if (text === written) return;
    try {
      writeJournal(join(master.runtimeDir, 'journal.json'), text);
      written = text;
    } catch (error) {
      log.warn(`journal: ${errorText(error)}`);
    }
  };

  const countSandboxes = (): number => new Set(desired.instances.map(({ sandbox }) => sandbox)).size;

  const schedule = (): void => {
    if (closed) return;
    const now = nowMs();
    const unreported = [...state.instances.values()].some(({ program, knot }) => knot !== null && program === null);
    const busy = unreported || cgroupsToRemove.size > 0;
    const deadline = nextDeadlineMs(state);
    const wait = busy ? busyTickMs : Math.min(idleTickMs, Math.max(1, (deadline ?? Number.POSITIVE_INFINITY) - now));
    // Frequent events must not keep postponing the tick.
    if (timer !== null && tickAtMs <= performance.now() + wait) return;
    tickAtMs = performance.now() + wait;
    if (timer !== null) clearTimeout(timer);
    timer = setTimeout(tick, wait);
  };

  const configure = (only?: string): void => {
    const unchanged = only === undefined ? [] : configs.sandboxes.filter(({ name }) => name !== only);
    const known = only === undefined ? [] : desired.problems;
    configs = loadConfigs(master, { claimsIds: true, unchanged });
    const all = [...configs.patterns.values(), ...configs.sandboxes.flatMap(({ config }) => config ?? [])];
    if (all.some((each) => each.doorNetwork !== null)) network.enable();
    follow(known);
    forgetJobs(all);
  };

  const endedJobs = (): ReadonlyMap<string, ContainerEnd> =>
    new Map(
      desired.instances.flatMap(({ name, jobRecord }) => {
        const end =
          jobRecord === undefined || state.instances.has(name) ? null : earlierEnd(jobRecord, dirOf(name), nowMs());
        return end === null ? [] : [[name, end]];
      }),
    );

  const forgetJobs = (sandboxes: readonly SandboxConfig[]): void => {
    const wanted = new Set(desired.instances.map(({ name }) => name));
    const isKept = (sandbox: string, leaf: string): boolean =>
      wanted.has(`${sandbox}/${leaf}`) || isRefused(desired.refusals, { sandbox, process: leaf.split('.')[0] ?? '' });
    try {
      for (const dir of new Set(sandboxes.flatMap(({ recordsDir }) => recordsDir ?? []))) removeJobRecords(dir, isKept);
    } catch (error) {
      log.warn(`records of jobs: ${errorText(error)}`);
    }
  };

  /** Polls, because no signal announces that an image has been copied or a disk has been mounted. */
  const lookAgain = (): void => {
    const since = performance.now();
    if (configs.desired.refusals.length === 0 || state.stopping || since < lookAgainAtMs) return;
    const again = planAgain(configs);
    const until = performance.now();
    lookAgainAtMs = until + Math.max(lookAgainMs, lookAgainShare * (until - since));
    const before = configs.desired;
    configs = again;
    if (again.desired !== before) follow(before.problems);
  };

  /** Returns the last valid definitions. At startup, these are the saved ones that instances were started with. */
  const lastDefinitions = (): readonly DesiredInstance[] =>
    state.instances.size === 0 || [...state.instances.values()].every((each) => each.desired === null)
      ? instanceNames(master.stateDir).flatMap((name) =>
          isDaemon(name) ? (readDefinition(dirOf(name), name) ?? []) : [],
        )
      : [...state.instances.values()].flatMap((each) => each.desired ?? []);

  const follow = (known: readonly ConfigProblem[]): void => {
    const loaded = configs.desired;
    const last = loaded.refusals.length === 0 ? [] : keptInstances(loaded, lastDefinitions());
    kept = new Set(last.map(({ name }) => name));
    desired = { ...loaded, instances: [...loaded.instances, ...last] };
    const told = new Set(known.map(formatProblem));
    for (const text of desired.problems.map(formatProblem)) if (!told.has(text)) log.error(text);
    try {
      // Periodic jobs would fill the log, and nobody rolls back to one.
      const daemons = desired.instances.filter(({ jobRecord }) => jobRecord === undefined);
      recordConfig?.(daemons, new Date(nowMs()));
    } catch (error) {
      log.warn(`config log: ${errorText(error)}`);
    }
    dispatch({ kind: 'configured', desired, endedJobs: endedJobs(), nowMs: nowMs() });
    // A host can return after its volume has continued elsewhere, under the same name.
    for (const { name, phase, desired: wanted } of [...state.instances.values()]) {
      if (phase === 'running' && wanted?.volumes?.some(isSuperseded))
        dispatch({ kind: 'restart', name, nowMs: nowMs() });
    }
    for (const each of state.instances.values()) {
      if (each.desired === null && each.stopSentAtMs !== null) dropDefinition(dirOf(each.name));
    }
    closeUnwanted();
    schedule();
  };

  const failingOf = (instance: Instance): Pick<ContainerStatus, 'failing' | 'lastOutput'> => {
    const failing = stillFailing(instance.failing, instance.program?.startedAtMs ?? null, nowMs());
    if (instance.phase === 'ended') return { failing, lastOutput: readLastOutput(dirOf(instance.name)) };
    if (failing === null) return { failing };
    return {
      failing: { sinceMs: failing.sinceMs, ends: failing.ends },
      lastOutput: readLastOutput(dirOf(instance.name)),
    };
  };

  const allowsExec = (sandbox: string): boolean => {
    const [first] = configs.sandboxes.find(({ name }) => name === sandbox)?.processes ?? [];
    return first?.context.sandbox.value.allowExec === true;
  };

  const statusOf = (instance: Instance): ContainerStatus => ({
    name: instance.name,
    sandbox: instance.sandbox,
    process: instance.process,
    instance: instance.instance,
    phase: instance.phase,
    pid: instance.program?.pid ?? null,
    knotPid: instance.knot?.pid ?? null,
    startTime: instance.program?.startTime ?? null,
    startedAtMs: instance.program?.startedAtMs ?? null,
    restarts: instance.restarts,
    adopted: instance.adopted,
    lastEnd: instance.lastEnd,
    ...failingOf(instance),
    nextStartAtMs: instance.nextStartAtMs,
    waitsFor: blockerOf(state, instance) ?? undefined,
    image: instance.desired?.image ?? '',
    oomKills: instance.oomKills,
    configRefused: kept.has(instance.name),
    allowsExec: allowsExec(instance.sandbox),
    cgroup: instance.knot === null ? null : (cgroups?.folderOf(leafOf(instance.name)) ?? null),
    ...network.statusOf(instance.name),
  });

  return {
    remember,
    reap,
    reopenLogs,
    putDoors: network.putDoors,
    putChecks: network.putChecks,
    volumes: () => measureVolumes(volumesDirs(configs)),
    copies: () => volumeCopies(volumesDirs(configs), holder),
    claimVolume(name, claim) {
      const text = claimNamedVolume(master, name, claim, { holderOf: holder, nowMs: nowMs() });
      if (text !== null) log.info(text);
    },
    removeVolumes(sandbox) {
      // Commands have only a state dir, and a refused process starts as soon as its image arrives.
      const names = [
        ...state.instances.keys(),
        ...instanceNames(master.stateDir),
        ...Object.keys(refusalTexts(configs)),
      ];
      const user = names.find((name) => name.startsWith(`${sandbox}/`));
      if (user !== undefined) throw new BadRequest(`${sandbox} still has containers: ${user}`);
      removeVolumes(master, sandbox).catch((error: Error) => log.error(`volumes of ${sandbox}: ${error.message}`));
      log.info(`${sandbox}: volumes removed`);
    },
    start() {
      const warn = (text: string): void => log.warn(text);
      const { cgroupName: name, cgroupControllers: controllers } = master;
      cgroups = name === null ? null : openCgroups({ name, controllers, warn });
      let found = findKnots(master.stateDir);
      for (const until = Date.now() + unclearMs; found.unclear.length > 0 && Date.now() < until; ) {
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, busyTickMs);
        found = findKnots(master.stateDir);
      }
      adopt(found.knots.map((each) => each.name));
      cgroups?.leaveService();
      configure();
      for (const each of found.dead) if (!state.instances.has(each)) forget(each);
      tick();
    },
    status: () => ({
      pid: process.pid,
      startTimeMs,
      version,
      containers: [...state.instances.values()].map(statusOf).sort(byName),
      problems: desired.problems,
      kills: recentKills(timeoutKills, nowMs()),
      disks: measureDisks(),
      sockets: listeners.addresses(),
      patterns: [...configs.patterns.keys()],
      refused: refusalTexts(configs),
      checksVolumes: true,
      ...network.status(),
    }),
    config: () => ({ master, ...desired }),
    reload(only) {
      const before = snapshotOf(state);
      reloads += 1;
      configure(only);
      const after = snapshotOf(state);
      const names = new Set([...before.keys(), ...after.keys()]);
      const changed = [...names].filter((name) => before.get(name) !== after.get(name)).sort();
      log.info(`configs read again: ${changed.length} of ${names.size} instances changed`);
      return { changed, problems: desired.problems };
    },
    restart(name, by) {
      const instance = state.instances.get(name);
      if (instance === undefined || instance.desired === null || state.stopping) return null;
      if (instance.desired.jobRecord !== undefined) throw new BadRequest(`${name} is a Job, which starts only once`);
      const drainMs = instance.desired.network?.door?.drainMs ?? 0;
      log.info(`${name}: restart, requested by ${by}`);
      const killTimeoutMs = instance.knot === null ? 0 : instance.knot.killTimeoutMs + knotGraceMs;
      const before = statusOf(instance);
      dispatch({ kind: 'restart', name, nowMs: nowMs() });
      schedule();
      return { before, withinMs: drainMs + killTimeoutMs + instance.desired.restartTimeoutMs + startMs };
    },
    entranceOf(name) {
      const instance = state.instances.get(name);
      if (instance === undefined) return { refusal: `there is no ${name}` };
      const { sandbox, knot, phase, desired: wanted } = instance;
      const status = readStatus(dirOf(name));
      if (knot === null || phase !== 'running' || status?.knotPid !== knot.pid)
        return { refusal: `${name} does not run` };
      // If the definition has changed, the running container may have different secrets.
      const secrets = wanted?.instanceJson === knot.instanceJson ? wanted.secrets : null;
      const unsealed = secrets === null ? { opened: [] } : openSecrets(secrets);
      if ('problems' in unsealed) return { refusal: `${name}: its secrets cannot be opened` };
      return {
        sandbox,
        plan: join(dirOf(name), 'plan'),
        knotPid: knot.pid,
        knotStartTime: status.knotStartTime,
        secrets: unsealed.opened,
      };
    },
    shutdown() {
      for (const { name, stopSentAtMs } of state.instances.values()) if ((stopSentAtMs ?? 0) > nowMs()) terminate(name);
      dispatch({ kind: 'shutdown', nowMs: nowMs() });
      schedule();
      return Math.max(0, ...[...state.instances.values()].map(({ knot }) => knot?.killTimeoutMs ?? 0));
    },
    clean() {
      for (const until = Date.now() + unclearMs; cgroupsToRemove.size > 0 && Date.now() < until; ) {
        for (const leaf of cgroupsToRemove) if (cgroups?.remove(leaf) !== false) cgroupsToRemove.delete(leaf);
        if (cgroupsToRemove.size > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, busyTickMs);
      }
      cgroups?.removeAll();
      network.remove();
      metrics.remove();
    },
    close() {
      closed = true;
      network.close();
      if (timer !== null) clearTimeout(timer);
    },
  };
}

/** Whether the instance is restarted after an exit. Commands, named `SANDBOX/cmd.NAME.PID`, are not. */
function isDaemon(name: string): boolean {
  return /\/[\w-]+\.\d+$/.test(name);
}

/** The name of the cgroup of `SANDBOX/PROCESS.N`. */
function leafOf(name: string): string {
  return `${name.replace('/', ':')}.scope`;
}

function byName(a: ContainerStatus, b: ContainerStatus): number {
  return a.sandbox.localeCompare(b.sandbox) || a.process.localeCompare(b.process) || a.instance - b.instance;
}

/** The desired definition of each instance, used to report what a reload changed. */
function snapshotOf(state: State): ReadonlyMap<string, string> {
  return new Map(
    [...state.instances.values()].map(({ name, desired, phase }) => [
      name,
      phase === 'stopping' ? 'stopping' : (desired?.instanceJson ?? ''),
    ]),
  );
}

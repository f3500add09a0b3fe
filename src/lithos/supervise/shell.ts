import { errorText } from '../../base/error-text.ts';
import type { LoadedConfigs } from '../config/load-desired.ts';
import type { MasterConfig } from '../config/master-config.ts';
import { appPattern } from '../config/pattern.ts';
import { type DoorNetwork, doorNetwork } from '../doors/network.ts';
import type { LoadedPorts } from '../doors/publishing.ts';
import { dropDefinition } from '../instance/definition.ts';
import type { DesiredState } from '../instance/desired.ts';
import type { Listeners } from '../instance/listeners.ts';
import { stateDirOf } from '../instance/state-dirs.ts';
import type { TreeLog } from '../logs/tree-log.ts';
import type { MachineGuard } from '../machine/guard.ts';
import { recordJob } from '../tree/job-records.ts';
import type { Journal } from '../tree/journal.ts';
import { slicedQueue } from '../tree/sliced-queue.ts';
import type { ContainerEnd } from '../tree/status.ts';
import { tunnelKeyFile } from '../tunnel/keys.ts';
import { isSuperseded, noteUse } from '../volumes/identity.ts';
import { isKeptFor, writtenRootOf } from '../written/places.ts';
import { type WrittenFiles, writtenFiles } from '../written/shell.ts';
import { type CgroupLeaves, cgroupLeaves } from './cgroup-leaves.ts';
import { type TreeConfigs, treeConfigs } from './configs.ts';
import { isRefused } from './keep.ts';
import { type KnotPool, knotPool } from './knot-pool.ts';
import { type Effect, type Event, initialState, type State } from './state.ts';
import { step } from './step.ts';
import { volumeStarts } from './volume-starts.ts';

export interface ShellOptions {
  readonly master: MasterConfig;
  readonly log: TreeLog;
  readonly listeners: Listeners;
  /** The previous tree's journal, or an empty one. */
  readonly journal: Journal;
  readonly nowMs: () => number;
  readonly machine: Pick<MachineGuard, 'doubt' | 'onKnown'>;
  /** Called when the status of a container may have changed. */
  readonly changed: () => void;
  /** Whether a person runs a program in the container. */
  readonly hasSession: (name: string) => boolean;
  /** Called after a shutdown, when the last container has exited. */
  readonly stopped: () => void;
}

/** Runs step() and performs its effects. */
export interface Shell {
  readonly configs: TreeConfigs;
  readonly knots: KnotPool;
  readonly leaves: CgroupLeaves;
  readonly network: DoorNetwork;
  readonly written: WrittenFiles;
  state(): State;
  dispatch(event: Event): void;
  /** Closes the listening sockets with which no instance may be started any more. */
  closeUnwanted(): void;
  /** Ignores all further events. Containers keep running. */
  close(): void;
}

/** Many starts at once must not delay requests, or the shutting of a door. */
const startSliceMs = 20;

/** `planTick` is called when the next deadline may have changed. */
export function startShell(options: ShellOptions, planTick: () => void): Shell {
  const { master, log, listeners, journal, nowMs } = options;
  let current: State = { ...initialState, counts: journal.counts, remembered: journal.instances };
  const state = (): State => current;
  const network = doorNetwork({
    runtimeDir: master.runtimeDir,
    processesDir: master.processesDir,
    tunnelKeyFile: tunnelKeyFile(master.path),
    doubt: options.machine.doubt,
    log,
    nowMs,
    drained: terminate,
    changed: options.changed,
    control: {
      instanceOf: (name) => current.instances.get(name),
      hasSession: options.hasSession,
      stop: (name) => request('sleep', name),
      start: (name) => request('wake', name),
    },
  });
  const leaves = cgroupLeaves(master, (text) => log.warn(text));
  const written = writtenFiles({
    stateDir: master.stateDir,
    root() {
      const pattern = configs.loaded().patterns.get(appPattern);
      return pattern === undefined ? null : writtenRootOf(pattern);
    },
    instances: () => current.instances,
    isWanted(folder, name) {
      const { instances, refusals } = configs.desired();
      const [sandbox = '', process = ''] = name.split(/[/.]/);
      const entries = configs.loaded().sandboxes.find((each) => each.name === sandbox)?.processes ?? [];
      // An entry with `instances: 0` keeps the files for a later start.
      const isNamed = entries.some(
        ({ context }) => context.processName === process && isKeptFor(folder, context.process),
      );
      return (
        isNamed ||
        instances.some(({ written }) => written?.kept === folder || written?.formers?.includes(folder)) ||
        isRefused(refusals, { sandbox, process })
      );
    },
    nowMs,
    warn: (text) => log.warn(`written files: ${text}`),
  });
  const knots = knotPool({ master, listeners, leaves, network, written, nowMs, state, dispatch, exited: planTick });
  const configs = treeConfigs({ master, log, nowMs, state, enableDoors: network.enable, changed: follow });
  const starts = volumeStarts({ log, nowMs, state, dispatch, isClosed: () => isClosed });
  const enqueue = slicedQueue(startSliceMs, () => performance.now());
  /** Events caused by effects are queued until all effects of the step are done. */
  const waiting: Event[] = [];
  let isStepping = false;
  let isConfigured = false;
  let isClosed = false;

  function dispatch(event: Event): void {
    waiting.push(event);
    if (isStepping) return;
    isStepping = true;
    for (let next = waiting.shift(); next !== undefined && !isClosed; next = waiting.shift()) {
      const stepped = step(current, next);
      current = stepped.state;
      if (next.kind !== 'tick' || stepped.effects.length > 0) options.changed();
      for (const effect of stepped.effects) attempt(effect);
    }
    isStepping = false;
    network.follow(current.instances, isConfigured);
    if (current.stopping && current.instances.size === 0) options.stopped();
  }

  /** An error such as a full disk must fail only this effect, not the supervision of other instances. */
  function attempt(effect: Effect): void {
    try {
      perform(effect);
    } catch (error) {
      log.error(`${effect.kind}: ${errorText(error)}`);
    }
  }

  function perform(effect: Effect): void {
    switch (effect.kind) {
      case 'start':
        starts.before(effect.instance, () =>
          enqueue(() => {
            if (!isClosed) knots.start(effect.instance);
            planTick();
          }),
        );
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
        knots.forget(effect.name);
        return;
      case 'say':
        log[effect.level](effect.text);
        return;
      default:
        effect satisfies never;
    }
  }

  /** Only a tick notices that the program of a new knot runs. */
  function request(kind: 'sleep' | 'wake', name: string): void {
    dispatch({ kind, name, nowMs: nowMs() });
    planTick();
  }

  function terminate(name: string): void {
    knots.get(name)?.signal('SIGTERM');
  }

  function stop(name: string): void {
    const untilMs = network.drain(name);
    // At a shutdown, the clients on this host are stopping too.
    if (untilMs === null || current.stopping) terminate(name);
    else dispatch({ kind: 'draining', name, untilMs });
  }

  function follow(desired: DesiredState, endedJobs: ReadonlyMap<string, ContainerEnd>): void {
    network.allow(publishPorts(configs.loaded()));
    isConfigured = true;
    written.invalidate();
    dispatch({ kind: 'configured', desired, endedJobs, nowMs: nowMs() });
    // A host can return after its volume has continued elsewhere, under the same name.
    for (const { name, phase, desired: wanted } of [...current.instances.values()]) {
      if (phase === 'running' && wanted?.volumes?.some(isSuperseded))
        dispatch({ kind: 'restart', name, nowMs: nowMs() });
    }
    for (const each of current.instances.values()) {
      if (each.desired === null && each.stopSentAtMs !== null) dropDefinition(stateDirOf(master.stateDir, each.name));
    }
    closeUnwanted();
    planTick();
  }

  function closeUnwanted(): void {
    listeners.keepOnly([...current.instances.values()].flatMap((each) => each.desired?.sockets ?? []));
  }

  function close(): void {
    isClosed = true;
    network.close();
    written.close();
  }

  return { configs, knots, leaves, network, written, state, dispatch, closeUnwanted, close };
}

function publishPorts({ patterns, sandboxes, problems }: LoadedConfigs): LoadedPorts {
  const all = [...patterns, ...sandboxes.map(({ name, config }) => [name, config] as const)];
  const ranges = new Map(all.map(([name, config]) => [name, config && (config.doorNetwork?.publishPorts ?? [])]));
  return { ranges, isComplete: problems.length === 0 };
}

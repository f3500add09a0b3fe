import { errorText } from '../../base/error-text.ts';
import { type ConfigProblem, formatProblem } from '../../config/problem.ts';
import { type LoadedConfigs, loadConfigs, planAgain } from '../config/load-desired.ts';
import type { MasterConfig } from '../config/master-config.ts';
import type { SandboxConfig } from '../config/sandbox.ts';
import { readDefinition } from '../instance/definition.ts';
import type { DesiredInstance, DesiredState } from '../instance/desired.ts';
import { instanceNames, stateDirOf } from '../instance/state-dirs.ts';
import { configLog } from '../logs/config-log.ts';
import type { TreeLog } from '../logs/tree-log.ts';
import { earlierEnd, removeJobRecords } from '../tree/job-records.ts';
import type { ContainerEnd } from '../tree/status.ts';
import { earlierFinish } from './finished.ts';
import { isRefused, keptInstances } from './keep.ts';
import type { State } from './state.ts';

export interface TreeConfigsOptions {
  readonly master: MasterConfig;
  readonly log: TreeLog;
  readonly nowMs: () => number;
  readonly state: () => State;
  /** Called before `changed` if a sandbox has a door-network. */
  readonly enableDoors: () => void;
  /** `endedJobs` has the ends of the desired jobs that ran under an earlier tree. */
  readonly changed: (desired: DesiredState, endedJobs: ReadonlyMap<string, ContainerEnd>) => void;
}

/** Turns the config files into the instances that a tree must run. */
export interface TreeConfigs {
  loaded(): LoadedConfigs;
  /** Includes the instances that are kept. */
  desired(): DesiredState;
  /** Whether the instance runs with its last valid definition, because its config is refused. */
  isKept(name: string): boolean;
  /** With `only`, the other sandboxes stay as they were loaded. */
  load(only?: string): void;
  /** Polls, because no signal announces that an image has been copied or a disk has been mounted. */
  lookAgain(): void;
}

/** The interval between checks for missing images and folders, and its minimum ratio to the duration of a check. */
const lookAgainMs = 2_000;
const lookAgainShare = 20;

export function treeConfigs({ master, log, nowMs, state, enableDoors, changed }: TreeConfigsOptions): TreeConfigs {
  const recordConfig = master.configLogDir === null ? null : configLog(master.configLogDir);
  let desired: DesiredState = { instances: [], problems: [], brokenSandboxes: [], refusals: [] };
  let configs: LoadedConfigs = { desired, problems: [], sandboxes: [], patterns: new Map() };
  let kept: ReadonlySet<string> = new Set();
  let lookAgainAtMs = 0;

  function follow(known: readonly ConfigProblem[]): void {
    const loaded = configs.desired;
    const last = loaded.refusals.length === 0 ? [] : keptInstances(loaded, lastDefinitions(state(), master.stateDir));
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
    changed(desired, endedJobs());
  }

  function endedJobs(): ReadonlyMap<string, ContainerEnd> {
    return new Map(
      desired.instances.flatMap((wanted) => {
        const { name, jobRecord } = wanted;
        if (state().instances.has(name)) return [];
        const dir = stateDirOf(master.stateDir, name);
        const end = jobRecord === undefined ? earlierFinish(wanted, dir) : earlierEnd(jobRecord, dir, nowMs());
        return end === null ? [] : [[name, end]];
      }),
    );
  }

  function forgetJobs(sandboxes: readonly SandboxConfig[]): void {
    const wanted = new Set(desired.instances.map(({ name }) => name));
    const isKept = (sandbox: string, leaf: string): boolean =>
      wanted.has(`${sandbox}/${leaf}`) || isRefused(desired.refusals, { sandbox, process: leaf.split('.')[0] ?? '' });
    try {
      for (const dir of new Set(sandboxes.flatMap(({ recordsDir }) => recordsDir ?? []))) removeJobRecords(dir, isKept);
    } catch (error) {
      log.warn(`records of jobs: ${errorText(error)}`);
    }
  }

  return {
    loaded: () => configs,
    desired: () => desired,
    isKept: (name) => kept.has(name),
    load(only) {
      const unchanged = only === undefined ? [] : configs.sandboxes.filter(({ name }) => name !== only);
      const known = only === undefined ? [] : desired.problems;
      configs = loadConfigs(master, { claimsIds: true, unchanged });
      const all = [...configs.patterns.values(), ...configs.sandboxes.flatMap(({ config }) => config ?? [])];
      if (all.some((each) => each.doorNetwork !== null)) enableDoors();
      follow(known);
      forgetJobs(all);
    },
    lookAgain() {
      const since = performance.now();
      if (configs.desired.refusals.length === 0 || state().stopping || since < lookAgainAtMs) return;
      const before = configs.desired;
      configs = planAgain(configs);
      const until = performance.now();
      lookAgainAtMs = until + Math.max(lookAgainMs, lookAgainShare * (until - since));
      if (configs.desired !== before) follow(before.problems);
    },
  };
}

/** Returns the last valid definitions. At startup, these are the saved ones that instances were started with. */
function lastDefinitions(state: State, stateDir: string): readonly DesiredInstance[] {
  const known = [...state.instances.values()].flatMap((each) => each.desired ?? []);
  if (known.length > 0) return known;
  return instanceNames(stateDir)
    .filter(isDaemon)
    .flatMap((name) => readDefinition(stateDirOf(stateDir, name), name) ?? []);
}

/** Whether the instance is restarted after an exit. Commands, named `SANDBOX/cmd.NAME.PID`, are not. */
function isDaemon(name: string): boolean {
  return /\/[\w-]+\.\d+$/.test(name);
}

import { type Dirent, readdirSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { LoadedConfig } from '../../config/load.ts';
import { type ConfigProblem, sortProblems } from '../../config/problem.ts';
import { makeProblem } from '../../config/yaml-source.ts';
import type { DesiredInstance, DesiredState, Refusal } from '../desired.ts';
import { namePattern } from './common.ts';
import { type ProcessContext, planProcess, type Starter, shortfalls } from './instances.ts';
import type { MasterConfig } from './master-config.ts';
import { loadProcesses } from './process.ts';
import { loadSandbox, type SandboxConfig } from './sandbox.ts';

export interface LoadOptions {
  /** Default: this process. */
  readonly starter?: Starter;
  /** Another file in the place of one sandbox's process config, to look at before it is put there. */
  readonly alternate?: { readonly sandbox: string; readonly file: string };
}

/** What one entry of a process config comes to. */
interface PlannedProcess {
  readonly context: ProcessContext;
  /** Nothing of it can be started. */
  readonly isRefused: boolean;
  /** What it would come to by the last look; followed once the next look finds the same. */
  readonly candidate?: string;
  readonly instances: readonly DesiredInstance[];
  readonly problems: readonly ConfigProblem[];
}

/** What one sandbox comes to. */
export interface LoadedSandbox {
  readonly name: string;
  readonly instances: readonly DesiredInstance[];
  readonly problems: readonly ConfigProblem[];
  /** There is no process config (yet): nothing is known to be wanted, and nothing to be unwanted. */
  readonly warnings: readonly ConfigProblem[];
  readonly refusals: readonly Refusal[];
}

interface ReadSandbox {
  readonly name: string;
  /** Of the files themselves. */
  readonly problems: readonly ConfigProblem[];
  readonly warnings: readonly ConfigProblem[];
  readonly refusals: readonly Refusal[];
  readonly processes: readonly PlannedProcess[];
}

/** The configs of a host as they were read, and what they come to. */
export interface LoadedConfigs {
  readonly desired: DesiredState;
  readonly problems: readonly ConfigProblem[];
  readonly sandboxes: readonly ReadSandbox[];
}

const configSuffix = '.yaml';

/** This process, as the one who starts containers. */
export function ownStarter(): Starter {
  return {
    uid: process.geteuid?.() ?? 0,
    gid: process.getegid?.() ?? 0,
    term: process.env.TERM || 'dumb',
  };
}

/**
 * Who starts the containers of a master config, where it is read to be checked: the tree, which the agent is not that brings
 * it process configs. Without a tree it is expected to be of the config's owner.
 */
export function treeStarter(master: MasterConfig): Starter {
  const own = ownStarter();
  if (own.uid === 0) return own;
  for (const path of [join(master.runtimeDir, 'tree.sock'), master.path]) {
    const stats = statSync(path, { throwIfNoEntry: false });
    if (stats !== undefined) return { ...own, uid: stats.uid, gid: stats.gid };
  }
  return own;
}

/** The names of a folder's `*.yaml`, sorted; anything else in it is none of ours. */
export function sandboxNames(
  dir: string,
):
  | { readonly names: readonly string[]; readonly problems: readonly ConfigProblem[] }
  | { readonly unreadable: string } {
  let entries: readonly Dirent[];
  try {
    entries = readdirSync(dir, { withFileTypes: true });
  } catch (error) {
    return { unreadable: `cannot be read (${(error as NodeJS.ErrnoException).code})` };
  }
  const names: string[] = [];
  const problems: ConfigProblem[] = [];
  for (const { name: file } of entries) {
    // Editors and renderers leave hidden files behind while they write.
    if (!file.endsWith(configSuffix) || file.startsWith('.')) continue;
    const name = file.slice(0, -configSuffix.length);
    if (namePattern.test(name)) names.push(name);
    else problems.push(makeProblem(join(dir, file), null, '', 'expected a file name of letters, digits, _ and -'));
  }
  return { names: names.sort(), problems };
}

/** One sandbox with its process config and the container configs in its images. */
export function loadOneSandbox(master: MasterConfig, name: string, options: LoadOptions = {}): LoadedSandbox {
  return resultOf(readSandbox(master, name, options));
}

function nothingOf(name: string): ReadSandbox {
  return {
    name,
    problems: [],
    warnings: [],
    processes: [],
    refusals: [{ sandbox: name, process: null }],
  };
}

function readSandbox(master: MasterConfig, name: string, options: LoadOptions): ReadSandbox {
  const nothing = nothingOf(name);
  const loaded = loadSandbox(join(master.sandboxesDir, `${name}${configSuffix}`));
  if (loaded.kind === 'refused') {
    const sandbox = loaded.read;
    // Nothing of it is started, but whoever corrects it wants to know the other mistakes too.
    const more = sandbox === null ? [] : resultOf(readProcesses(master, name, sandbox, options)).problems;
    // Ids that no container config names come from the sandbox, which has been told already.
    const own = more.filter(({ key, line }) => line > 0 || (key !== 'user-id' && key !== 'group-id'));
    return { ...nothing, problems: [...loaded.problems, ...own] };
  }
  return readProcesses(master, name, loaded, options);
}

function readProcesses(
  master: MasterConfig,
  name: string,
  sandbox: LoadedConfig<SandboxConfig>,
  options: LoadOptions,
): ReadSandbox {
  const nothing = nothingOf(name);
  const alternate = options.alternate?.sandbox === name ? options.alternate.file : null;
  const file = alternate ?? resolve(master.processesDir, sandbox.value.configFile ?? `${name}${configSuffix}`);
  const processes = loadProcesses(file);
  if (processes.kind === 'refused') {
    const isWarning = processes.unreadable && alternate === null;
    return { ...nothing, [isWarning ? 'warnings' : 'problems']: processes.problems };
  }
  const starter = options.starter ?? ownStarter();
  return {
    ...nothing,
    problems: processes.problems,
    refusals: processes.refused.map((process) => ({ sandbox: name, process })),
    processes: [...processes.value].map(([processName, process]) =>
      plan({ master, starter, sandboxName: name, sandbox, processes, processName, process }),
    ),
  };
}

function plan(context: ProcessContext): PlannedProcess {
  const outcome = planProcess(context);
  const more = shortfalls(context);
  return 'problems' in outcome
    ? { context, isRefused: true, instances: [], problems: [...outcome.problems, ...more] }
    : { context, isRefused: false, instances: outcome.instances, problems: more };
}

function resultOf({ name, problems, warnings, refusals, processes }: ReadSandbox): LoadedSandbox {
  return {
    name,
    instances: processes.flatMap(({ instances }) => instances),
    problems: [...problems, ...processes.flatMap((each) => each.problems)],
    warnings,
    refusals: [
      ...refusals,
      ...processes.flatMap(({ isRefused, context }) =>
        isRefused ? [{ sandbox: name, process: context.processName }] : [],
      ),
    ],
  };
}

/**
 * Reads every sandbox. One that cannot be read does not stop the others; where not even their list can be read, all
 * that have a folder below state-dir are refused, so that nothing is stopped by mistake.
 */
export function loadConfigs(master: MasterConfig, options: LoadOptions = {}): LoadedConfigs {
  const found = sandboxNames(master.sandboxesDir);
  if ('unreadable' in found) {
    const problems = [makeProblem(master.sandboxesDir, null, '', found.unreadable)];
    const known = foldersOf(master.stateDir);
    const refusals = known.map((sandbox) => ({ sandbox, process: null }));
    return { problems, sandboxes: [], desired: { instances: [], problems, brokenSandboxes: known, refusals } };
  }
  const sandboxes = found.names.map((name) => readSandbox(master, name, options));
  return { problems: found.problems, sandboxes, desired: desiredOf(found.problems, sandboxes) };
}

export function loadDesired(master: MasterConfig, options: LoadOptions = {}): DesiredState {
  return loadConfigs(master, options).desired;
}

/**
 * Looks again for what images and the host lacked, without reading the configs of the host anew: an edit there counts
 * from the next signal on. An image that is being copied must look the same twice, so that no half of a file is followed.
 * `desired` is the same object where nothing has changed.
 */
export function planAgain(loaded: LoadedConfigs): LoadedConfigs {
  let isSame = true;
  const again = (before: PlannedProcess): PlannedProcess => {
    if (!before.isRefused) return before;
    const after = plan(before.context);
    const candidate = JSON.stringify(after.instances);
    if (!after.isRefused && before.candidate !== candidate) return { ...before, candidate };
    if (after.isRefused && JSON.stringify(after.problems) === JSON.stringify(before.problems)) return before;
    isSame = false;
    return after;
  };
  const sandboxes = loaded.sandboxes.map((each) => ({ ...each, processes: each.processes.map(again) }));
  return { ...loaded, sandboxes, desired: isSame ? loaded.desired : desiredOf(loaded.problems, sandboxes) };
}

function desiredOf(problems: readonly ConfigProblem[], sandboxes: readonly ReadSandbox[]): DesiredState {
  const results = sandboxes.map(resultOf);
  const own = (each: LoadedSandbox): readonly ConfigProblem[] => [...each.problems, ...each.warnings];
  return {
    instances: results.flatMap(({ instances }) => instances),
    problems: sortProblems([...problems, ...withoutRepeats(results.flatMap(own))]),
    brokenSandboxes: results.filter((each) => own(each).length > 0).map(({ name }) => name),
    refusals: results.flatMap(({ refusals }) => refusals),
  };
}

/** Several processes may share a container config, and each tells what is wrong with it. */
export function withoutRepeats(problems: readonly ConfigProblem[]): readonly ConfigProblem[] {
  const seen = new Map(problems.map((problem) => [JSON.stringify(problem), problem] as const));
  return [...seen.values()];
}

function foldersOf(dir: string): readonly string[] {
  try {
    const entries = readdirSync(dir, { withFileTypes: true });
    return entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
  } catch {
    return [];
  }
}

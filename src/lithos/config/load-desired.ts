import { existsSync, readdirSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { entriesOf } from '../../base/folder-entries.ts';
import type { LoadedConfig } from '../../config/load.ts';
import { type ConfigProblem, sortProblems } from '../../config/problem.ts';
import { makeProblem } from '../../config/yaml-source.ts';
import type { ConfigRefusal, DesiredInstance, DesiredState } from '../instance/desired.ts';
import { sandboxNamePattern } from './common.ts';
import { claimIdRange } from './id-range.ts';
import { type ProcessContext, planProcess, type Starter, shortfalls } from './instances.ts';
import type { MasterConfig } from './master-config.ts';
import { patternOf } from './pattern.ts';
import { loadProcesses } from './process.ts';
import { loadSandbox, type SandboxConfig } from './sandbox.ts';

export interface LoadOptions {
  /** Default: this process. */
  readonly starter?: Starter;
  /** A replacement for one sandbox's process config, so that it can be checked before it is installed. */
  readonly alternate?: { readonly sandbox: string; readonly file: string };
  /** Containers will be started, so sandboxes must claim their ranges of ids. */
  readonly claimsIds?: boolean;
  /** Results of an earlier load that are not read again. */
  readonly unchanged?: LoadedConfigs['sandboxes'];
}

/** The result of planning one entry of a process config. */
interface PlannedProcess {
  readonly context: ProcessContext;
  /** None of its instances can be started. */
  readonly isRefused: boolean;
  /** The result of the last check. It takes effect if the next check gives the same result. */
  readonly candidate?: string;
  readonly instances: readonly DesiredInstance[];
  readonly problems: readonly ConfigProblem[];
}

/** The result of loading one sandbox. */
export interface LoadedSandbox {
  readonly name: string;
  readonly instances: readonly DesiredInstance[];
  readonly problems: readonly ConfigProblem[];
  /** Set if the process config does not exist (yet). The desired instances are then unknown. */
  readonly warnings: readonly ConfigProblem[];
  readonly refusals: readonly ConfigRefusal[];
}

interface ReadSandbox {
  readonly name: string;
  /** Null if it is refused. */
  readonly config: SandboxConfig | null;
  /** Problems in the config files themselves. */
  readonly problems: readonly ConfigProblem[];
  readonly warnings: readonly ConfigProblem[];
  readonly refusals: readonly ConfigRefusal[];
  readonly processes: readonly PlannedProcess[];
}

/** The loaded configs of a host and the resulting desired state. */
export interface LoadedConfigs {
  readonly desired: DesiredState;
  readonly problems: readonly ConfigProblem[];
  readonly sandboxes: readonly ReadSandbox[];
  /** The valid patterns by name. */
  readonly patterns: ReadonlyMap<string, SandboxConfig>;
}

const configSuffix = '.yaml';

/** Describes this process as the starter of containers. */
export function ownStarter(): Starter {
  return {
    uid: process.geteuid?.() ?? 0,
    gid: process.getegid?.() ?? 0,
    term: process.env.TERM || 'dumb',
  };
}

/**
 * Returns the starter to assume when checking configs. This is the tree's user, which differs from that of the agent
 * that delivers process configs. If no tree runs, the owner of the master config is assumed.
 */
export function treeStarter(master: MasterConfig, own: Starter = ownStarter()): Starter {
  if (own.uid === 0) return own;
  for (const path of [join(master.runtimeDir, 'tree.sock'), master.path]) {
    try {
      const { uid, gid } = statSync(path);
      return { ...own, uid, gid };
    } catch {
      // The runtime folder may be missing, wrong, or closed to this user. The check itself reports a wrong one.
    }
  }
  return own;
}

function configNames(dir: string): readonly string[] {
  // Editors and renderers leave hidden files behind while they write.
  const files = readdirSync(dir).filter((file) => file.endsWith(configSuffix) && !file.startsWith('.'));
  return files.map((file) => file.slice(0, -configSuffix.length)).sort();
}

/** Returns the sorted names of sandboxes and patterns. The sandboxes of patterns are found in `processesDir`. */
export function sandboxNames(
  dir: string,
  processesDir?: string,
):
  | {
      readonly names: readonly string[];
      readonly patterns: readonly string[];
      readonly problems: readonly ConfigProblem[];
    }
  | { readonly unreadable: string } {
  try {
    const all = configNames(dir);
    const patterns = all.filter((name) => patternOf(name) === name);
    const hasMembers = patterns.length > 0 && processesDir !== undefined && existsSync(processesDir);
    const members = hasMembers
      ? configNames(processesDir).filter((name) => patterns.includes(patternOf(name) ?? ''))
      : [];
    const expected = 'expected a file name of letters, digits, _ and -';
    return {
      names: [...new Set([...all, ...members])].filter((name) => sandboxNamePattern.test(name)).sort(),
      patterns,
      problems: all
        .filter((name) => !sandboxNamePattern.test(name) && !patterns.includes(name))
        .map((name) => makeProblem(join(dir, `${name}${configSuffix}`), null, '', expected)),
    };
  } catch (error) {
    const { code, path } = error as NodeJS.ErrnoException;
    return { unreadable: `${path === dir ? '' : `${path} `}cannot be read (${code})` };
  }
}

/** One sandbox with its process config and the container configs in its images. */
export function loadOneSandbox(master: MasterConfig, name: string, options: LoadOptions = {}): LoadedSandbox {
  return resultOf(readSandbox(master, name, options));
}

function nothingOf(name: string): ReadSandbox {
  return {
    name,
    config: null,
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
    // The sandbox will not start, but report its other errors too so that they can be fixed together.
    const more = sandbox === null ? [] : resultOf(readProcesses(master, name, sandbox, options)).problems;
    // Ids that no container config sets come from the sandbox, whose problems are already reported.
    const own = more.filter(({ key, line }) => line > 0 || (key !== 'user-id' && key !== 'group-id'));
    return { ...nothing, problems: [...loaded.problems, ...own] };
  }
  const read = readProcesses(master, name, loaded, options);
  const unclaimed = options.claimsIds && read.processes.length > 0 ? claimIdRange(loaded.value, name) : null;
  if (unclaimed !== null) return { ...nothing, problems: [loaded.problemAt('id-ranges', unclaimed)] };
  return { ...read, config: loaded.value };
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
 * Loads every sandbox. An unreadable sandbox does not affect the others. If the sandboxes cannot be listed, all that
 * have a folder in state-dir are refused, so that nothing is stopped by mistake.
 */
export function loadConfigs(master: MasterConfig, options: LoadOptions = {}): LoadedConfigs {
  const found = sandboxNames(master.sandboxesDir, master.processesDir);
  if ('unreadable' in found) {
    const problems = [makeProblem(master.sandboxesDir, null, '', found.unreadable)];
    const known = foldersOf(master.stateDir);
    const refusals = known.map((sandbox) => ({ sandbox, process: null }));
    return {
      problems,
      sandboxes: [],
      patterns: new Map(),
      desired: { instances: [], problems, brokenSandboxes: known, refusals },
    };
  }
  const unchanged = new Map(options.unchanged?.map((each) => [each.name, each]));
  const sandboxes = found.names.map((name) => unchanged.get(name) ?? readSandbox(master, name, options));
  const read = loadPatterns(master, found.patterns);
  const problems = [...found.problems, ...read.problems];
  return { problems, sandboxes, patterns: read.patterns, desired: desiredOf(problems, sandboxes) };
}

export function loadPatterns(
  master: MasterConfig,
  names: readonly string[],
): Pick<LoadedConfigs, 'patterns' | 'problems'> {
  const patterns = new Map<string, SandboxConfig>();
  const problems: ConfigProblem[] = [];
  for (const name of names) {
    const loaded = loadSandbox(join(master.sandboxesDir, `${name}${configSuffix}`));
    if (loaded.kind === 'refused') problems.push(...loaded.problems);
    else patterns.set(name, loaded.value);
  }
  return { patterns, problems };
}

/** Why processes cannot be started, by `SANDBOX/PROCESS`. */
export function refusalTexts({ sandboxes }: LoadedConfigs): Readonly<Record<string, string>> {
  const texts: Record<string, string> = {};
  for (const { name, problems, refusals, processes } of sandboxes) {
    const tell = (process: string, own: readonly ConfigProblem[]): void => {
      texts[`${name}/${process}`] = own
        .map(({ key, message }) => (key === '' ? message : `${key}: ${message}`))
        .join('; ');
    };
    for (const { process } of refusals) {
      if (process !== null)
        tell(
          process,
          problems.filter(({ key }) => key === '' || key.split('.')[0] === process),
        );
    }
    for (const each of processes) if (each.isRefused) tell(each.context.processName, each.problems);
  }
  return texts;
}

export function loadDesired(master: MasterConfig, options: LoadOptions = {}): DesiredState {
  return loadConfigs(master, options).desired;
}

/**
 * Checks again for files that were missing in images or on the host. Does not reload the host's configs: edits to them
 * take effect at the next signal. An image must give the same result twice, so that a partly copied file is never used.
 * `desired` is the same object if nothing has changed.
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
    problems: sortProblems(withoutRepeats([...problems, ...results.flatMap(own)])),
    brokenSandboxes: results.filter((each) => own(each).length > 0).map(({ name }) => name),
    refusals: results.flatMap(({ refusals }) => refusals),
  };
}

/** Several processes may share a container config, and each reports its problems. */
export function withoutRepeats(problems: readonly ConfigProblem[]): readonly ConfigProblem[] {
  const seen = new Map(problems.map((problem) => [JSON.stringify(problem), problem] as const));
  return [...seen.values()];
}

function foldersOf(dir: string): readonly string[] {
  return entriesOf(dir)
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => name);
}

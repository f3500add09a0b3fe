import { join } from 'node:path';
import { readRegularFile } from '../../config/load.ts';
import { type ConfigProblem, sortProblems } from '../../config/problem.ts';
import { makeProblem } from '../../config/yaml-source.ts';
import { addressOf } from '../instance/listeners.ts';
import { sandboxNamePattern } from './common.ts';
import { readContainer } from './container.ts';
import { folderProblems } from './host-folders.ts';
import {
  type LoadedSandbox,
  type LoadOptions,
  loadOneSandbox,
  loadPatterns,
  sandboxNames,
  treeStarter,
  withoutRepeats,
} from './load-desired.ts';
import { loadMaster } from './master.ts';
import type { MasterConfig } from './master-config.ts';
import { patternOf } from './pattern.ts';

export interface CheckResult {
  /** Any of these makes the check fail. */
  readonly problems: readonly ConfigProblem[];
  /** Reported without failing the check: sandboxes whose process config does not exist yet. */
  readonly warnings: readonly ConfigProblem[];
  /** One line that says what was checked. */
  readonly summary: string;
}

const nothing = 'nothing checked';

/** Checks every layer of a host's configuration without starting or changing anything. */
export function checkAll(masterPath: string, options: LoadOptions = {}): CheckResult {
  const loaded = loadMaster(masterPath);
  if (loaded.kind === 'refused') return { problems: loaded.problems, warnings: [], summary: nothing };
  const { master } = loaded;
  const found = sandboxNames(master.sandboxesDir, master.processesDir);
  if ('unreadable' in found) {
    const problem = makeProblem(master.sandboxesDir, null, '', found.unreadable);
    return { problems: [...folderProblems(master), problem], warnings: [], summary: nothing };
  }
  const { alternate } = options;
  const starter = treeStarter(master);
  const pattern =
    alternate !== undefined && sandboxNamePattern.test(alternate.sandbox) ? patternOf(alternate.sandbox) : null;
  if (
    alternate !== undefined &&
    pattern !== null &&
    [pattern, alternate.sandbox].some((name) => [...found.patterns, ...found.names].includes(name))
  ) {
    return checkMember(loadOneSandbox(master, alternate.sandbox, { starter, ...options }));
  }
  if (alternate !== undefined && !found.names.includes(alternate.sandbox)) {
    const known = found.names.length === 0 ? 'there is none' : `known: ${found.names.join(', ')}`;
    const problem = makeProblem(master.sandboxesDir, null, '', `no sandbox ${alternate.sandbox}; ${known}`);
    return { problems: [problem], warnings: [], summary: nothing };
  }
  const sandboxes = found.names
    .filter((name) => alternate === undefined || patternOf(name) === null)
    .map((name) => loadOneSandbox(master, name, { starter, ...options }));
  const patterns = loadPatterns(master, found.patterns);
  const instances = sandboxes.reduce((sum, each) => sum + each.instances.length, 0);
  return {
    problems: sortProblems([
      ...folderProblems(master),
      ...found.problems,
      ...withoutRepeats([patterns, ...sandboxes].flatMap(({ problems }) => problems)),
    ]),
    warnings: sortProblems([...sandboxes.flatMap(({ warnings }) => warnings), ...sharedAddresses(master, sandboxes)]),
    summary: `${sandboxes.length} sandbox(es), ${instances} instance(s)`,
  };
}

/**
 * The sandboxes of a pattern belong to different tenants, and a scheduler writes their process configs. An image that
 * cannot start must block neither other sandboxes nor the other entries of its file.
 */
function checkMember({ problems, refusals, instances }: LoadedSandbox): CheckResult {
  const all = sortProblems(withoutRepeats(problems));
  const summary = `1 sandbox(es), ${instances.length} instance(s)`;
  const isUnusable = refusals.some(({ process }) => process === null);
  return isUnusable ? { problems: all, warnings: [], summary } : { problems: [], warnings: all, summary };
}

/** If two sandboxes use the same socket, one tenant could get the other's connections. */
function sharedAddresses(master: MasterConfig, sandboxes: readonly LoadedSandbox[]): readonly ConfigProblem[] {
  const owners = new Map<string, string>();
  const warnings = new Map<string, ConfigProblem>();
  for (const { name, instances } of sandboxes) {
    for (const socket of instances.flatMap(({ sockets }) => sockets)) {
      const address = addressOf(socket);
      const other = owners.get(address) ?? name;
      owners.set(address, other);
      if (other === name) continue;
      const message = `${address} is a port of sandbox ${other} too: each may get the other's connections`;
      warnings.set(`${name} ${address}`, makeProblem(join(master.sandboxesDir, `${name}.yaml`), null, '', message));
    }
  }
  return [...warnings.values()];
}

/** Checks a single container config, for use during development. Needs neither image nor sandbox. */
export function checkContainer(file: string): CheckResult {
  const bytes = readRegularFile(file);
  if (typeof bytes === 'string') {
    return { problems: [makeProblem(file, null, '', bytes)], warnings: [], summary: nothing };
  }
  const loaded = readContainer(file, bytes);
  return loaded.kind === 'refused' || loaded.problems.length > 0
    ? { problems: loaded.problems, warnings: [], summary: nothing }
    : { problems: [], warnings: [], summary: `${loaded.value.kind} ${loaded.value.executable}` };
}

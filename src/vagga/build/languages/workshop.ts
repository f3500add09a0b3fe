import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { ContainerSpec } from '../../../native/container.ts';
import { projectPath } from '../../config/project-file.ts';
import { programCandidates } from '../../run/words.ts';
import { ensureUniverse } from '../distro/apt/repositories.ts';
import type { Distribution } from '../distro/distribution.ts';
import { addPackages, distributionOf, ensureDistribution } from '../distro/packages.ts';
import type { BuildJob, BuildState } from '../job.ts';
import { buildEnvironment, captureInRoot, runInRoot } from '../program.ts';
import { ensureFolder, pathInRoot } from '../root-path.ts';
import { isNothing, type Needs, type Surroundings } from './ecosystem.ts';
import type { PackageManager } from './settings.ts';

// Functions shared by all language steps.

/** Installs a step's packages. A root without a distribution gets Alpine, unless `keep` is empty. */
export async function provide(job: BuildJob, before: BuildState, { keep, build }: Needs): Promise<BuildState> {
  const none = distributionOf(job, before) === null;
  if (none && isNothing(keep)) return before;
  if (none) warn('no distribution is chosen before this step: using Alpine');
  let state = none ? await ensureDistribution(job, before) : before;
  const distro = distributionOf(job, state);
  if (distro?.kind === 'ubuntu') state = ensureUniverse(job, state, distro);
  if (!isNothing(keep)) state = await addPackages(job, state, keep, { keep: true });
  if (!isNothing(build)) state = await addPackages(job, state, build, { keep: false });
  return state;
}

/** Part of cache names, because binaries built on one distribution do not work on another. */
export function distributionId(job: BuildJob, state: BuildState): string {
  const distro: Distribution | null = distributionOf(job, state);
  if (distro === null) return 'unknown';
  return `${distro.kind}-${distro.kind === 'alpine' ? distro.version : distro.codename}`;
}

/** Adds a program's variables and caches to the state. !Env takes precedence. */
export function within(job: BuildJob, state: BuildState, { env, caches }: Surroundings): BuildState {
  const binds = new Map(state.binds);
  for (const [path, name] of caches) {
    const source = join(job.cache, name);
    mkdirSync(source, { recursive: true });
    ensureFolder(job.root, path);
    binds.set(path, { source, readonly: false });
  }
  return { ...state, binds, env: new Map([...Object.entries(env), ...state.env]) };
}

export function run(
  job: BuildJob,
  state: BuildState,
  around: Surroundings,
  words: readonly string[],
  change: Partial<ContainerSpec> = {},
): Promise<void> {
  return runInRoot(job, within(job, state, around), words, change);
}

export function capture(
  job: BuildJob,
  state: BuildState,
  around: Surroundings,
  words: readonly string[],
): Promise<string> {
  return captureInRoot(job, within(job, state, around), words);
}

export function used(state: BuildState, manager: PackageManager): BuildState {
  return {
    ...state,
    languages: { ...state.languages, used: new Set([...state.languages.used, manager]) },
  };
}

/** The path of a program in the container; null if it is not installed. */
export function programInside(job: BuildJob, state: BuildState, name: string): string | null {
  const candidates = programCandidates(name, buildEnvironment(job, state).PATH);
  return candidates.find((path) => existsSync(pathInRoot(job.root, path))) ?? null;
}

/** Converts a project path to a path in the container. */
export function insideProject(path: string): string {
  const relative = projectPath(path);
  if (relative === null) throw new Error(`${path} is outside of the project`);
  return relative === '' ? '/work' : `/work/${relative}`;
}

/** Converts the container path of a project file to a host path. */
export function onHost(job: BuildJob, inside: string): string {
  return join(job.project, inside.slice('/work'.length));
}

/**
 * Runs a tool that creates a lock file if it is missing, then removes the new file. The file is part of the version, so
 * keeping it would make the new build outdated.
 */
export async function withoutNewLock(lock: string, work: () => Promise<void>): Promise<void> {
  if (existsSync(lock)) return work();
  warn(`there is no ${basename(lock)}: each build takes the newest versions that fit`);
  try {
    await work();
  } finally {
    rmSync(lock, { force: true });
  }
}

export function warn(message: string): void {
  process.stderr.write(`WARNING: ${message}\n`);
}

/**
 * Installs distribution packages for steps that need them:
 *
 *     const names = { debian: ['python3-venv'], alpine: ['python3', 'py3-pip'] };
 *     state = await addPackages(job, state, names, { keep: true });
 *
 * This installs the list for the root's distribution immediately. With `keep: false` the packages are build-deps. They
 * are removed when the build ends, unless a step asks to keep them or a kept package needs them.
 *
 * If the root has no known distribution, `addPackages` throws an error with advice. `distributionOf` returns the root's
 * distribution. `ensureDistribution` installs Alpine if the root has none, which is the default for language steps.
 */
import type { BuildJob, BuildState } from '../job.ts';
import { addAlpinePackages, finishAlpine, startAlpine } from './alpine/alpine.ts';
import { addAptPackages, finishApt, withApt } from './apt/apt.ts';
import { type Distribution, detectDistribution } from './distribution.ts';

export interface PackageNames {
  /** For Debian, and for Ubuntu unless it has its own list. */
  readonly debian: readonly string[];
  readonly ubuntu?: readonly string[];
  readonly alpine: readonly string[];
}

/** The Alpine version that language steps install in a root without a distribution. */
const implicitAlpine = 'v3.22';

export async function addPackages(
  job: BuildJob,
  state: BuildState,
  names: PackageNames,
  { keep }: { readonly keep: boolean },
): Promise<BuildState> {
  const distro = distributionOf(job, state);
  switch (distro?.kind) {
    case undefined:
      throw new Error(
        'no distribution is selected; put one before this step: !Debian bookworm, !Ubuntu noble or !Alpine v3.22',
      );
    case 'debian':
    case 'ubuntu': {
      const packages = distro.kind === 'ubuntu' ? (names.ubuntu ?? names.debian) : names.debian;
      return addAptPackages(job, state, distro, packages, keep);
    }
    case 'alpine':
      return addAlpinePackages(job, state, distro, names.alpine, keep);
    default:
      return distro satisfies never;
  }
}

/** The distribution that a step selected, otherwise the one detected from the root's files. */
export function distributionOf(job: BuildJob, state: BuildState): Distribution | null {
  return state.distro ?? detectDistribution(job.root);
}

/** Records the root's existing distribution in the state and mounts its caches for later steps. */
export function withDistribution(job: BuildJob, state: BuildState, distro: Distribution | null): BuildState {
  return distro === null || distro.kind === 'alpine' ? { ...state, distro } : withApt(job, state, distro);
}

/** Records the root's distribution in the state. Installs Alpine if the root has none. */
export async function ensureDistribution(job: BuildJob, state: BuildState): Promise<BuildState> {
  const distro = distributionOf(job, state);
  return distro === null ? startAlpine(job, state, implicitAlpine) : withDistribution(job, state, distro);
}

/** Removes build-deps and writes the package list next to the root. Runs before the final cleanup of a build. */
export async function finishDistribution(job: BuildJob, state: BuildState): Promise<void> {
  const { distro } = state;
  switch (distro?.kind) {
    case undefined:
      return;
    case 'debian':
    case 'ubuntu':
      return finishApt(job, state, distro);
    case 'alpine':
      return finishAlpine(job, state, distro);
    default:
      return distro satisfies never;
  }
}

import { join } from 'node:path';
import type { Step } from '../config/steps.ts';
import { cacheDirs } from './cache-dirs.ts';
import { copyTree } from './copy-tree.ts';
import { detectDistribution } from './distro/distribution.ts';
import { withDistribution } from './distro/packages.ts';
import type { BuildJob, BuildState } from './job.ts';
import { withSettings } from './languages/steps.ts';
import { imageVariables, withImageVariables } from './oci/image-environment.ts';
import { subConfig } from './sub-config.ts';

/** Copies the root of another container. */
export async function takeRoot(job: BuildJob, name: string): Promise<void> {
  const built = job.built.get(name);
  if (built === undefined) throw new Error(`container ${name} is not built`);
  await copyTree(join(built, 'root'), job.root, `container ${name}`);
}

/** Inherits the settings and final actions from the steps of that container and its bases. */
export function inherit(job: BuildJob, state: BuildState, name: string): BuildState {
  const container = job.containers.get(name);
  if (container === undefined) throw new Error(`there is no container ${name}`);
  // Inherit the variables of any image among its steps.
  const built = job.built.get(name);
  const begun = built === undefined ? state : withImageVariables(job, state, imageVariables(built));
  return inheritSteps(job, begun, container.setup);
}

function inheritSteps(job: BuildJob, state: BuildState, setup: readonly Step[]): BuildState {
  let now = state;
  for (const step of setup) {
    switch (step.tag) {
      case 'Container':
        now = inherit(job, now, step.value);
        break;
      case 'SubConfig': {
        const inner = subConfig(job, step.value);
        now = inheritSteps(inner.job, now, inner.setup);
        break;
      }
      case 'Env':
        now = { ...now, env: new Map([...now.env, ...step.value]) };
        break;
      case 'Remove':
        now = { ...now, atEnd: [...now.atEnd, { kind: 'remove', path: step.value }] };
        break;
      case 'EmptyDir':
        now = { ...now, atEnd: [...now.atEnd, { kind: 'empty', path: step.value }] };
        break;
      case 'EnsureDir':
        now = { ...now, atEnd: [...now.atEnd, { kind: 'ensure', path: step.value }] };
        break;
      case 'CacheDirs':
        now = cacheDirs(job, now, step.value);
        break;
      default: // the step's result is already in the root; only settings affect later steps
        now = withSettings(now, step);
    }
  }
  return withDistribution(job, now, detectDistribution(job.root));
}

import { containerOfStep } from '../../config/references.ts';
import type { Step } from '../../config/steps.ts';
import { pinnedStep } from '../../lock/pinned.ts';
import { contentOf } from '../download.ts';
import { treeOf } from '../git.ts';
import type { BuildJob } from '../job.ts';
import { topOf } from './plan.ts';

/**
 * The inputs of a step beyond the fields of the version. `unknown`: known only after the step has run. `undetermined`:
 * never known, so neither this step nor later ones are cached.
 */
export type StepContent =
  | { readonly kind: 'known'; readonly content: readonly string[] }
  | { readonly kind: 'unknown' }
  | { readonly kind: 'undetermined' };

const nothing: StepContent = { kind: 'known', content: [] };
const wholeCommit = /^[0-9a-f]{40}([0-9a-f]{24})?$/;

export async function stepContent(job: BuildJob, given: Step): Promise<StepContent> {
  const { step } = pinnedStep(job.lock, given);
  switch (step.tag) {
    case 'Tar':
    case 'TarInstall':
    case 'Unzip':
    case 'Download': {
      const { url, sha256 } = step.value;
      if (sha256 !== null) return nothing;
      const sum = await contentOf(job, url, null);
      return sum === null ? { kind: 'unknown' } : { kind: 'known', content: [sum] };
    }
    case 'Git':
    case 'GitInstall': {
      if (step.value.revision !== null && wholeCommit.test(step.value.revision)) return nothing;
      try {
        return { kind: 'known', content: [await treeOf(job, step.value)] };
      } catch {
        // The step itself will report the error.
        return { kind: 'unknown' };
      }
    }
    case 'Py2Install':
    case 'Py3Install':
    case 'Py2Requirements':
    case 'Py3Requirements':
      // The step also installs these, so a cached layer without them must not match.
      return { kind: 'known', content: ['ca-certificates'] };
    case 'Copy':
      // Files in external volumes are not hashed.
      return step.value.source.startsWith('/volumes/') ? { kind: 'undetermined' } : nothing;
    case 'OciImage':
      // A tag or a project folder may refer to a different image each time.
      return step.value.image.includes('@sha256:') ? nothing : { kind: 'undetermined' };
    case 'Dockerfile':
      return { kind: 'known', content: [job.images.get(step.value)?.id ?? ''] };
    case 'Devcontainer':
    case 'SubConfig':
      // It may contain any of these steps.
      return { kind: 'undetermined' };
    default: {
      const other = containerOfStep(step);
      if (other === null) return nothing;
      const top = topOf(job.built.get(other));
      return top === null ? { kind: 'undetermined' } : { kind: 'known', content: [top] };
    }
  }
}

/** Whether the step leaves the root unchanged. */
export function leavesRoot(step: Step): boolean {
  return step.tag === 'Env' || step.tag === 'Depends';
}

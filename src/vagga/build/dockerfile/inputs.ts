// Hashes the inputs of a Dockerfile without building it. Unlike the id of an image, the result does not depend on the cache.
import { errorText } from '../../../base/error-text.ts';
import type { StepOf } from '../../config/steps.ts';
import { withPlan } from '../../dockerfile/build/build.ts';
import { hashOf } from '../../dockerfile/build/digests.ts';
import { inputsOf } from '../../dockerfile/build/inputs.ts';
import type { DockerfilePart } from '../../version/options.ts';
import type { CollectPolicy } from '../layers/collect.ts';
import { requestOfStep } from './request.ts';

export function dockerfileParts(
  project: string,
  given: StepOf<'Dockerfile'>,
  force: boolean,
  policy: CollectPolicy,
): Promise<readonly DockerfilePart[]> {
  const request = requestOfStep(project, given, force);
  return withPlan(request, policy, async ({ stages, config }, layers) => {
    // An action names the stages and images that it reads, and these have their own parts or ids.
    const around = { request, layers, rootOf: async () => null };
    const parts: DockerfilePart[] = [];
    for (const { name, base, steps } of stages) {
      parts.push({ key: 'base', source: `${request.file}, ${name}`, digest: hashOf(base) });
      for (const step of steps) {
        const source = `${step.place}: ${step.title}`;
        const inputs = await inputsOf(step, around).catch((error) => {
          throw new Error(`${source}: ${errorText(error)}`);
        });
        parts.push({ key: 'input', source, digest: hashOf([step.action, inputs.map((each) => each.name)]) });
      }
    }
    return [...parts, { key: 'config', source: request.file, digest: hashOf(config) }];
  });
}

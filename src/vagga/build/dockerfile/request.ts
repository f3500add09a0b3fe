import type { StepOf } from '../../config/steps.ts';
import { readDockerfile } from '../../dockerfile/read.ts';
import type { BuildRequest } from '../../dockerfile/request.ts';
import { privateIgnore } from '../../dockerfile/secrets.ts';

/** The request for a !Dockerfile step, without its secrets. Only `force` asks registries for the present tags. */
export function requestOfStep(project: string, step: StepOf<'Dockerfile'>, force: boolean): BuildRequest {
  const input = readDockerfile(project, step.file, step.context);
  return {
    ...input,
    ignore: privateIgnore(project, input, step.secrets),
    target: step.target,
    args: step.args,
    secrets: new Map(),
    platform: null,
    force,
    keepsTags: !force,
    env: process.env,
    onEvent() {},
  };
}

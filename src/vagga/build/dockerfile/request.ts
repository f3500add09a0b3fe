import { relative } from 'node:path';
import type { StepOf } from '../../config/steps.ts';
import { readDockerfile } from '../../dockerfile/read.ts';
import type { BuildRequest } from '../../dockerfile/request.ts';
import { secretFile } from '../../dockerfile/secrets.ts';

/** The request for a !Dockerfile step, without its secrets. Only `force` asks registries for the present tags. */
export function requestOfStep(project: string, step: StepOf<'Dockerfile'>, force: boolean): BuildRequest {
  const input = readDockerfile(project, step.file, step.context);
  // COPY . would otherwise put earlier builds and the files of secrets into the image.
  const secretFiles = [...step.secrets.values()]
    .flatMap(({ file }) => (file === null ? [] : relative(input.context, secretFile(project, file))))
    .filter((path) => !path.startsWith('../'))
    .map((path) => `/${path.replace(/[*?[\\]/g, '\\$&')}`);
  return {
    ...input,
    ignore: [input.ignore, '**/.vagga', ...secretFiles].join('\n'),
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

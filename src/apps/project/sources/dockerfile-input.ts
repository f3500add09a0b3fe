// Finds the Dockerfile that the key `build` means: one of the project, or the generated one.
import { resolve } from '../../../base/local-path.ts';
import { type DockerfileInput, readDockerfile } from '../../../vagga/dockerfile/read.ts';
import type { Project } from '../locate.ts';
import type { Build } from '../manifest/build.ts';
import { isGenerated } from '../starter/wishes.ts';

export function dockerfileOf({ folder, starter }: Project, build: Build): DockerfileInput {
  if (starter === undefined || !isGenerated(folder, build))
    return readDockerfile(folder, build.file, build.context, build.text);
  return {
    context: resolve(folder, starter.context),
    file: `generated Dockerfile for ${starter.title}`,
    text: starter.dockerfile,
    ignore: `${starter.ownIgnore}\n${starter.ignore}`,
  };
}

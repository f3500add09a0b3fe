import { dirname, join } from 'node:path';
import type { ImageConfig } from '../../../oci/layout.ts';
import { noteInput } from '../../base/noted-inputs.ts';
import { imageVariablesFile as file, readBuildFile, writeBuildFile } from '../../store/build-file.ts';
import type { BuildJob, BuildState } from '../job.ts';

// An image's variables apply to later steps, like those of !Env. For commands they have the lowest precedence.

/** Parses `KEY=value` entries and ignores malformed ones. */
export function variablesOf({ Env }: ImageConfig): ReadonlyMap<string, string> {
  return new Map(
    (Env ?? []).flatMap((each) => {
      const at = each.indexOf('=');
      return at < 1 ? [] : [[each.slice(0, at), each.slice(at + 1)] as const];
    }),
  );
}

/** The image variables of a build; empty if no step used an image. */
export function imageVariables(build: string): ReadonlyMap<string, string> {
  const path = join(build, file);
  noteInput('file', path);
  return new Map(Object.entries((readBuildFile(path) ?? {}) as Readonly<Record<string, string>>));
}

/** Applies the variables to later steps and stores them for commands. */
export function withImageVariables(
  job: BuildJob,
  state: BuildState,
  variables: ReadonlyMap<string, string>,
): BuildState {
  const build = dirname(job.root);
  const all = new Map([...imageVariables(build), ...variables]);
  if (all.size > 0) writeBuildFile(join(build, file), JSON.stringify(Object.fromEntries([...all].sort())));
  return { ...state, env: new Map([...state.env, ...variables]) };
}

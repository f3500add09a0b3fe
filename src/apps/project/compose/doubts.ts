// Finds signs that a deployment lacks an option or a file which the release that serves had.
import { isCredentialName } from '../../../base/credentials.ts';
import type { Release } from '../../model/release.ts';
import type { Project } from '../locate.ts';
import { processNameOf } from './convert/conversion.ts';
import type { LoadedCompose } from './load/model.ts';

/** Returns complete sentences. `old` is the release that serves. */
export function doubtsOf(
  loaded: LoadedCompose,
  project: Project,
  release: Release,
  old: Release | undefined,
): readonly string[] {
  return [
    ...otherSelection(loaded, old),
    ...lostVariables(release, old),
    ...partlyOverridden(project, release),
    ...emptyCredentials(loaded, release),
  ];
}

/** Compose makes an unset variable empty, and many programs then admit everybody. */
function emptyCredentials({ trace }: LoadedCompose, { secrets }: Release): readonly string[] {
  const names = [...trace.lacking].filter((name) => isCredentialName(name) && !Object.hasOwn(secrets, name));
  return names.map(
    (name) => `${name} is empty. Set it in .env or as a secret. If it may be empty, write:  \${${name}:-}`,
  );
}

/** A forgotten option would deploy the files for development, or remove services. */
function otherSelection({ files, inactive }: LoadedCompose, old: Release | undefined): readonly string[] {
  const before = old?.sourceFiles ?? files;
  return [
    ...(before.join() === files.join()
      ? []
      : [`The app was deployed from ${before.join(' and ')}, and now from ${files.join(' and ')}.`]),
    ...inactive
      .filter(({ name }) => old?.processes[processNameOf(name)])
      .map(({ name, profiles }) => `${name} will be removed. To keep it, add: --profile ${profiles[0]}`),
  ];
}

/** A variable that is missing from an env file would fall back to its default or to nothing. */
export function lostVariables({ processes, secrets }: Release, old: Release | undefined): readonly string[] {
  return Object.entries(processes).flatMap(([name, { sealed = {}, references = {} }]) => {
    const lost = Object.keys(old?.processes[name]?.sealed ?? {}).filter(
      (each) => !(each in sealed || each in secrets || each in references),
    );
    return lost.length === 0 ? [] : `${name} no longer gets ${lost.join(', ')} from an env file or the environment.`;
  });
}

/** This machine cannot read a secret, so it cannot put it into another value. */
function partlyOverridden({ manifest }: Project, { secrets }: Release): readonly string[] {
  return manifest.processes.flatMap(({ name, sealed }) =>
    [...(sealed?.environ ?? [])].flatMap(([variable, { value, masked }]) => {
      const used = Object.keys(secrets).find((secret) => masked.includes(`\${${secret}}`));
      return used === undefined || variable in secrets || sealed?.kept?.has(value)
        ? []
        : `${variable} of ${name} has the value of ${used} on this machine, not the secret of that name. Set ${variable} as a secret too.`;
    }),
  );
}

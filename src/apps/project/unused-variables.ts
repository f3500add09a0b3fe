// Finds variables and secrets that cannot have the effect that the user expects.
import type { Release } from '../model/release.ts';
import { someOf } from './image/incomplete.ts';
import type { Project } from './locate.ts';
import { manifestFile } from './manifest/manifest.ts';

/** Bundlers write the values of these into the code for the browser, during the build. */
const forBrowser = /^(?:NEXT_PUBLIC|VITE|REACT_APP|VUE_APP|GATSBY|EXPO_PUBLIC)_/;

interface VariableUse {
  /** The release has only static files, or a server for them that Stellwerk has added. */
  readonly isSite: boolean;
  /** The names in `build.args`. Null: the app has no build here that could take a value. */
  readonly args: readonly string[] | null;
}

/** `names` are those of `environ` or of secrets. Returns a complete warning, or null. */
function unusedVariables(names: readonly string[], { isSite, args }: VariableUse): string | null {
  const unused = names.filter((name) => (isSite || (args !== null && forBrowser.test(name))) && !args?.includes(name));
  if (unused.length === 0) return null;
  const reason = isSite
    ? `${someOf(unused)} ${unused.length === 1 ? 'has' : 'have'} no effect, because no program of a static site reads variables.`
    : `The code for the browser does not get ${someOf(unused)}, because the build reads neither environ nor secrets.`;
  if (args === null) return reason;
  return `${reason} To give the build a value, which visitors may then see, write into ${manifestFile}:  build: {args: {${unused[0]}: VALUE}}`;
}

type Programs = Pick<Release, 'processes' | 'jobs' | 'prepare' | 'origins' | 'secrets'>;

function hasPrograms({ processes, jobs, prepare }: Programs): boolean {
  return Object.keys({ ...processes, ...jobs }).length > 0 || prepare !== undefined;
}

/** For `deploy`. An own Dockerfile may take the values in a way that is not visible here. */
export function variableWarnings({ manifest, starter, kind }: Project, release: Programs): readonly string[] {
  const [web] = manifest.processes;
  const isOnlyServer =
    starter?.isSite === true && Object.keys({ ...release.processes, ...release.jobs }).join() === 'web';
  const isSite = !hasPrograms(release) || isOnlyServer;
  const build = starter?.build ?? (isSite ? web?.keys.build : null);
  const args = build ? [...build.args.keys()] : isSite && kind === 'dockerfile' ? [] : null;
  const names = [
    ...(manifest.keys.environ?.keys() ?? []),
    ...(web?.keys.environ?.keys() ?? []),
    ...Object.keys(release.secrets),
  ];
  const warning = unusedVariables(
    [...new Set(names)].filter((name) => !isOnlyServer || name !== 'PORT'),
    { isSite, args },
  );
  return warning === null ? [] : [warning];
}

/** For `secrets set`, which knows only the release that serves. */
export function secretWarning(names: readonly string[], serving: Programs): string | null {
  const isBuilt = serving.origins?.some(({ kind }) => kind !== 'image') === true;
  return unusedVariables(names, { isSite: !hasPrograms(serving), args: isBuilt ? [] : null });
}

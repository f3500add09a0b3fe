// `db upgrade` deploys one database, so it builds only the programs that change with it.
import { type Declared, hasOwnImage } from './manifest/manifest.ts';
import { volumeNames, volumeUseOf } from './manifest/volume-use.ts';
import type { BuildContext } from './sources/source.ts';

type Context = Pick<BuildContext, 'upgraded' | 'serving'>;

/**
 * The programs to build. An image has the configs of all its programs, and a config names the other users of its volumes.
 * So these are built together, and the next deployment finds them unchanged.
 */
export function programsToBuild(
  { upgraded, serving }: Context,
  programs: readonly Declared[],
  main: Declared | null,
): ReadonlySet<Declared> {
  if (upgraded === undefined) return new Set(programs);
  const volumesOf = ({ name, keys }: Declared): readonly string[] => [
    ...volumeNames(keys.volumes ?? new Map()),
    ...((serving?.processes[name] ?? serving?.jobs[name])?.volumes ?? []),
  ];
  const hasMainImage = (each: Declared): boolean => each === main || !hasOwnImage(each);
  const borrows = ({ keys }: Declared, lender: Declared): boolean =>
    (keys.imageVolumesFrom ?? []).some((entry) => volumeUseOf(entry).name === lender.name);
  const belongTogether = (a: Declared, b: Declared): boolean =>
    (hasMainImage(a) && hasMainImage(b)) ||
    borrows(a, b) ||
    borrows(b, a) ||
    volumesOf(a).some((volume) => volumesOf(b).includes(volume));
  const chosen = new Set(programs.filter(({ name }) => name === upgraded));
  for (const each of chosen) for (const other of programs) if (belongTogether(each, other)) chosen.add(other);
  return chosen;
}

/** Whether a program that is built can contain what `build-command` writes. */
export function needsBuildCommand({ project, ...context }: Context & Pick<BuildContext, 'project'>): boolean {
  const { processes, jobs, keys: app } = project.manifest;
  const hasWeb = processes.some(({ name }) => name === 'web');
  // The main program gets the files of the app.
  const getsFiles = ({ name, keys, database }: Declared): boolean =>
    Boolean(!keys.image || keys.files || keys.mounts?.size) ||
    Boolean(!database && (name === 'web' || !hasWeb) && (app.files || app.static));
  return context.upgraded === undefined || [...programsToBuild(context, [...processes, ...jobs], null)].some(getsFiles);
}

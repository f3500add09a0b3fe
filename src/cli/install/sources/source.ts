import { errorText } from '../../../base/error-text.ts';
import type { PackageFile, Packages } from '../packages.ts';
import { type NamedHost, NothingChanged } from '../refusals.ts';

/** Where packages come from. It builds or downloads only those that a host needs. */
export interface PackageSource {
  /** The version that it builds from sources, which may have changed since a host got that version. */
  readonly builtVersion?: string;
  /** `present` is the version of a cluster that gets more hosts. */
  list(present?: string): Packages;
  read(file: PackageFile): Promise<Buffer>;
}

/** What to say about the hosts that get no package, because they have the version that the source builds. */
export function keptBuildNotes(
  { builtVersion }: PackageSource,
  hosts: readonly Pick<NamedHost, 'hostname' | 'installed'>[],
): readonly string[] {
  const names = hosts.flatMap(({ hostname, installed }) =>
    installed !== null && installed.kind !== 'unfinished' && installed.version === builtVersion ? hostname : [],
  );
  const text = `The installed build of ${builtVersion} stays on ${names.join(', ')}, even if the sources have changed.`;
  return names.length === 0
    ? []
    : [`${text} To install them, raise the version in package.json and run "stellwerk hosts upgrade HOST…".`];
}

export type Contents = ReadonlyMap<PackageFile, Buffer>;

/** Reads each file once. They stay in memory, so the hosts get exactly the verified bytes. Throws NothingChanged. */
export async function readPackages(
  source: PackageSource,
  steps: readonly { readonly file: PackageFile | null }[],
): Promise<Contents> {
  const contents = new Map<PackageFile, Buffer>();
  try {
    for (const file of new Set(steps.flatMap((step) => step.file ?? []))) contents.set(file, await source.read(file));
  } catch (error) {
    throw new NothingChanged([errorText(error)]);
  }
  return contents;
}

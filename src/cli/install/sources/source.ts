import { errorText } from '../../../base/error-text.ts';
import type { PackageFile, Packages } from '../packages.ts';
import { Refusal } from '../refusals.ts';

/** Where packages come from. It builds or downloads only those that a host needs. */
export interface PackageSource {
  /** `present` is the version of a cluster that gets more hosts. */
  list(present?: string): Packages;
  read(file: PackageFile): Promise<Buffer>;
}

export type Contents = ReadonlyMap<PackageFile, Buffer>;

/** Reads each file once. They stay in memory, so the hosts get exactly the verified bytes. Throws a Refusal. */
export async function readPackages(
  source: PackageSource,
  steps: readonly { readonly file: PackageFile | null }[],
): Promise<Contents> {
  const contents = new Map<PackageFile, Buffer>();
  try {
    for (const file of new Set(steps.flatMap((step) => step.file ?? []))) contents.set(file, await source.read(file));
  } catch (error) {
    throw new Refusal([errorText(error)]);
  }
  return contents;
}

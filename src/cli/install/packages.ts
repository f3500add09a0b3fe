// Finds package files on this computer, and chooses one for a host.

import { existsSync, readdirSync, statSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { UsageError } from '../../client/exits.ts';
import type { Facts, PackageFormat } from './facts.ts';

export interface PackageFile {
  /** On this computer, or a URL. */
  readonly path: string;
  readonly version: string;
  readonly format: PackageFormat;
  readonly architecture: string;
}

export interface Packages {
  readonly files: readonly PackageFile[];
  /** Where they were looked for. */
  readonly places: readonly string[];
}

const rpmArchitectures: Readonly<Record<string, string>> = { amd64: 'x86_64', arm64: 'aarch64' };

export function isSupported(architecture: string): boolean {
  return Object.entries(rpmArchitectures).flat().includes(architecture);
}

/** Null: the file is not named like a package of Stellwerk. */
export function packageAt(path: string): PackageFile | null {
  const name = basename(path);
  const deb = /^stellwerk_(\d[\w.~+-]*)-\d+_(amd64|arm64)\.deb$/.exec(name);
  const [, version, architecture] = deb ?? /^stellwerk-(\d[\w.~+]*)-\d+\.(x86_64|aarch64)\.rpm$/.exec(name) ?? [];
  if (version === undefined || architecture === undefined) return null;
  return { path, version, architecture, format: deb === null ? 'rpm' : 'deb' };
}

/** `named` are files and folders. */
export function findPackages(named: readonly string[]): Packages {
  const places = [...new Set(named.map((each) => resolve(each)))];
  return { places, files: places.flatMap(packagesIn) };
}

function packagesIn(place: string): readonly PackageFile[] {
  if (!existsSync(place)) throw new UsageError(`--package ${place}: there is no such file or folder`);
  if (statSync(place).isDirectory()) return readdirSync(place).flatMap((name) => packageAt(join(place, name)) ?? []);
  const file = packageAt(place);
  if (file !== null) return [file];
  throw new UsageError(
    `--package ${place}: expected a file with its original name, stellwerk_VERSION-1_ARCH.deb or stellwerk-VERSION-1.ARCH.rpm`,
  );
}

type System = Pick<Facts, 'format' | 'architecture'>;

export function packageFor({ format, architecture }: System, version: string, all: Packages): PackageFile | undefined {
  return all.files.find(
    (file) => file.version === version && file.format === format && file.architecture === architecture,
  );
}

function packageName({ format, architecture }: System, version: string): string {
  return format === 'rpm' ? `stellwerk-${version}-1.${architecture}.rpm` : `stellwerk_${version}-1_${architecture}.deb`;
}

/** The packages for all systems, whether they exist or not. */
export function packagesOfVersion(version: string, pathOf: (name: string) => string): readonly PackageFile[] {
  return Object.entries(rpmArchitectures)
    .flatMap(([deb, rpm]) => [
      { format: 'deb', architecture: deb } as const,
      { format: 'rpm', architecture: rpm } as const,
    ])
    .map((system) => ({ ...system, version, path: pathOf(packageName(system, version)) }));
}

export function missingPackageText(system: System, version: string, { places }: Packages): string {
  return `it needs ${packageName(system, version)}, which is not in ${places.join(' or ')}. Name the file or its folder with --package, or a release with --release-url and --release-key; "npm run package" in a checkout builds it`;
}

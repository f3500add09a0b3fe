import type { PackageNames } from '../distro/packages.ts';

// Describes what a language step needs and runs. Each ecosystem has a file that computes this; steps.ts executes it.

export interface Needs {
  /** Packages that stay in the image. */
  readonly keep: PackageNames;
  /** Packages needed only during the build: headers, compilers, version control. */
  readonly build: PackageNames;
}

/** Path inside → folder of the build cache. */
export type Caches = ReadonlyMap<string, string>;

/** The variables and caches of a program. !Env overrides the variables. */
export interface Surroundings {
  readonly env: Readonly<Record<string, string>>;
  readonly caches: Caches;
}

export const nothing: PackageNames = { debian: [], alpine: [] };

export function isNothing(names: PackageNames): boolean {
  return names.debian.length === 0 && names.alpine.length === 0;
}

export function together(...all: readonly PackageNames[]): PackageNames {
  return {
    debian: [...new Set(all.flatMap((names) => names.debian))],
    alpine: [...new Set(all.flatMap((names) => names.alpine))],
  };
}

export const compilers: PackageNames = { debian: ['build-essential'], alpine: ['build-base'] };
export const git: PackageNames = { debian: ['git', 'ca-certificates'], alpine: ['git'] };
export const mercurial: PackageNames = { debian: ['mercurial', 'ca-certificates'], alpine: ['mercurial'] };
export const subversion: PackageNames = { debian: ['subversion', 'ca-certificates'], alpine: ['subversion'] };

import { existsSync, readFileSync } from 'node:fs';
import { pathInRoot } from '../root-path.ts';
import { osRelease } from './os-release.ts';

/** The distribution of a root, with the state of its package manager. */
export type Distribution = AptDistribution | AlpineDistribution;

export interface AptDistribution {
  readonly kind: 'debian' | 'ubuntu';
  /** bookworm, noble … */
  readonly codename: string;
  /** The apt names of this build's build-deps, which are removed when the build ends. */
  readonly buildDeps: readonly string[];
  /** Whether this build has updated the package lists since it last changed the repositories. */
  readonly updated: boolean;
}

export interface AlpineDistribution {
  readonly kind: 'alpine';
  /** v3.22 … or edge. */
  readonly version: string;
  readonly buildDeps: readonly string[];
}

/** Detects the distribution of any root, also one from an archive, image or other container; null if unknown. */
export function detectDistribution(root: string): Distribution | null {
  const release = ['/etc/os-release', '/usr/lib/os-release']
    .map((path) => pathInRoot(root, path))
    .find((file) => existsSync(file));
  if (release === undefined) return null;
  const fields = osRelease(readFileSync(release, 'utf8'));
  const has = (path: string): boolean => existsSync(pathInRoot(root, path));
  const ids = [fields.get('ID') ?? '', ...(fields.get('ID_LIKE') ?? '').split(' ')];
  if (ids.includes('alpine')) {
    const version = /^(\d+\.\d+)\.\d+$/.exec(fields.get('VERSION_ID') ?? '')?.[1];
    return { kind: 'alpine', version: version === undefined ? 'edge' : `v${version}`, buildDeps: [] };
  }
  const kind = (['ubuntu', 'debian'] as const).find((id) => ids.includes(id));
  if (kind === undefined || !has('/usr/bin/apt-get')) return null;
  const codename = fields.get('VERSION_CODENAME') ?? fields.get('UBUNTU_CODENAME') ?? 'sid';
  return { kind, codename, buildDeps: [], updated: false };
}

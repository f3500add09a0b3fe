import { existsSync, readdirSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { readRegularFile } from '../../config/load.ts';
import { ManifestError } from './failure.ts';
import { type Manifest, manifestFile } from './manifest/manifest.ts';
import { readManifest } from './manifest/read.ts';

export interface Project {
  readonly folder: string;
  /** Not necessarily valid if it comes from the folder. */
  readonly name: string;
  /** Empty: the agent of this host. */
  readonly cluster: readonly string[];
  readonly manifest: Manifest;
}

/** Finds the project that contains a folder. Throws a ManifestError. */
export function projectIn(from: string): Project | null {
  for (let folder = resolve(from); ; folder = dirname(folder)) {
    if (existsSync(join(folder, manifestFile))) return projectAt(folder);
    const typo = join(folder, 'stellwerk.yml');
    if (existsSync(typo)) throw new ManifestError(`${typo} is not read; rename it to ${manifestFile}`);
    if (hasVagga(folder)) return projectAt(folder);
    if (folder === dirname(folder)) return kindOfFolder(from) === null ? null : projectAt(resolve(from));
  }
}

export function projectAt(folder: string): Project {
  const file = join(folder, manifestFile);
  const bytes = existsSync(file) ? readRegularFile(file) : new Uint8Array();
  if (typeof bytes === 'string') throw new ManifestError(`${file}: ${bytes}`);
  const manifest = readManifest(bytes);
  const words =
    basename(folder)
      .toLowerCase()
      .match(/[a-z\d]+/g) ?? [];
  return { folder, name: manifest.keys.name ?? words.join('-'), cluster: manifest.keys.cluster ?? [], manifest };
}

export function kindOfFolder(folder: string): 'vagga' | 'lithos' | 'static' | null {
  if (hasVagga(folder)) return 'vagga';
  if (lithosConfigs(folder).length > 0) return 'lithos';
  return existsSync(join(folder, 'index.html')) ? 'static' : null;
}

function hasVagga(folder: string): boolean {
  return ['vagga.yaml', '.vagga/vagga.yaml'].some((file) => existsSync(join(folder, file)));
}

/** Names of the container configs in config/. Other projects have YAML files there too, so the content counts. */
export function lithosConfigs(folder: string): readonly string[] {
  const configs = join(folder, 'config');
  if (statSync(configs, { throwIfNoEntry: false })?.isDirectory() !== true) return [];
  return readdirSync(configs)
    .filter(
      (name) => name.endsWith('.yaml') && Buffer.from(readRegularFile(join(configs, name))).includes('executable'),
    )
    .map((name) => basename(name, '.yaml'))
    .sort();
}

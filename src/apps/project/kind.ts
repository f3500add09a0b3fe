// Decides from which files the programs of a project are made, unless they have `image` or `build`.
import { existsSync, readdirSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { readRegularFile } from '../../config/load.ts';
import { isBelow } from '../../config/paths.ts';
import { dockerfileIn } from '../../vagga/dockerfile/read.ts';
import { namesOf } from './manifest/declaration.ts';
import { processKeys } from './manifest/keys.ts';
import { has, type Manifest } from './manifest/manifest.ts';
import { hasBuildScript } from './unbuilt-site.ts';

/** `starter`: plain source, for which a Dockerfile may be generated. */
export type ProjectKind = 'vagga' | 'lithos' | 'static' | 'dockerfile' | 'starter';

/** Each language of `starter/` has one of these. Most commands need only the kind, and do not load that code. */
const sourceMarks = [
  ...['package.json', 'pyproject.toml', 'requirements.txt', 'uv.lock', 'Pipfile', 'manage.py'],
  ...['go.mod', 'Gemfile', 'composer.json', 'index.php'],
  ...['public', 'web', 'public_html'].map((folder) => `${folder}/index.php`),
];

/** The kinds of version 0.2.0 come first, so that a project keeps its source. */
export function kindOf(folder: string, manifest: Manifest | null): ProjectKind | null {
  const exists = (file: string): boolean => existsSync(join(folder, file));
  if (hasVagga(folder)) return 'vagga';
  if (lithosConfigs(folder).length > 0) return 'lithos';
  const served = [...(manifest?.keys.static?.values() ?? [])];
  const built = dockerfileIn(folder) !== null ? 'dockerfile' : sourceMarks.some(exists) ? 'starter' : null;
  if (served.length === 0 && !exists('index.html')) return built;
  const web = manifest?.processes.find(({ name }) => name === 'web');
  const runs = web !== undefined && namesOf(processKeys).some((key) => key !== 'http' && has(web.keys, key));
  const needsBuild =
    served.length === 0
      ? hasBuildScript(folder)
      : served.some((each) => each.startsWith('/') && !isBelow(each, '/work'));
  return runs || needsBuild ? (built ?? 'static') : 'static';
}

export function hasVagga(folder: string): boolean {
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

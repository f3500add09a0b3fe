import { posix } from 'node:path';
import type { StepOf } from '../../config/steps.ts';
import type { NpmDependency } from '../../version/node-packages.ts';
import { compilers, git, type Needs, nothing, type Surroundings, together } from './ecosystem.ts';

// npm and yarn. !NpmConfig configures both.

export type NpmConfig = StepOf<'NpmConfig'>;

/** The container folder with all installed packages. Usable as NODE_PATH. */
export const modulesFolder = '/usr/lib/node_modules';

/** Yarn needs its own folder, because it removes everything that is not in its lock file, even npm and itself. */
export const yarnFolder = '/usr/lib/yarn/node_modules';

const fromGit = /^(git[+:@]|(github|gitlab|bitbucket|gist):)|\.git(#|$)|^[\w-][\w.-]*\/[\w.-]+(#|$)/;

/** `spec` is in npm's syntax: `name`, `name@version`, or a source location. */
function needsGit(spec: string): boolean {
  const version = /^(?:@[^/@]+\/)?[^/@:]+@(.+)$/.exec(spec)?.[1];
  return fromGit.test(version ?? (spec.startsWith('@') ? '' : spec));
}

export function npmNeeds(config: NpmConfig, specs: readonly string[]): Needs {
  const vcs = specs.some(needsGit) ? [git] : [];
  if (!config.installNode) return { keep: nothing, build: together(...vcs) };
  // npm stays, because users expect it in a development environment. node-gyp builds native addons.
  return {
    keep: { debian: ['nodejs', 'npm', 'ca-certificates'], alpine: ['nodejs', 'npm'] },
    build: together(compilers, { debian: ['python3', 'libnode-dev'], alpine: ['python3', 'nodejs-dev'] }, ...vcs),
  };
}

export const npmSurroundings: Surroundings = {
  env: {
    npm_config_cache: '/tmp/npm-cache',
    npm_config_update_notifier: 'false',
    npm_config_fund: 'false',
    npm_config_audit: 'false',
    npm_config_progress: 'false',
  },
  caches: new Map([['/tmp/npm-cache', 'npm-cache']]),
};

export function npmInstall(config: NpmConfig, specs: readonly string[]): readonly string[] {
  return [...[config.npmExe, 'install', '--global', '--prefix=/usr', '--no-audit', '--no-fund', '--', ...specs]];
}

/** Node looks here for the packages of programs in /work, with `require` and with `import`. */
export const topModules = '/node_modules';

/** The container folder with the packages of a lock file. */
export const lockedFolder = '/usr/lib/npm-ci';

/** `settings` is the path of an `.npmrc`. */
export function npmCiWords(config: NpmConfig, dev: boolean, settings: string | null): readonly string[] {
  return [config.npmExe, 'ci', dev ? '--include=dev' : '--omit=dev', ...(settings ? [`--userconfig=${settings}`] : [])];
}

export function npmList(config: NpmConfig): readonly string[] {
  return [...[config.npmExe, 'list', '--global', '--prefix=/usr', '--all']];
}

/** Returns arguments for npm. Bundled dependencies have no version, so an entry in another section overrides them. */
export function dependencySpecs(dependencies: readonly NpmDependency[]): readonly string[] {
  const named = new Set(dependencies.filter((each) => !isBundled(each)).map((each) => each.name));
  const kept = dependencies.filter((each) => !isBundled(each) || !named.has(each.name));
  return [...new Set(kept.map(({ name, version }) => `${name}@${version}`))];
}

function isBundled({ section }: NpmDependency): boolean {
  return /^bundled?Dependencies$/.test(section);
}

export function isDefaultYarn(config: NpmConfig): boolean {
  return ['yarn', '/usr/bin/yarn'].includes(config.yarnExe);
}

/** Yarn's package in the npm registry. Defaults to the latest yarn 1, which supports `--modules-folder`. */
export function yarnPackage(config: NpmConfig): string {
  return `yarn@${config.yarnVersion ?? '1'}`;
}

export const yarnSurroundings: Surroundings = {
  env: { ...npmSurroundings.env, YARN_CACHE_FOLDER: '/tmp/yarn-cache' },
  caches: new Map([...npmSurroundings.caches, ['/tmp/yarn-cache', 'yarn-cache']]),
};

export function yarnInstall(config: NpmConfig, step: StepOf<'YarnDependencies'>): readonly string[] {
  return [
    ...[config.yarnExe, 'install', '--non-interactive', '--no-progress', '--frozen-lockfile'],
    `--modules-folder=${yarnFolder}`,
    `--production=${step.production}`,
    ...(step.optional ? [] : ['--ignore-optional']),
  ];
}

export interface Link {
  readonly path: string;
  readonly to: string;
}

/** The links into yarn's folder: from /usr/bin for programs, from npm's folder for packages, including scoped ones. */
export function yarnLinks(programs: readonly string[], packages: readonly string[]): readonly Link[] {
  const link = (from: string, path: string): Link => ({
    path: posix.join(from, path.slice(path.startsWith('.bin/') ? '.bin/'.length : 0)),
    to: posix.join(yarnFolder, path),
  });
  return [
    ...programs.map((name) => link('/usr/bin', `.bin/${name}`)),
    ...packages.map((name) => link(modulesFolder, name)),
  ];
}

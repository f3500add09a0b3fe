// Installs the packages of a package.json. Projects in other languages also need this for their assets.
import { existing, type Files, jsonOf } from './files.ts';
import { cachedRun, type Lines } from './recipe.ts';
import { pinnedVersion, seriesIn } from './versions.ts';

export interface PackageJson {
  readonly main: string;
  readonly scripts: Readonly<Record<string, string>>;
  readonly dependencies: Readonly<Record<string, string>>;
  readonly devDependencies: Readonly<Record<string, string>>;
  readonly engines: { readonly node?: string };
  readonly volta: { readonly node?: string };
  readonly packageManager: string;
  readonly workspaces: unknown;
}

export interface NodePackages {
  readonly json: Partial<PackageJson>;
  readonly manager: 'npm' | 'pnpm' | 'yarn';
  readonly version: string;
  /** The image for `install`. It has compilers if a package may need them. */
  readonly image: string;
  /** Installs the package manager. */
  readonly setup: Lines;
  /** Installs all packages, and copies the sources. */
  readonly install: Lines;
  /** Removes the packages for development, if the manager can do so without installing the others again. */
  readonly prune: string | undefined;
  readonly ignore: Lines;
  readonly notes: Lines;
}

interface Manager {
  readonly name: NodePackages['manager'];
  readonly lock: string | undefined;
  readonly setup: Lines;
  readonly cache: string;
  readonly install: string;
  readonly prune?: string;
}

/** Releases with long-term support, the default first. */
const series = ['24', '22', '26', '20'] as const;
const codeNames: Readonly<Record<string, string>> = { hydrogen: '18', iron: '20', jod: '22', krypton: '24' };

export function nodePackages(files: Files): NodePackages {
  const json = jsonOf<PackageJson>(files, 'package.json');
  const { name, lock, setup, cache, install, prune } = managerOf(files, json);
  const version =
    pinnedVersion(files, ['.nvmrc', '.node-version'], 'nodejs|node') ??
    codeNames[files.text('.nvmrc').match(/^lts\/(\w+)/)?.[1] ?? ''] ??
    seriesIn(json.volta?.node ?? json.engines?.node, series);
  const compiles = /node-gyp(?!-build)|node-pre-gyp|prebuild-install/.test(files.text(lock ?? 'package.json'));
  const settings = existing(files, ['.npmrc', '.yarnrc', '.yarnrc.yml', 'pnpm-workspace.yaml']);
  const logins = settings.filter((path) =>
    /(?:_auth\w*|_password|npmAuth\w+)"?\s*[=:]\s*"?[^\s$"]/.test(files.text(path)),
  );
  const hasWorkspaces = json.workspaces !== undefined || /^packages:/m.test(files.text('pnpm-workspace.yaml'));
  const needsSources =
    hasWorkspaces ||
    ['preinstall', 'install', 'postinstall', 'prepare'].some((script) => json.scripts?.[script] !== undefined) ||
    Object.values({ ...json.dependencies, ...json.devDependencies }).some((each) =>
      /^(?:file|link|portal):/.test(each),
    );
  const inputs = ['package.json', ...(lock ? [lock] : []), ...settings.filter((path) => !logins.includes(path))];
  const folders = existing(files, ['.yarn/releases', '.yarn/plugins', '.yarn/patches', 'patches', 'prisma']);
  const run = cachedRun([cache], install);
  return {
    json,
    manager: name,
    version,
    image: `node:${version}${compiles ? '' : '-slim'}`,
    setup,
    install: needsSources
      ? ['COPY . .', run]
      : [`COPY ${inputs.join(' ')} ./`, ...folders.map((folder) => `COPY ${folder} ${folder}`), run, 'COPY . .'],
    prune: hasWorkspaces ? undefined : prune,
    ignore: ['**/node_modules', name === 'yarn' && '.pnp.*', name === 'yarn' && '.yarn/install-state.gz', ...logins],
    notes: [
      lock === undefined && `There is no lock file, so builds may get different packages. Run "${name} install".`,
      ...logins.map((path) => `${path} contains a login, so the build does not get it. Pass it as a build secret.`),
    ],
  };
}

function managerOf(files: Files, json: Partial<PackageJson>): Manager {
  const [, declared, version] = String(json.packageManager).match(/^(npm|pnpm|yarn)@(\d+(?:\.\d+)*)/) ?? [];
  const locks = { pnpm: ['pnpm-lock.yaml'], yarn: ['yarn.lock'], npm: ['npm-shrinkwrap.json', 'package-lock.json'] };
  const names = ['pnpm', 'yarn', 'npm'] as const;
  const name = names.find((each) => (declared ? each === declared : existing(files, locks[each]).length > 0)) ?? 'npm';
  const [lock] = existing(files, locks[name]);
  const locked = lock === undefined ? '' : files.text(lock);
  // Newer images lack Corepack, and older ones have a Yarn that must be replaced.
  const global = (spec: string): string => `RUN npm install --global ${name === 'yarn' ? '--force ' : ''}${spec}`;
  if (name === 'npm')
    return {
      name,
      lock,
      setup: [],
      cache: '/root/.npm',
      install: lock ? 'npm ci' : 'npm install',
      prune: 'npm prune --omit=dev',
    };
  if (name === 'pnpm') {
    const format = locked.match(/^lockfileVersion: '?(\d+)/)?.[1];
    return {
      name,
      lock,
      setup: [global(`pnpm@${version ?? (format === '5' ? 7 : format === '6' ? 8 : 10)}`)],
      cache: '/root/.local/share/pnpm/store',
      install: `pnpm install${lock ? ' --frozen-lockfile' : ''}`,
      prune: 'CI=true pnpm prune --prod --ignore-scripts',
    };
  }
  const format = locked.match(/^__metadata:\s+version: (\d+)/m)?.[1];
  if (version?.startsWith('1.') ?? format === undefined)
    return {
      name,
      lock,
      setup: [global(`yarn@${version ?? 1}`)],
      cache: '/usr/local/share/.cache/yarn',
      install: `yarn install${lock ? ' --frozen-lockfile' : ''}`,
    };
  return {
    name,
    lock,
    // With node_modules, programs start without Yarn and without its cache.
    setup: [
      global(`@yarnpkg/cli-dist@${version ?? (Number(format) < 7 ? 3 : 4)}`),
      'ENV YARN_NODE_LINKER=node-modules',
    ],
    cache: '/root/.yarn/berry',
    install: `yarn install${lock ? ' --immutable' : ''}`,
  };
}

export function dependsOn({ json }: NodePackages, ...names: readonly string[]): boolean {
  return names.some((name) => (json.dependencies?.[name] ?? json.devDependencies?.[name]) !== undefined);
}

/** The text of `NAME.config.js` or a variant of it, without line comments. */
export function configOf(files: Files, name: string): string {
  return ['js', 'mjs', 'cjs', 'ts', 'mts']
    .map((extension) => files.text(`${name}.config.${extension}`))
    .join('')
    .replace(/^\s*\/\/.*/gm, '');
}

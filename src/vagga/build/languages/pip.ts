import type { StepOf } from '../../config/steps.ts';
import type { PackageNames } from '../distro/packages.ts';
import {
  compilers,
  git,
  mercurial,
  type Needs,
  nothing,
  type Surroundings,
  subversion,
  together,
} from './ecosystem.ts';

export type PipConfig = StepOf<'PipConfig'>;
export type PythonVersion = 2 | 3;

/** The packages to install: requirement specifiers in pip's syntax, or a requirements file in the project. */
export type PipSource =
  | { readonly kind: 'packages'; readonly packages: readonly string[] }
  | { readonly kind: 'requirements'; readonly file: string; readonly lines: readonly string[] };

export function pythonOf(config: PipConfig, version: PythonVersion): string {
  return config.pythonExe ?? `python${version}`;
}

/** pip runs from its wheel, so that packages in the image cannot come to rely on pip's own dependencies. */
const wheels: Readonly<Record<PythonVersion, PackageNames>> = {
  2: { debian: ['python-pip-whl'], alpine: [] },
  3: { debian: ['python3-pip-whl'], alpine: [] },
};

/** Needed to compile source packages. */
export const pythonCompilers: Readonly<Record<PythonVersion, PackageNames>> = {
  2: together(compilers, { debian: ['python2-dev'], alpine: ['python2-dev'] }),
  3: together(compilers, { debian: ['python3-dev'], alpine: ['python3-dev'] }),
};

const vcs = [
  ['git', git],
  ['hg', mercurial],
  ['svn', subversion],
] as const;

export function pipNeeds(config: PipConfig, version: PythonVersion, source: PipSource): Needs {
  const lines = source.kind === 'packages' ? source.packages : source.lines;
  const tools = vcs.filter(([scheme]) => lines.some((line) => line.includes(`${scheme}+`))).map(([, names]) => names);
  if (!config.installPython) return { keep: nothing, build: together(...tools) };
  const python = `python${version}`;
  // The base of Alpine has the CA certificates.
  return {
    keep: { debian: [python, 'ca-certificates'], alpine: [python] },
    build: together(wheels[version], ...tools),
  };
}

const cacheFolder = '/tmp/pip-cache';

/** `distroId` identifies the distribution, because locally built wheels link against its libraries. */
export function pipSurroundings(config: PipConfig, distroId: string): Surroundings {
  return {
    env: {
      PIP_CACHE_DIR: cacheFolder,
      PIP_DISABLE_PIP_VERSION_CHECK: '1',
      PIP_NO_INPUT: '1',
      PIP_PROGRESS_BAR: 'off',
      // The container is already the isolated environment that PEP 668 requires.
      PIP_BREAK_SYSTEM_PACKAGES: '1',
      PIP_ROOT_USER_ACTION: 'ignore',
      // The checkout folder for `-e git+…`. pip's default is the current folder, which is the project.
      PIP_SRC: '/usr/local/src',
    },
    caches: new Map([
      [`${cacheFolder}/http`, 'pip-cache-http'],
      [`${cacheFolder}/http-v2`, 'pip-cache-http-v2'], // pip 23.3 and later
      ...(config.cacheWheels ? [[`${cacheFolder}/wheels`, `pip-cache-wheels-${distroId}`] as const] : []),
    ]),
  };
}

/** The options that select pip's package sources. */
function sources(config: PipConfig): readonly string[] {
  const [index, ...moreIndexes] = config.indexUrls;
  return [
    ...(index === undefined ? [] : [`--index-url=${index}`]),
    ...moreIndexes.map((url) => `--extra-index-url=${url}`),
    ...config.findLinks.map((link) => `--find-links=${link}`),
    ...config.trustedHosts.map((host) => `--trusted-host=${host}`),
  ];
}

/** `pip` is the command that starts pip. */
export function pipInstall(config: PipConfig, pip: readonly string[], source: PipSource): readonly string[] {
  return [
    ...[...pip, 'install', ...sources(config)],
    ...(config.dependencies ? [] : ['--no-deps']),
    ...(config.allowPreReleases ? ['--pre'] : []),
    ...(source.kind === 'packages' ? ['--', ...source.packages] : [`--requirement=${source.file}`]),
  ];
}

/** A dry run of pipInstall that prints a JSON report to stdout (pip 22.2 and later). */
export function pipReport(config: PipConfig, pip: readonly string[], source: PipSource): readonly string[] {
  const [start, rest] = [pip.length + 1, pipInstall(config, pip, source)];
  return [...rest.slice(0, start), '--dry-run', '--quiet', '--report=-', ...rest.slice(start)];
}

/** Whether the report lists a source package, which may need a compiler. Also true if the report is unreadable. */
export function hasSources(report: string): boolean {
  try {
    const { install } = JSON.parse(report) as { install: readonly { download_info: { url: string } }[] };
    return install.some(({ download_info }) => !new URL(download_info.url).pathname.endsWith('.whl'));
  } catch {
    return true;
  }
}

/** The folder of the pip installed for `get-pip-args`. It is not part of the image. */
export const ownPip = '/tmp/vagga-pip';

/** The command that installs pip with `get-pip-args`, such as `pip==23.0`. */
export function ownPipInstall(config: PipConfig, pip: readonly string[]): readonly string[] {
  return [...[...pip, 'install', ...sources(config), '--upgrade', `--target=${ownPip}`, ...config.getPipArgs]];
}

/**
 * A script that finds pip, for any Python version. It prefers the path of a wheel from Debian (python3-pip-whl) or
 * ensurepip, because a wheel leaves no files behind. Otherwise it prints `-m` if pip is installed, or nothing.
 */
export const findPip = `
import glob, os, sys
mark = 'py%d' % sys.version_info[0]
folders = ['/usr/share/python-wheels', os.path.join(os.path.dirname(os.__file__), 'ensurepip', '_bundled')]
wheels = [each for folder in folders for each in sorted(glob.glob(os.path.join(folder, 'pip-*.whl')))]
fitting = [each for each in wheels if mark in os.path.basename(each).split('-')[2].split('.')]
if fitting:
    print(os.path.join(fitting[-1], 'pip'))
else:
    try:
        import pip
        print('-m')
    except ImportError:
        pass
`;

/** `found` is the output of findPip. */
export function pipWords(python: string, found: string): readonly string[] {
  const place = found.trim();
  if (place === '') {
    throw new Error(
      `${python} has no pip: neither a wheel of it (python3-pip-whl, ensurepip) nor an installed one; install one by a step before`,
    );
  }
  return place === '-m' ? [python, '-m', 'pip'] : [python, place];
}

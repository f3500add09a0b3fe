import type { StepOf } from '../../config/steps.ts';
import { compilers, git, type Needs, nothing, type Surroundings, together } from './ecosystem.ts';

export type GemConfig = StepOf<'GemConfig'>;

export function gemProgram({ gemExe }: GemConfig): string {
  return gemExe ?? '/usr/bin/gem';
}

export function gemNeeds(config: GemConfig, what: 'gem' | 'bundle', gemfile: string): Needs {
  const vcs = mentionsGit(gemfile) ? [git] : [];
  if (!config.installRuby) return { keep: nothing, build: together(...vcs) };
  const bundler = what === 'bundle';
  return {
    keep: {
      debian: ['ruby', 'ca-certificates', ...(bundler ? ['bundler'] : [])],
      alpine: ['ruby', ...(bundler ? ['ruby-bundler'] : [])],
    },
    build: together(compilers, { debian: ['ruby-dev'], alpine: ['ruby-dev'] }, ...vcs),
  };
}

function mentionsGit(gemfile: string): boolean {
  return gemfile
    .split('\n')
    .some((line) => /^[^#]*\b(git|github|gitlab|bitbucket|gist)(:|['"]?\s*=>|\s+['"])/.test(line));
}

/** `gemFolder` is the output of `gem env gemdir`. Gems cached there are not downloaded again. */
export function gemSurroundings(gemFolder: string): Surroundings {
  return {
    env: {
      // Debian's gem refuses to update itself without this variable.
      REALLY_GEM_UPDATE_SYSTEM: '1',
      BUNDLE_SILENCE_ROOT_WARNING: '1',
      BUNDLE_APP_CONFIG: '/tmp/bundle', // the default is .bundle in the project
      BUNDLE_SYSTEM_BINDIR: '/usr/local/bin',
    },
    caches: new Map([[`${gemFolder}/cache`, 'gems-cache']]),
  };
}

export function gemInstall(config: GemConfig, packages: readonly string[]): readonly string[] {
  return [...[gemProgram(config), 'install', '--no-document', '--bindir=/usr/local/bin', ...packages]];
}

/** Older versions cannot read the current index. Newer ones are kept, because distribution packages depend on them. */
const oldestGem = [3, 0] as const;

/** `update-gem`: the command that updates this version of gem; null if no update is needed. */
export function gemUpdate(config: GemConfig, version: string): readonly string[] | null {
  const [major = 0, minor = 0] = version.trim().split('.').map(Number);
  const isOld = major < oldestGem[0] || (major === oldestGem[0] && minor < oldestGem[1]);
  return config.updateGem && isOld ? [gemProgram(config), 'update', '--system', '--no-document'] : null;
}

const policies = ['LowSecurity', 'MediumSecurity', 'HighSecurity'];

export function gemBundleProblem({ trustPolicy }: StepOf<'GemBundle'>): string | null {
  if (trustPolicy === null || policies.includes(trustPolicy)) return null;
  return `trust-policy "${trustPolicy}": expected one of ${policies.join(', ')}`;
}

export function bundleInstall(step: StepOf<'GemBundle'>): readonly string[] {
  return [...['bundle', 'install'], ...(step.trustPolicy === null ? [] : [`--trust-policy=${step.trustPolicy}`])];
}

/** `gemfile` is a path in the container. With a lock file, only the locked gems are installed. */
export function bundleVariables(
  gemfile: string,
  step: StepOf<'GemBundle'>,
  locked: boolean,
): Readonly<Record<string, string>> {
  return {
    BUNDLE_GEMFILE: gemfile,
    ...(step.without.length > 0 ? { BUNDLE_WITHOUT: step.without.join(':') } : {}),
    ...(locked ? { BUNDLE_FROZEN: 'true' } : {}),
  };
}

export function gemList(config: GemConfig): readonly string[] {
  return [gemProgram(config), 'list', '--local'];
}

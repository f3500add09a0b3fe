import type { Step, StepOf } from '../../config/steps.ts';

/** The settings of !PipConfig and similar steps. Each step replaces all earlier settings of its kind. */
export interface LanguageSettings {
  readonly pip: StepOf<'PipConfig'>;
  readonly npm: StepOf<'NpmConfig'>;
  readonly gem: StepOf<'GemConfig'>;
  readonly composer: StepOf<'ComposerConfig'>;
}

/** Must match the defaults in src/vagga/config/language-steps.ts. */
export const defaultSettings: LanguageSettings = {
  pip: {
    dependencies: false,
    indexUrls: [],
    findLinks: [],
    trustedHosts: [],
    cacheWheels: true,
    installPython: true,
    allowPreReleases: false,
    pythonExe: null,
    getPipArgs: [],
  },
  npm: { npmExe: 'npm', installNode: true, installYarn: true, yarnExe: '/usr/bin/yarn', yarnVersion: null },
  gem: { installRuby: true, gemExe: null, updateGem: true },
  composer: {
    installRuntime: true,
    installDev: false,
    runtimeExe: null,
    includePath: null,
    keepComposer: false,
    vendorDir: null,
  },
};

/** The settings after a step. Only configuration steps change them. */
export function configured(settings: LanguageSettings, step: Step): LanguageSettings {
  switch (step.tag) {
    case 'PipConfig':
      return { ...settings, pip: step.value };
    case 'NpmConfig':
      return { ...settings, npm: step.value };
    case 'GemConfig':
      return { ...settings, gem: step.value };
    case 'ComposerConfig':
      return { ...settings, composer: step.value };
    default:
      return settings;
  }
}

/** Tracks the package managers that a build has used. Each gets a package list next to the root. */
export interface LanguageState {
  readonly settings: LanguageSettings;
  readonly used: ReadonlySet<PackageManager>;
}

export type PackageManager = 'pip2' | 'pip3' | 'npm' | 'gem' | 'composer';

export const initialLanguages: LanguageState = { settings: defaultSettings, used: new Set() };

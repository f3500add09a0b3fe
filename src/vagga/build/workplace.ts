import type { Project } from '../config/project.ts';
import type { Settings } from '../config/settings.ts';
import type { IdMaps } from '../run/own-id-maps.ts';
import type { Store } from '../store/layout.ts';
import type { Version } from '../version/version.ts';

export interface Workplace {
  readonly project: Project;
  readonly settings: Settings;
  readonly store: Store;
  /** A line for stderr. */
  readonly tell: (message: string) => void;
  /** A line for stderr where VAGGA_LOG asks for it. */
  readonly debug?: (message: () => string) => void;
}

export interface Readiness {
  /** Builds although there is a build of this version. */
  readonly force: boolean;
  /** `--no-build`: refuses where a build is needed. */
  readonly build: boolean;
  /** `--no-version-check`: takes what was built last, whatever has changed. */
  readonly versionCheck: boolean;
  /** False: `--no-image-download`. */
  readonly imageDownload?: boolean;
}

/** Containers that are built and current, each looked at once. */
export interface Containers {
  /** The folder of a container's build, `.roots/NAME.HASH8`; built where need be. Throws a Refusal. */
  ready(name: string): Promise<string>;
  /** The same of several, at once. */
  allReady(names: readonly string[]): Promise<void>;
  mapsOf(name: string): IdMaps;
  /** `root/` of all that are ready. */
  roots(): ReadonlyMap<string, string>;
  /** `details`: each file as a field of its own. */
  version(name: string, details: boolean): Promise<Version>;
}

import type { Container } from '../config/container.ts';
import type { StepOf } from '../config/steps.ts';
import type { BuiltImage } from '../dockerfile/request.ts';
import type { Lock } from '../lock/lock-file.ts';
import type { Distribution } from './distro/distribution.ts';
import { initialLanguages, type LanguageState } from './languages/settings.ts';
import type { LayerPlan } from './layers/plan.ts';
import type { ProjectWrite } from './stored.ts';

/** The builder's input. It must be plain data, because it is sent to another process. All paths are host paths. */
export interface BuildJob {
  readonly name: string;
  /** The root that is filled. */
  readonly root: string;
  readonly project: string;
  readonly cache: string;
  readonly externalVolumes: ReadonlyMap<string, string>;
  readonly container: Container;
  /** All containers of the project, by name. */
  readonly containers: ReadonlyMap<string, Container>;
  /** Folder of the build of each container that the steps name. */
  readonly built: ReadonlyMap<string, string>;
  /** By the value of each !Dockerfile step. The serialization of a job keeps the identity of objects. */
  readonly images: ReadonlyMap<object, BuiltImage>;
  /** Proxies. */
  readonly environment: ReadonlyMap<string, string>;
  readonly unmaskedProc: boolean;
  readonly lock: Lock;
  /** Setting `ca-certificates`: the path of a CA bundle on the host. */
  readonly caCertificates: string | null;
  readonly mirrors: Mirrors;
  /** Null: builds the root without caching its steps as layers. */
  readonly layers: LayerPlan | null;
  /** The container, or the id of the image, whose layers already form the root. Its step has nothing to copy. */
  readonly standsOn?: string;
}

/** The mirror settings. Null selects the default. */
export interface Mirrors {
  readonly ubuntu: string | null;
  readonly debian: string | null;
  readonly alpine: string | null;
  /** Setting `ubuntu-skip-locking`: builds do not lock the shared apt cache. */
  readonly skipAptLocking: boolean;
}

/** The state passed from each step to the next. */
export interface BuildState {
  /** Variables set by !Env. */
  readonly env: ReadonlyMap<string, string>;
  /** Mounted for program steps: path inside → folder of the host. */
  readonly binds: ReadonlyMap<string, { readonly source: string; readonly readonly: boolean }>;
  /** Actions to repeat when the build ends, in this order. */
  readonly atEnd: readonly AtEnd[];
  /** The distribution that a step selected. If null, the root may still contain one. */
  readonly distro: Distribution | null;
  readonly languages: LanguageState;
  /** Absent: there are none, or they are unknown. */
  readonly projectWrites?: readonly ProjectWrite[];
}

export interface AtEnd {
  readonly kind: 'remove' | 'empty' | 'ensure';
  readonly path: string;
}

export const initialState: BuildState = {
  env: new Map(),
  binds: new Map(),
  atEnd: [],
  distro: null,
  languages: initialLanguages,
};

export type Copy = StepOf<'Copy'>;

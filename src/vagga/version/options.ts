import type { IdSpan } from '../../native/hash.ts';
import type { Container } from '../config/container.ts';
import type { StepOf } from '../config/steps.ts';
import type { Lock } from '../lock/lock-file.ts';
import type { HashCache } from './cache.ts';

/** The parts of a project that a version depends on. */
export interface VersionedProject {
  /** Absolute folder of the project. */
  readonly root: string;
  readonly containers: ReadonlyMap<string, Container>;
}

export interface VersionOptions {
  /** Converts file owners to container ids. If empty, host ids are used. */
  readonly uidMap?: readonly IdSpan[];
  readonly gidMap?: readonly IdSpan[];
  /** Threads that read files. */
  readonly threads: number;
  /** Gives each file its own field with a digest. This reads all files. */
  readonly details?: boolean;
  readonly cache?: HashCache;
  /** The absolute root of a container's current build; null if it is not built. */
  readonly builtRoot: (container: string) => string | null;
  /** Loads the containers of a YAML file below a folder, for !SubConfig; null if the file does not exist. */
  readonly subConfig: (folder: string, path: string) => SubConfig | null;
  /** Hashes the inputs of a !Dockerfile step. Throws an error that names file and line. */
  readonly dockerfile?: (step: StepOf<'Dockerfile'>) => Promise<readonly DockerfilePart[]>;
  /** Digests of what builds fetch; none by default. */
  readonly lock?: Lock;
  /** Called once per warning, for rules that match nothing and for skipped files. */
  readonly warn?: (message: string) => void;
}

export interface DockerfilePart {
  readonly key: 'base' | 'input' | 'config';
  /** Its place in the Dockerfile. It is not hashed. */
  readonly source: string;
  readonly digest: string;
}

export type SubConfig =
  | {
      readonly kind: 'containers';
      readonly containers: ReadonlyMap<string, Container>;
      /** The error of each invalid container. */
      readonly mistakes?: ReadonlyMap<string, string>;
    }
  | { readonly kind: 'refused'; readonly reason: string };

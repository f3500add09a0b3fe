import type { IdSpan } from '../../native/hash.ts';
import type { Container } from '../config/container.ts';
import type { Lock } from '../lock/lock-file.ts';
import type { HashCache } from './cache.ts';

/** What of a loaded project a version depends on. */
export interface VersionedProject {
  /** Absolute folder of the project. */
  readonly root: string;
  readonly containers: ReadonlyMap<string, Container>;
}

export interface VersionOptions {
  /** Ids of the files as they are seen in the container; empty for as they are on the host. */
  readonly uidMap?: readonly IdSpan[];
  readonly gidMap?: readonly IdSpan[];
  /** Threads that read files. */
  readonly threads: number;
  /** Each file as a field of its own, with its digest: all is read then. */
  readonly details?: boolean;
  readonly cache?: HashCache;
  /** Absolute root of a container as it is built now; null where it is not. */
  readonly builtRoot: (container: string) => string | null;
  /** Containers of a YAML file below a folder, for !SubConfig; null where there is no such file. */
  readonly subConfig: (folder: string, path: string) => SubConfig | null;
  /** Digests of what builds fetch; none by default. */
  readonly lock?: Lock;
  /** Told once each: rules that take nothing, files left out. */
  readonly warn?: (message: string) => void;
}

export type SubConfig =
  | {
      readonly kind: 'containers';
      readonly containers: ReadonlyMap<string, Container>;
      /** What is wrong with each of the others. */
      readonly mistakes?: ReadonlyMap<string, string>;
    }
  | { readonly kind: 'refused'; readonly reason: string };

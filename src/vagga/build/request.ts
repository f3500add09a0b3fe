import type { Container } from '../config/container.ts';
import type { Lock } from '../lock/lock-file.ts';
import type { IdMaps } from '../run/own-id-maps.ts';
import type { Indexing } from '../store/indexing.ts';
import type { Store } from '../store/layout.ts';
import type { Field } from '../version/field.ts';
import type { Mirrors } from './job.ts';
import type { CollectPolicy } from './layers/collect.ts';
import type { BuildScreen } from './screen.ts';

export interface BuildRequest {
  readonly project: string;
  readonly store: Store;
  readonly name: string;
  readonly container: Container;
  /** All containers of the project. */
  readonly containers: ReadonlyMap<string, Container>;
  /** The version; null if it is known only after the build, from `versionAfter`. */
  readonly hash: string | null;
  readonly versionAfter: () => Promise<string>;
  readonly maps: IdMaps;
  readonly built: ReadonlyMap<string, string>;
  /** Setting `external-volumes`. */
  readonly externalVolumes: ReadonlyMap<string, string>;
  /** Builds even if this version exists. */
  readonly force: boolean;
  /** Setting `build-lock-wait`. */
  readonly waitForLock: boolean;
  /** Setting `proxy-env-vars`. */
  readonly proxies: boolean;
  readonly mirrors: Mirrors;
  /** Setting `ca-certificates`. */
  readonly caCertificates: string | null;
  /** Whether to try `image-cache-url` first; default: no. */
  readonly imageDownload?: boolean;
  /** Whether to remove the previous build after this one succeeds; default: no. */
  readonly autoClean?: boolean;
  /** Caches the result of each step; null disables this. */
  readonly layers: LayerRequest | null;
  /** Selects the layers to remove after a build. */
  readonly collect: CollectPolicy;
  readonly indexing: Indexing;
  readonly lock: Lock;
  /** Prints a line to stderr. */
  readonly tell: (message: string) => void;
  readonly screen: BuildScreen;
}

export interface LayerRequest {
  /** The fields of the version, with one field for each file. */
  readonly fields: readonly Field[];
}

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
  /** All of the project. */
  readonly containers: ReadonlyMap<string, Container>;
  /** Its version; null: it is known once it is built, and `versionAfter` then tells it. */
  readonly hash: string | null;
  readonly versionAfter: () => Promise<string>;
  readonly maps: IdMaps;
  readonly built: ReadonlyMap<string, string>;
  /** Setting `external-volumes`. */
  readonly externalVolumes: ReadonlyMap<string, string>;
  /** Builds although there is one. */
  readonly force: boolean;
  /** Setting `build-lock-wait`. */
  readonly waitForLock: boolean;
  /** Setting `proxy-env-vars`. */
  readonly proxies: boolean;
  readonly mirrors: Mirrors;
  /** Setting `ca-certificates`. */
  readonly caCertificates: string | null;
  /** Whether `image-cache-url` is asked first; default: no. */
  readonly imageDownload?: boolean;
  /** Whether the build that was the newest so far is removed once this one is there; default: no. */
  readonly autoClean?: boolean;
  /** What each step makes is kept; null: it is not. */
  readonly layers: LayerRequest | null;
  readonly indexing: Indexing;
  readonly lock: Lock;
  /** A line for stderr. */
  readonly tell: (message: string) => void;
  readonly screen: BuildScreen;
}

export interface LayerRequest {
  /** What goes into the version, file by file. */
  readonly fields: readonly Field[];
  /** What is removed after a build. */
  readonly collect: CollectPolicy;
}

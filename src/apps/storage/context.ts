// What storage needs from the agent.

import type { Cluster } from '../../cluster/shell.ts';
import type { PeerConnector } from '../../http/peers/peer-connector.ts';
import type { PeerClient } from '../../http/peers/peer-http.ts';
import type { TreeClient } from '../../lithos/tree/client.ts';
import type { ContainerStatus } from '../../lithos/tree/status.ts';
import type { Sync } from '../../sync/shell.ts';
import type { AuditLog } from '../../verwalter/log/audit-log.ts';
import type { Verwalter } from '../../verwalter/verwalter.ts';
import type { AppFacts } from '../model/host-facts.ts';
import type { HostSettings } from '../model/host-settings.ts';
import type { AppsState } from '../model/state.ts';
import type { Lender } from './borrowed-image.ts';
import type { Keeper } from './model/keeper-api.ts';

/** Resolves when the scheduler knows that `app` gets data of the app `from`, or of an unknown origin. */
export type AnnounceCopy = (app: string, from?: string) => Promise<void>;

/** The parts and the folders of the agent. */
export interface StorageOptions {
  readonly verwalter: Verwalter;
  readonly cluster: Cluster;
  readonly sync: Sync;
  readonly http: PeerClient;
  readonly connector: PeerConnector | undefined;
  readonly tree: { readonly client: () => TreeClient };
  readonly audit: Pick<AuditLog, 'note'>;
  readonly announceCopy: AnnounceCopy;
  readonly keys: readonly Uint8Array[];
  readonly configDir: string;
  readonly syncDir: string;
  readonly storageDir: string;
  readonly logDir: string;
  readonly lithosMaster: string;
  readonly dryRun: boolean;
}

/** The part of the agent that runs apps. */
export interface StorageHost {
  /** Null: the host is not set up for apps. */
  readonly settings: () => HostSettings | null;
  readonly state: () => AppsState | null;
  readonly isDrained: (hostId: string) => boolean;
  /** The folders of volumes, as the tree has last reported them. */
  readonly folders: () => AppFacts['volumes'];
  /** As the tree has last reported them. */
  readonly containers: () => readonly ContainerStatus[];
  /** Whether the programs with volumes have not started since the boot. */
  readonly isBooting: () => boolean;
  readonly images: Lender['images'];
  /** The facts have changed. */
  readonly onChange: () => void;
}

export interface Lifetime {
  /** Called at shutdown, in reverse order. */
  readonly stops: (() => Promise<void> | void)[];
  readonly warn: (line: string) => void;
}

export interface StorageContext extends StorageOptions, StorageHost, Lifetime {
  /** Its calls reject with the code `absent` on a host without one. */
  readonly keeper: Keeper;
}

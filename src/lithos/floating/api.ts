// What the agent and the tree tell each other about floating addresses.
import { dirname, join } from 'node:path';

/** PUT /v1/floating of tree.sock. It replaces the previous table, and outlives the tree and a boot. */
export interface FloatingTable {
  readonly addresses: readonly FloatingAddress[];
  /** The address of this host in the cluster. */
  readonly own: string;
  /** Those of the other routers. */
  readonly peers: readonly string[];
  /** The HTTP port of the router. Null: it has no site yet, so it does not run. */
  readonly port: number | null;
  readonly isDrained: boolean;
}

export type FloatingAddress = {
  readonly ip: string;
  /** The virtual router id of VRRP. */
  readonly id: number;
  /** Keeps out advertisements from senders that have not seen one. */
  readonly password: string;
};

/** GET /v1/floating of tree.sock. */
export interface FloatingStatus {
  /** Null: this host can take an address. */
  readonly obstacle: FloatingObstacle | null;
  readonly hasHook: boolean;
  /** The addresses that are in no network of this host. */
  readonly routed: readonly string[];
  /** By address, since this host has taken it: null after a successful call of the hook, or how the last one has failed. */
  readonly hookResults: Readonly<Record<string, string | null>>;
  /** Whether it has addresses in its table. */
  readonly hasTable: boolean;
  /** By address: the machines that advertise it to this host, and are not among its peers. */
  readonly strangers: Readonly<Record<string, readonly string[]>>;
}

export interface FloatingObstacle {
  readonly kind: 'no-keepalived' | 'not-set-up' | 'no-interface' | 'failed';
  /** The agent holds the table back. This replaces `kind`. */
  readonly cause?: 'no-vrrp' | 'unannounced';
  readonly text: string;
}

/** POST /v1/vrrp of tree.sock. From the first request on, the tree counts the VRRP packets from `peer` to `own`. */
export interface VrrpProbe {
  readonly own: string;
  readonly peer: string;
  /** It also sends a packet to the peer. */
  readonly sends: boolean;
}

export interface VrrpCount {
  readonly received: number;
}

export const maxFloatingAddresses = 8;

/** The tree adds addresses to the host only if root has created this folder. It has the table and the hook. */
export function floatingFolder(lithosMaster: string): string {
  return join(dirname(lithosMaster), 'floating');
}

// The answers of queries over the cluster.
import type { Json } from '../../base/json.ts';
import type { Dataset } from '../query/dataset.ts';
import type { Beacon } from './message.ts';
import type { Link } from './state.ts';

/** By the id of the rule. */
export type Values = Readonly<Record<string, Dataset>>;

/** The source of a host's answer. */
export interface Source {
  /**
   * `own`: this host. `stream`: an open stream. `asked`: a request just now. `mirror`: the data left from a broken
   * stream.
   */
  readonly from: 'own' | 'stream' | 'asked' | 'mirror';
  /** Age of the newest scan in the answer; null: not reported. */
  readonly age_ms: number | null;
}

export interface ByHostAnswer {
  readonly by_host: Readonly<Record<string, Values>>;
  readonly missing: readonly string[];
  readonly sources: Readonly<Record<string, Source>>;
}

export interface ClusterAnswer {
  readonly values: Readonly<Record<string, Dataset>>;
  /** Rule → number of hosts in each bucket, newest first. */
  readonly hosts_per_bucket: Readonly<Record<string, readonly number[]>>;
  /** Ids of the hosts that are included, with the source of their parts. */
  readonly sources: Readonly<Record<string, { readonly from: 'own' | 'asked'; readonly age_ms: number | null }>>;
  /** Ids of hosts that are not dead and may be selected, but did not answer in time. */
  readonly missing: readonly string[];
  /** Host → why it cannot answer. */
  readonly refused: Readonly<Record<string, string>>;
  /** Number of hosts that the selection excludes. */
  readonly left_out: number;
}

/** A host in no cluster has only an empty list of peers. */
export interface RemoteStats {
  readonly on?: boolean;
  /** Agents connected to this one. */
  readonly clients?: number;
  readonly subscriptions?: readonly {
    readonly id: string;
    readonly filter: Json;
    readonly samples: number;
    readonly asked_ms_ago: number;
  }[];
  readonly peers: readonly {
    readonly id: string;
    readonly current_addr: string;
    readonly addresses: readonly string[];
    readonly connected: boolean;
    readonly state: Link['kind'];
    readonly received: Traffic;
    readonly refused: Readonly<Record<string, string>>;
    readonly last_attempt: readonly [wallMs: number, reason: string] | null;
    readonly last_beacon_time: number | null;
    readonly last_beacon: Beacon | null;
  }[];
}

export interface Traffic {
  readonly messages: number;
  readonly bytes: number;
}

export interface MemInfo {
  readonly tokens: number;
  readonly addresses: number;
  readonly peers: number;
  readonly subscriptions: number;
  readonly histories: Readonly<Record<string, Readonly<Record<'filters' | 'series' | 'samples', number>>>>;
  readonly my_history: { readonly series: number; readonly scans: number };
}

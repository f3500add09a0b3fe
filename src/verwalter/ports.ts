import type { JsonObject } from '../base/json.ts';
import type { Announcement, Trouble } from '../cluster/member.ts';
import type { Output } from '../datacenters/report.ts';

/** Interfaces to the components that verwalter uses. The agent wires them up, so they do not import each other. */

/** Identifies the newest schedule of a node in pings, pongs and votes. */
export interface ScheduleStamp {
  readonly timestamp: number;
  readonly hash: string;
  /** Hex id of the leader that made it. */
  readonly origin: string;
}

export interface Member {
  /** 32 hex digits. */
  readonly id: string;
  /** "ip:port" of its agent, for both HTTP and UDP. */
  readonly addr: string;
  /** Key in the schedule's `nodes`. */
  readonly hostname: string;
  readonly name: string;
  readonly version?: string;
  readonly knownSince: number;
  /** Last direct packet, ms since the epoch; null = never. */
  readonly lastReportDirect: number | null;
  /** The state according to SWIM. */
  readonly liveness: 'alive' | 'suspect' | 'dead';
  readonly schedule: ScheduleStamp | null;
  /** Number of its errors and failed roles, as reported in pongs. */
  readonly errors: number;
  readonly trouble?: Trouble;
}

export type Leadership =
  | { readonly role: 'leader'; readonly epoch: number }
  | {
      readonly role: 'follower';
      readonly epoch: number;
      readonly leaderId: string;
      /** Stamp of the leader's schedule; null until this leadership has produced one. */
      readonly schedule: ScheduleStamp | null;
    }
  | { readonly role: 'none'; readonly epoch: number };

export interface Peers {
  readonly self: { readonly id: string; readonly addr: string; readonly hostname: string; readonly name: string };
  /** Excludes this node. */
  members(): readonly Member[];
  leadership(): Leadership;
  /** Called after each change of membership, leadership or a peer's stamp. Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void;
  /** Sets the state that this node gossips about itself. */
  announce(own: Announcement): void;
  /** If false, this node steps down and stays out of elections until it is set to true. */
  mayLead(allowed: boolean): void;
}

/** cantal's rules and datasets in their JSON form; verwalter passes them through. */
export type MetricRule = unknown;
export type Dataset = unknown;

export interface MetricSource {
  /** Asks every live node; hosts that did not answer in time are named in `missing`. */
  queryByHost(
    rules: Readonly<Record<string, MetricRule>>,
    deadlineMs: number,
  ): Promise<{
    readonly byHost: Readonly<Record<string, Readonly<Record<string, Dataset>>>>;
    readonly missing: readonly string[];
  }>;
}

/** The links to other data centres. */
export interface Datacenters {
  /** `input.datacenters`; undefined if this data centre has no name. */
  input(): JsonObject | undefined;
  /** Gets the requests and grants of each round whose schedule is published. */
  publish(output: Output): void;
}

/** HTTP to another agent, authenticated with the cluster key. */
export interface PeerHttp {
  getJson(addr: string, path: string, timeoutMs: number, maxBytes: number): Promise<unknown>;
}

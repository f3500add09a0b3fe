import type { Labels } from '../query/dataset.ts';
import type { NumberKind } from '../query/sample.ts';

/** Messages between agents over a peer stream: schema/remote.fbs. */

export type Request =
  | {
      readonly kind: 'subscribe';
      /** 16 hex digits: filter.ts. */
      readonly filter: string;
      /** JSON: [source, condition]. */
      readonly text: string;
      readonly samples: number;
    }
  | { readonly kind: 'unsubscribe'; readonly filter: string };

/** What an agent reports of itself after each scan. Times are in ms since the epoch. */
export interface Beacon {
  readonly version: string;
  readonly id: string;
  readonly addresses: readonly string[];
  readonly name: string;
  readonly cluster_name: string;
  readonly hostname: string;
  readonly pid: number;
  readonly current_time: number;
  readonly startup_time: number;
  readonly boot_time: number;
  readonly scan_time: number;
  readonly scan_duration: number;
  /** Its scan interval in ms. */
  readonly interval: number;
  readonly processes: number;
  readonly tip_values: number;
  readonly fine_values: number;
  readonly peers: number;
  readonly fine_history_length: number;
  readonly history_age: number;
  readonly remote_total: number | null;
  readonly remote_connected: number | null;
  readonly peers_with_remote: number;
  readonly labels: Labels;
}

export interface SeriesKey {
  readonly kind: NumberKind;
  readonly labels: Labels;
}

export interface StateRow {
  readonly labels: Labels;
  /** Time of the last scan that saw it; null: the newest scan. */
  readonly timestamp: number | null;
  readonly since: number;
  readonly text: string;
}

export interface Stats {
  readonly filter: string;
  /** The dictionary and the previous values are reset. */
  readonly anew: boolean;
  /** Oldest first. */
  readonly times: readonly number[];
  readonly keys: readonly SeriesKey[];
  /** Encoded by rows.ts. */
  readonly rows: Uint8Array;
  /** There is no data before the first of `times`. */
  readonly whole: boolean;
  /** Null: unchanged. */
  readonly states: readonly StateRow[] | null;
}

export type Reply =
  | { readonly kind: 'beacon'; readonly beacon: Beacon }
  | { readonly kind: 'stats'; readonly stats: Stats }
  | { readonly kind: 'refusal'; readonly filter: string; readonly reason: string };

export const kindsByCode = ['Counter', 'Integer', 'Float'] as const satisfies readonly NumberKind[];

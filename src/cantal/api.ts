// The answers of cantal's routes.
import type { PeerTlsView } from '../http/peers/peer-connector.ts';
import type { PeerTlsPort } from '../http/peers/peer-tls.ts';
import type { PeerTlsMode } from '../http/peers/peer-tls-mode.ts';
import type { ProcessRow } from '../native/scanner.ts';
import type { Labels, TipJson } from './query/dataset.ts';
import type { CantalStatus, SampledSeries } from './shell.ts';

export interface StatusAnswer extends CantalStatus, AgentStatus {
  readonly id?: string;
  readonly hostname?: string;
  readonly name?: string;
  readonly cluster_name?: string | null;
  readonly labels: Labels;
  readonly num_peers: number;
  readonly num_stale: number;
}

/** What the agent adds to cantal's status. */
interface AgentStatus {
  /** The counters of the HTTP server. */
  readonly http?: {
    readonly backend: string | null;
    readonly fallback_reason: string | null;
    readonly slowest: { readonly path: string; readonly ms: number } | null;
    readonly reader: { readonly running: boolean; readonly starts: number };
  } & Readonly<Record<'streams' | 'requests' | 'waiting' | 'answered' | 'shared' | 'refused' | 'cancelled', number>>;
  readonly peer_tls?: PeerTlsPort & PeerTlsView & { readonly mode: PeerTlsMode };
  readonly gossip?: { readonly encrypted: boolean } | null;
  readonly datacenter?: string | null;
}

type SameNames = 'pid' | 'ppid' | 'uid' | 'gid' | 'name' | 'state' | 'vsize' | 'rss' | 'swap' | 'cmdline';

/** Processor times are in clock ticks. */
export interface ProcessJson extends Pick<ProcessRow, SameNames | 'cgroup' | 'container' | 'runtime'> {
  readonly num_threads: ProcessRow['threads'];
  readonly num_fds: ProcessRow['fds'];
  /** In milliseconds since boot. */
  readonly start_time: number;
  readonly start_timestamp: ProcessRow['startTimestamp'];
  readonly user_time: ProcessRow['userTime'];
  readonly system_time: ProcessRow['systemTime'];
  readonly child_user_time: ProcessRow['childUserTime'];
  readonly child_system_time: ProcessRow['childSystemTime'];
  readonly read_bytes: ProcessRow['readBytes'];
  readonly write_bytes: ProcessRow['writeBytes'];
  readonly voluntary_ctxt_switches: ProcessRow['voluntarySwitches'];
  readonly nonvoluntary_ctxt_switches: ProcessRow['involuntarySwitches'];
  readonly oom_score: ProcessRow['oomScore'];
}

export interface MetricJson {
  readonly name: string;
  readonly labels: Labels;
  readonly kind: TipJson[1][0];
  readonly value: TipJson[1][1];
  readonly timestamp: number;
  readonly samples?: SampledSeries['samples'];
}

export interface MetricsAnswer {
  readonly metrics: readonly MetricJson[];
  readonly left_out: number;
}

export interface ScrapeAnswer extends MetricsAnswer {
  readonly host: string;
  readonly cluster: string | null;
  readonly timestamp: number;
}

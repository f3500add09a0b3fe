import type { JoinTarget } from '../../cluster/discovery.ts';
import type { NetworkKind } from '../../cluster/network-timing.ts';
import type { PeerTlsMode } from '../../http/peers/peer-tls-mode.ts';
import type { HostLabels, ProcessMetrics } from './values.ts';

/** The options of `cantal-agent`. */
export interface CantalAgentOptions {
  readonly host: string;
  readonly port: number;
  readonly bindLocalhost: boolean;
  readonly nodeName?: string;
  readonly clusterName?: string;
  readonly clusterKey?: string;
  readonly openCluster: boolean;
  readonly join: readonly JoinTarget[];
  readonly network: NetworkKind;
  readonly peerTls: PeerTlsMode;
  readonly label: HostLabels;
  /** ms */
  readonly interval: number;
  /** ms */
  readonly keepHistory: number;
  /** Bytes; 0: no long history. */
  readonly archiveSize: number;
  readonly overrideMachineId?: string;
  readonly storageDir?: string;
  readonly configDir: string;
  readonly httpTokenFile?: string;
  readonly maxMetrics: number;
  readonly procRoot: string;
  readonly sysRoot: string;
  readonly processMetrics: ProcessMetrics;
  readonly perCpuMetrics: boolean;
  readonly pressureAverages: boolean;
  readonly checkConfig: boolean;
  readonly once: boolean;
}

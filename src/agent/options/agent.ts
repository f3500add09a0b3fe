import type { JoinTarget } from '../../cluster/discovery.ts';
import type { NetworkKind } from '../../cluster/network-timing.ts';
import type { PeerTlsMode } from '../../http/peers/peer-tls-mode.ts';
import type { LogKeep } from '../../verwalter/log/retention.ts';
import type { RecordKeep } from '../../verwalter/recording/record-keep.ts';
import type { HostLabels, ProcessMetrics } from './values.ts';

/** The options of `stellwerk agent`, with the names of the original cantal and verwalter. */
export interface AgentOptions {
  readonly host: string;
  readonly advertise?: string;
  readonly port: number;
  readonly bindLocalhost: boolean;
  readonly hostname?: string;
  readonly name?: string;
  readonly machineId?: string;
  readonly clusterName: string;
  readonly label: HostLabels;
  readonly clusterKeyFile?: string;
  readonly openCluster: boolean;
  readonly tokenFile?: string;
  readonly readAccess: 'local' | 'token';
  readonly join: readonly JoinTarget[];
  readonly network: NetworkKind;
  readonly peerTls: PeerTlsMode;
  readonly datacenter?: string;
  readonly datacenterJoin: readonly JoinTarget[];
  readonly datacenterKeyFile?: string;
  readonly datacenterPort?: number;
  readonly configDir: string;
  readonly carbonDir: string;
  readonly storageDir: string;
  readonly logDir: string;
  readonly logKeep: LogKeep;
  readonly dryRun: boolean;
  readonly useSudo: boolean;
  readonly lithosMaster: string;
  readonly syncDir: string;
  readonly syncPort?: number;
  /** Bytes per second. */
  readonly syncUp?: number;
  readonly syncPlacer?: string;
  readonly interval: number;
  /** ms */
  readonly keepHistory: number;
  /** Bytes; 0: no long history. */
  readonly archiveSize: number;
  readonly maxMetrics: number;
  readonly processMetrics: ProcessMetrics;
  readonly perCpuMetrics: boolean;
  readonly pressureAverages: boolean;
  readonly procRoot: string;
  readonly sysRoot: string;
  readonly minCluster: number;
  readonly expectedPeers?: number;
  readonly neverLeader: boolean;
  readonly debugForceLeader: boolean;
  readonly allowMinorityCluster: boolean;
  /** ms */
  readonly roundInterval: number;
  /** Percent. */
  readonly maxShrink: number;
  readonly recordKeep: RecordKeep;
  readonly strictSchedule: boolean;
  readonly strictScheduler: boolean;
  readonly defaultFrontend: string;
  readonly logLevel: string;
}

import type { PeerConnector } from '../../http/peers/peer-connector.ts';
import type { PeerStream } from '../../http/peers/peer-streams.ts';
import type { Labels } from '../query/dataset.ts';
import type { Cantal } from '../shell.ts';
import { acrossHosts } from './across-hosts.ts';
import type { ClusterAnswer, MemInfo, RemoteStats } from './api.ts';
import { type ByHost, type ClusterMember, type ClusterView, queryByHost } from './by-host.ts';
import { answerPart, type ClusterQuery } from './cluster-query.ts';
import type { Beacon } from './message.ts';
import type { PeerParts } from './messages.ts';
import type { PeerPost } from './pull.ts';
import type { HostFacts } from './select.ts';
import { type PeerService, servePeers } from './serve.ts';
import { memInfo, remoteStats } from './stats.ts';
import { type Streams, startStreams } from './streams.ts';

export interface RemoteOptions {
  readonly cantal: Pick<Cantal, 'query' | 'moment' | 'onScan' | 'brief' | 'bootTimeMs' | 'scanAgeMs'>;
  readonly cluster: RemoteCluster;
  readonly http: PeerPost;
  readonly keys: readonly Uint8Array[];
  /** Opens the connections to the peers; default: without TLS. */
  readonly connector?: PeerConnector | undefined;
  readonly host: HostFacts & { readonly addr: string; readonly clusterName: string; readonly version: string };
  readonly intervalMs: number;
  readonly log: (line: string) => void;
}

export interface RemoteCluster extends ClusterView {
  onChange(listener: () => void): () => void;
  announceRemote(on: boolean): void;
}

/** Queries over the whole cluster, and this agent's answers to such queries of others. */
export interface Remote {
  /**
   * Rejects with a RefusedQuery if the rules cannot be answered at all. Hosts that fail are only listed as missing.
   * `ask` neither uses nor opens streams.
   */
  queryByHost(rules: Readonly<Record<string, unknown>>, deadlineMs: number, way?: 'ask'): Promise<ByHost>;
  /** Sums over hosts. Rejects with a RefusedQuery. */
  queryCluster(query: ClusterQuery, deadlineMs: number): Promise<ClusterAnswer>;
  members(): readonly ClusterMember[];
  /** Opens the connections before the first query. */
  start(): void;
  /** This host's answer to /v1/peer/fold. */
  part(query: ClusterQuery): PeerParts;
  stats(): RemoteStats;
  /** Null while the connections are closed. */
  memInfo(): MemInfo | null;
  readonly labels: Labels;
  /** The stream to which other agents subscribe. */
  readonly stream: PeerStream;
  stop(): void;
}

export function startRemote({ cantal, cluster, http, connector, keys, host, intervalMs, log }: RemoteOptions): Remote {
  const streams = startStreams({
    keys,
    connector,
    members: () => cluster.members(),
    onMembers: (listener) => cluster.onChange(listener),
    announce: (on) => cluster.announceRemote(on),
    log,
  });
  const service: PeerService = servePeers({
    cantal,
    beacon: () => beaconNow({ cantal, cluster, host, intervalMs, streams }),
  });
  const across = acrossHosts({ cantal, cluster, http, streams: streams, self: host });

  return {
    queryByHost: (rules, deadlineMs, way) =>
      queryByHost({ cantal, cluster, http, streams: way === 'ask' ? null : streams, intervalMs }, rules, deadlineMs),
    queryCluster: across,
    members: () => cluster.members(),
    start: () => streams.start(),
    part(query) {
      const moment = cantal.moment();
      const answer = answerPart(query, host, moment);
      const { labels } = host;
      if (answer.kind === 'left-out') return { selected: false, labels };
      if (answer.kind === 'refused') return { refused: `${answer.path}: ${answer.reason}`, labels };
      const times = { scan_time: moment.scanTimes[0] ?? 0, current_time: Date.now() };
      // After the clock was set, older buckets are no longer valid.
      const clock = `${cantal.brief().startup_time} ${moment.movedMs}`;
      return { parts: Object.fromEntries(answer.parts), labels, clock, ...times };
    },
    stats: () => remoteStats(streams, service.clients()),
    memInfo: () => memInfo(streams, cantal.moment()),
    labels: host.labels,
    stream: service.stream,
    stop() {
      service.stop();
      streams.stop();
    },
  };
}

interface BeaconParts extends Pick<RemoteOptions, 'cantal' | 'cluster' | 'host' | 'intervalMs'> {
  readonly streams: Streams;
}

function beaconNow({ cantal, cluster, host, intervalMs, streams }: BeaconParts): Beacon {
  const source = cantal.moment();
  const { scanTimes, index } = source;
  const brief = cantal.brief();
  const state = streams.state();
  const members = cluster.members();
  return {
    version: host.version,
    id: host.id,
    addresses: [host.addr],
    name: host.name,
    cluster_name: host.clusterName,
    hostname: host.hostname,
    pid: process.pid,
    current_time: Date.now(),
    startup_time: brief.startup_time,
    boot_time: cantal.bootTimeMs,
    scan_time: scanTimes[0] ?? 0,
    scan_duration: brief.scan_duration,
    interval: intervalMs,
    processes: brief.processes,
    tip_values: source.states().length,
    fine_values: index.nextId(),
    peers: members.length,
    fine_history_length: scanTimes.length,
    history_age: (scanTimes[0] ?? 0) - (scanTimes.at(-1) ?? 0),
    remote_total: state.on ? state.peers.size : null,
    remote_connected: state.on ? [...state.peers.values()].filter(({ link }) => link.kind === 'open').length : null,
    peers_with_remote: members.filter(({ hasRemote }) => hasRemote === true).length,
    labels: host.labels,
  };
}

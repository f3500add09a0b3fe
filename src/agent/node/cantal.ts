import { version } from '../../base/version.ts';
import type { RuleRunner } from '../../cantal/alerts/runner.ts';
import { type Remote, startRemote } from '../../cantal/remote/remote.ts';
import type { Cantal } from '../../cantal/shell.ts';
import type { SinkStatus } from '../../cantal/sinks/sinks.ts';
import type { Cluster } from '../../cluster/shell.ts';
import type { Identity } from '../../features/access/identity.ts';
import type { PeerConnector } from '../../http/peers/peer-connector.ts';
import type { PeerClient } from '../../http/peers/peer-http.ts';
import type { HttpServer } from '../../http/server.ts';
import type { Stops } from '../daemon.ts';
import { peerLink } from '../peers/link.ts';
import { startConsumers } from './cantal/consumers.ts';
import { joinCluster } from './cantal/join.ts';
import type { CantalPartOptions, MoreToServe } from './cantal/options.ts';
import { reportOwnMetrics } from './cantal/own-metrics.ts';
import { startScanning } from './cantal/scanning.ts';
import { serve } from './cantal/serve.ts';

/** The monitoring of a node. `cantal-agent` runs it alone, `stellwerk agent` together with verwalter. */
export interface CantalPart {
  readonly cantal: Cantal;
  /** Null, like `remote`: the node is in no cluster. */
  readonly cluster: Cluster | null;
  readonly remote: Remote | null;
  readonly http: PeerClient;
  /** For streams to other agents; undefined: without TLS. */
  readonly connector: PeerConnector | undefined;
  receivers(): readonly SinkStatus[];
  readonly rules: RuleRunner;
  /** Why the metrics are not current, or null if they are. */
  notReady(): string | null;
  /** Reads the files of receivers and rules and the token file again. */
  reload(): void;
  /** Must be called last, when all routes are known. */
  listen(more: MoreToServe): Promise<HttpServer>;
}

/** Adds a stop function to `stops` for each component that it starts. */
export async function startCantalPart(
  options: CantalPartOptions,
  identity: Identity,
  ends: Stops,
): Promise<CantalPart> {
  const { id, hostname, name, keys } = identity;
  const { stops, warn } = ends;
  const scanning = startScanning(options, ends);
  const { cantal, notReady } = scanning;
  const cluster = options.cluster && (await joinCluster(options.cluster, { ...options, ...identity }, ends));
  const { sinks, rules } = startConsumers(options, scanning, { cluster, hostname }, ends);

  const storageDir = options.cluster?.storageDir ?? null;
  const link = peerLink({ mode: options.peerTls, keys, cluster, storageDir, log: warn });
  const { http } = link;
  stops.push(() => link.stop());
  const remote =
    cluster === null
      ? null
      : startRemote({
          cantal,
          cluster,
          http,
          connector: link.connector,
          keys,
          intervalMs: options.interval,
          log: warn,
          host: {
            id,
            hostname,
            name,
            version,
            labels: Object.fromEntries(options.label),
            addr: cluster.self.addr,
            clusterName: options.cluster?.name ?? '',
          },
        });
  if (remote !== null) stops.push(() => remote.stop());
  if (cluster !== null) stops.push(cantal.onScan(() => cluster.scanned(cantal.scanMs())));

  let rereadTokens = (): void => {};
  return {
    cantal,
    cluster,
    remote,
    http,
    connector: link.connector,
    receivers: () => sinks.status(),
    rules,
    notReady,
    reload() {
      rules.reload();
      sinks.reload();
      rereadTokens();
    },
    async listen(more) {
      const components = { ...scanning, cluster, remote, link, sinks };
      const served = await serve(options, identity, components, more, ends);
      rereadTokens = served.rereadTokens;
      reportOwnMetrics(components, served.server, more, ends);
      return served.server;
    },
  };
}

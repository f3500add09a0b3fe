import { isIP } from 'node:net';
import { join } from 'node:path';
import { version } from '../../base/version.ts';
import { evaluator } from '../../cantal/alerts/evaluate.ts';
import { type RuleRunner, startRules } from '../../cantal/alerts/runner.ts';
import { bulkThread } from '../../cantal/bulk/thread.ts';
import { exportRoutes } from '../../cantal/export-routes.ts';
import { graphqlRoutes, graphqlStream } from '../../cantal/graphql/routes.ts';
import { fewSeries } from '../../cantal/key-follower.ts';
import { clusterPromqlRoutes } from '../../cantal/promql/cluster.ts';
import { promqlRoutes } from '../../cantal/promql/routes.ts';
import { costLimit } from '../../cantal/query/cost.ts';
import { queryStream } from '../../cantal/query-stream.ts';
import { type Remote, startRemote } from '../../cantal/remote/remote.ts';
import { cantalRoutes } from '../../cantal/routes.ts';
import { type Cantal, startCantal } from '../../cantal/shell.ts';
import { sinkRoutes } from '../../cantal/sinks/routes.ts';
import { type SinkStatus, startSinks } from '../../cantal/sinks/sinks.ts';
import { type JoinTarget, startDiscovery } from '../../cluster/discovery.ts';
import type { ElectionConfig } from '../../cluster/election/config.ts';
import { type NetworkKind, timingOf } from '../../cluster/network-timing.ts';
import { clusterRoutes, noClusterRoutes } from '../../cluster/routes.ts';
import { type Cluster, startCluster } from '../../cluster/shell.ts';
import type { OpenReaders } from '../../http/access/access.ts';
import type { Audit } from '../../http/access/audit.ts';
import type { PeerConnector } from '../../http/peers/peer-connector.ts';
import type { PeerClient } from '../../http/peers/peer-http.ts';
import type { PeerStream } from '../../http/peers/peer-streams.ts';
import type { PeerTlsMode } from '../../http/peers/peer-tls-mode.ts';
import { json, type Route, type Stream } from '../../http/route.ts';
import type { HttpServer } from '../../http/server.ts';
import { shareScanner } from '../../native/export.ts';
import { packageRoot } from '../../native/load.ts';
import { createScanner, type OwnMetric } from '../../native/scanner.ts';
import { threadProgram } from '../../native/thread-program.ts';
import type { Identity } from '../access/identity.ts';
import { type People, tokenHolders } from '../access/token-holders.ts';
import type { Stops } from '../daemon.ts';
import { hostPageRoutes } from '../host-pages/routes.ts';
import { relayedStream, relayStream } from '../host-pages/streams.ts';
import { type Front, startFront } from '../http-threads/front.ts';
import { frontMetrics } from '../http-threads/metrics.ts';
import { type ReaderFacts, readerPaths } from '../http-threads/reader-facts.ts';
import { agentMetrics, exportOwn, scannerMetrics } from '../metrics/own.ts';
import type { HostLabels, ProcessMetrics } from '../options/values.ts';
import { gossipStatusClient } from '../peers/gossip-status.ts';
import { type PeerLink, peerLink } from '../peers/link.ts';

export interface CantalPartOptions {
  readonly host: string;
  /** The outside address of a NAT. */
  readonly advertise?: string | undefined;
  readonly port: number;
  readonly peerTls: PeerTlsMode;
  /** HTTP on 127.0.0.1 too. */
  readonly bindLocalhost: boolean;
  /** ms */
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
  /** Labels by which queries select this host. */
  readonly label: HostLabels;
  /** Folder of the history's snapshots; null: no snapshots are made. */
  readonly historyDir: string | null;
  /** Folder of the files that name receivers. */
  readonly sinksDir: string;
  /** Who may read without a token. */
  readonly openTo: OpenReaders;
  /** Null: this node is in no cluster, and has no UDP socket. */
  readonly cluster: ClusterPartOptions | null;
}

export interface ClusterPartOptions {
  readonly name: string;
  readonly datacenter?: string | undefined;
  readonly join: readonly JoinTarget[];
  readonly network: NetworkKind;
  /** Folder that stores the known peers across restarts; null: they are not stored. */
  readonly storageDir: string | null;
  readonly allowMinority: boolean;
  /** Overrides the defaults. For example, an agent that only monitors sets `neverLead`. */
  readonly election: Partial<ElectionConfig>;
}

export interface MoreToServe {
  readonly routes: readonly Route[];
  readonly streams: readonly Stream[];
  readonly peerStreams?: readonly PeerStream[];
  /** Metrics of the other parts of the agent. Called after each scan; those without labels must always have the same names. */
  readonly metrics?: () => readonly OwnMetric[];
  /** Further fields of GET /status. */
  readonly status?: () => object;
  readonly audit?: Audit;
  /** Users whose tokens are accepted in addition to those of the token file. */
  readonly people?: People;
  /** Reports changes to the data of these routes. Returns a function that unsubscribes. */
  readonly onChange?: (listener: () => void) => () => void;
  readonly frontends?: { readonly folder: string; readonly defaultName: string };
}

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
  { id, hostname, name, keys, tokenFile, tokens }: Identity,
  { stops, warn, fatal }: Stops,
): Promise<CantalPart> {
  const { host, advertise, port, peerTls, interval, keepHistory, procRoot, sysRoot } = options;
  const scanner = createScanner({
    intervalMs: interval,
    keepHistoryMs: keepHistory,
    maxSeries: options.maxMetrics,
    processMetrics: options.processMetrics,
    perCpu: options.perCpuMetrics,
    pressureAverages: options.pressureAverages,
    procRoot,
    sysRoot,
  });
  const archive = options.historyDir === null || options.archiveSize === 0 ? undefined : { folder: options.historyDir };
  const cantal = startCantal({
    scanner,
    intervalMs: interval,
    version,
    procRoot,
    ...(options.historyDir === null
      ? {}
      : {
          store: {
            folder: options.historyDir,
            keepHistoryMs: keepHistory,
            ended: (error: Error) => fatal('storage', error),
          },
        }),
    archive: archive && { ...archive, maxBytes: options.archiveSize },
    recordsConsumers: true,
    onControlLoop: true,
    log: warn,
  });
  stops.push(() => cantal.stop());

  const clusterName = options.cluster?.name ?? null;
  const cluster =
    options.cluster === null
      ? null
      : await joinCluster(
          options.cluster,
          { host, advertise, port, peerTls, id, hostname, name, keys },
          { stops, warn },
        );

  const bulk = {
    program: threadProgram(new URL('./bulk-worker.cjs', import.meta.url)),
    scanner: shareScanner(scanner),
    archive: archive?.folder,
  };
  const encoding = bulkThread({ ...bulk, limitMs: 120_000 });
  stops.push(() => encoding.stop());
  const sinks = startSinks({
    // With few series, encoding the newest scans is too short to justify the memory of another thread.
    thread: (isReplay) => (isReplay || scanner.snapshot().seriesCount > fewSeries ? encoding : null),
    folder: options.sinksDir,
    version,
    bootTimeMs: cantal.bootTimeMs,
    moment: () => {
      const peers = cluster?.members() ?? [];
      return {
        source: cantal.moment(),
        // Only Graphite needs the copy of this table.
        get processes() {
          return cantal.processes();
        },
        cluster: clusterName,
        hostname,
        peers: { known: peers.length, stale: peers.filter(({ liveness }) => liveness !== 'alive').length },
      };
    },
    log: warn,
  });
  stops.push(() => sinks.stop());

  // An operator's expression may take any time. It must delay neither the control loop nor the receivers.
  const evaluating = bulkThread({ ...bulk, limitMs: 20_000 });
  const evaluate = evaluator();
  const rules = startRules({
    folder: options.sinksDir,
    periodMs: Math.min(10_000, 5 * interval),
    evaluate: async ({ expr, file }) => (file === null ? evaluate(expr, cantal.moment()) : evaluating.evaluate(expr)),
    log: warn,
  });
  stops.push(evaluating.stop, rules.stop);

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
          intervalMs: interval,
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

  let isScanned = false;
  stops.push(
    cantal.onScan(() => {
      isScanned = true;
    }),
  );
  const notReady = (): string | null => {
    if (!isScanned) return 'no scan has ended yet';
    return cantal.healthy() ? null : 'scans have stopped';
  };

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
      const node = { id, hostname, name, cluster: clusterName };
      const cost = costLimit();
      const report = (what: string, error: unknown) =>
        warn(`${what}: ${error instanceof Error ? error.stack : String(error)}`);
      const onPeers = (listener: () => void) => cluster?.onChange(listener) ?? (() => {});
      const graphql = { cantal, remote, node, onPeers, cost, report };
      const own = [
        ...cantalRoutes(cantal, remote, node, cost),
        ...sinkRoutes(sinks),
        ...exportRoutes(cantal, { hostname, cluster: clusterName }, cost),
        ...graphqlRoutes(graphql),
        ...promqlRoutes(cantal, cost),
        ...clusterPromqlRoutes({ cantal, id, hostname, members: () => cluster?.members() ?? [], http, cost }),
        ...(cluster === null ? noClusterRoutes() : [...clusterRoutes(cluster), ...hostPageRoutes(cluster, http)]),
      ];
      const ready: Route = {
        method: 'GET',
        path: '/ready',
        access: 'read',
        summary: '200 after the first scan while scans run',
        handle() {
          const error = notReady();
          return error === null ? json({ ok: true }) : json({ ok: false, error }, 503);
        },
      };
      // Added routes replace those of cantal. For example, verwalter has a stricter readiness check.
      const isSame = (a: Route, b: Route) => a.method === b.method && a.path === b.path;
      const instead = [...more.routes, ...(more.routes.some((route) => isSame(route, ready)) ? [] : [ready])];
      const all = [...own.filter((route) => !instead.some((other) => isSame(route, other))), ...instead];
      const holders = tokenHolders(tokenFile, tokens, more.people, warn);
      const status = (): object => ({ gossip: cluster?.encryption() ?? null, ...more.status?.() });
      const streams = [queryStream(cantal, cost), graphqlStream(graphql), ...more.streams];
      const server: Front = await startFront({
        host,
        advertise,
        port,
        alsoLocalhost: options.bindLocalhost,
        routes: all.map((route) => (route.path === '/status' ? withCounts(route, () => server, link, status) : route)),
        streams: [...streams, ...(cluster === null ? [] : [relayStream(cluster, { keys, connector: link.connector })])],
        peerStreams: [...(remote === null ? [] : [remote.stream, relayedStream(streams)]), ...(more.peerStreams ?? [])],
        staticDir: join(packageRoot(), 'dist', 'web'),
        tokens: holders.now(),
        openTo: options.openTo,
        clusterKeys: keys,
        peerTls: cluster === null ? 'off' : options.peerTls,
        // Clients may use the node's name. IP addresses are always accepted.
        hostNames: isIP(hostname) === 0 ? [hostname] : [],
        software: `cantal/${version}`,
        audit: more.audit,
        frontends: more.frontends,
        report,
        exports: { scanner: shareScanner(scanner), hostname, cluster: clusterName },
        reader: {
          program: threadProgram(new URL('./reader-worker.cjs', import.meta.url)),
          data: {
            scanner: shareScanner(scanner),
            intervalMs: interval,
            version,
            procRoot,
            archive,
            node,
          } satisfies ReaderFacts,
          paths: readerPaths,
        },
        // Clients do not share GraphQL operations, so each one adds work.
        maxClients: { '/graphql': 50, '/v1/graphql': 50 },
        // Without a cluster key, requests of peers are unsigned, so their path must give them priority.
        first: new Set(['/v1/schedule/:hash']),
        health: ['/health', '/v1/health', '/ready', '/v1/ready'],
        onChange(listener) {
          const quiet = [
            cantal.onScan(() => listener('scan')),
            onPeers(() => listener('state')),
            more.onChange?.(() => listener('state')) ?? (() => {}),
          ];
          return () => {
            for (const each of quiet) each();
          };
        },
      });
      stops.push(() => server.stop());
      rereadTokens = holders.reload;
      const follow = () => server.setTokens(holders.now());
      stops.push(holders.onChange(follow));
      // They may have changed while the server started.
      follow();

      const ownMetrics = (): readonly OwnMetric[] => [
        ...agentMetrics({
          webSocketClients: server.streamClients(),
          backlog: sinks.backlog(),
          packets: cluster?.packets() ?? null,
        }),
        ...frontMetrics(server.counts()),
        ...(more.metrics?.() ?? []),
      ];
      const exported = exportOwn(process.env, [...ownMetrics(), ...scannerMetrics(scanner.health())], warn);
      const quiet = cantal.onScan(() => {
        const metrics = ownMetrics();
        scanner.report(metrics);
        exported?.set([...metrics, ...scannerMetrics(scanner.health())]);
      });
      stops.push(() => {
        quiet();
        exported?.close();
      });
      return server;
    },
  };
}

/** Adds the HTTP counters and the state of TLS to the agent's status. */
function withCounts(route: Route, front: () => Front, link: PeerLink, more: () => object): Route {
  return {
    ...route,
    async handle(request) {
      const reply = await route.handle(request);
      if (!('json' in reply)) return reply;
      const peerTls = link.status(front().peerTls());
      const added = { http: front().counts(), ...(peerTls === null ? {} : { peer_tls: peerTls }) };
      return { ...reply, json: { ...(reply.json as object), ...added, ...more() } };
    },
  };
}

async function joinCluster(
  { name: clusterName, datacenter, join: targets, network, storageDir, allowMinority, election }: ClusterPartOptions,
  own: Pick<Identity, 'id' | 'hostname' | 'name' | 'keys'> &
    Pick<CantalPartOptions, 'host' | 'advertise' | 'port' | 'peerTls'>,
  { stops, warn }: Pick<Stops, 'stops' | 'warn'>,
): Promise<Cluster> {
  const { id: machineId, host, port, hostname, name, keys } = own;
  const timing = timingOf(network);
  const statuses = gossipStatusClient(own.peerTls, keys);
  if (statuses !== null) stops.push(statuses.stop);
  const cluster = await startCluster({
    host,
    advertise: own.advertise,
    port,
    machineId,
    hostname,
    name,
    keys,
    isOld: statuses?.isOld,
    clusterName,
    datacenter,
    storageDir,
    allowMinority,
    join: targets.flatMap((target) => (target.kind === 'address' ? [target.addr] : [])),
    gossip: timing.gossip,
    election: { ...timing.election, ...election },
    log: warn,
  });
  stops.push(() => cluster.stop());
  const discovery = startDiscovery({
    // The cluster itself retries plain addresses while this node is alone.
    targets: targets.filter(({ kind }) => kind !== 'address'),
    addHost: (addr) => cluster.addHost(addr),
    hasPeers: () => cluster.members().some(({ liveness }) => liveness === 'alive'),
    log: warn,
  });
  stops.push(() => discovery.stop());
  return cluster;
}

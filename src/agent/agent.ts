import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { logToJournalOrJson } from '../base/log.ts';
import { version } from '../base/version.ts';
import type { ElectionConfig } from '../cluster/election/config.ts';
import type { OpenReaders } from '../http/access/access.ts';
import { ListenError } from '../http/listen-error.ts';
import { packageRoot } from '../native/load.ts';
import { incurable, mayPass } from '../native/service-exit.ts';
import { syncMetrics, syncRoutes, syncStream } from '../sync/routes.ts';
import { auditRoute } from '../verwalter/api/audit-route.ts';
import { backupRoutes } from '../verwalter/api/backup-routes.ts';
import { explainRoutes } from '../verwalter/api/explain-routes.ts';
import { verwalterRoutes } from '../verwalter/api/routes.ts';
import { statusViewer } from '../verwalter/api/status-view.ts';
import { graphqlOf } from '../verwalter/graphql/routes.ts';
import { openAuditLog } from '../verwalter/log/audit-log.ts';
import { logRoutes } from '../verwalter/log/log-routes.ts';
import { recordingRoutes } from '../verwalter/recording/recording-routes.ts';
import { currentLogDirs } from '../verwalter/render/sandbox.ts';
import { snapshotRendered, snapshotStore } from '../verwalter/schedule/snapshot-store.ts';
import { startVerwalter } from '../verwalter/start.ts';
import { readIdentity } from './access/identity.ts';
import { peopleRoutes } from './access/people.ts';
import { peopleOf } from './access/token-holders.ts';
import { startAlerting } from './alerts/start.ts';
import { type Apps, startApps } from './apps/start.ts';
import { restartRoutes } from './containers/restart-routes.ts';
import { directSwitch, treeOf } from './containers/tree.ts';
import { exitCodes, type Running, runDaemon, type Stops } from './daemon.ts';
import { datacenterRoutes } from './datacenters/routes.ts';
import { type DatacenterPart, startDatacenters } from './datacenters/start.ts';
import { execStreams } from './exec/streams.ts';
import { invitationRoutes } from './invitations/routes.ts';
import { clusterLogs } from './logs/cluster-logs.ts';
import { ownLogs } from './logs/own-logs.ts';
import { containerLogRoutes, containerLogStream } from './logs/routes.ts';
import { verwalterMetrics } from './metrics/verwalter.ts';
import type { AgentOptions } from './options/agent.ts';
import { commonOptionsOf } from './options/common.ts';
import type { NodeReport } from './overview/api.ts';
import { liveStream } from './overview/live.ts';
import { askReport, nodeReport, reportRoute } from './overview/node-report.ts';
import { collectOverview, type LastAnswer } from './overview/overview.ts';
import { agentRoutes } from './overview/routes.ts';
import { startCantalPart } from './parts/cantal.ts';
import { startSync } from './parts/sync.ts';
import { drainedNodes, drainRoutes } from './peers/drain.ts';
import { leaderAsker, passedOnRoute } from './peers/leader.ts';
import { renderEverywhere, renderPeerRoute } from './peers/render-everywhere.ts';
import { startRecords } from './records/start.ts';
import { removalOf } from './removal/follow.ts';
import { keepReports, lastWorkOf } from './removal/last-work.ts';
import { removalRoutes } from './removal/remove.ts';

// biome-ignore lint/performance/noBarrelFile: the command line takes it from this bundle, so that the YAML parser is loaded once
export { applyOptionsFile } from './options/file.ts';

/** Half of the page's period: a node that answers later is shown as not reachable. */
const reportTimeoutMs = 1_000;

/** Runs the agent until SIGTERM or SIGINT. Returns the exit code (daemon.ts). */
export function runAgent(options: AgentOptions): Promise<number> {
  return runDaemon({
    log: logToJournalOrJson(options.logLevel, process.env),
    intervalMs: options.interval,
    farewell: 'the agent stops; containers run on',
    stalledCode: exitCodes.stalled,
    start: (stops) => start(options, stops),
    failed: (error) => {
      // Scripts of the original verwalter expect 3 for every failure to start.
      if (error instanceof ListenError || mayPass(error)) return exitCodes.noHttp;
      return incurable(exitCodes.noHttp);
    },
  });
}

/** Maps the options that concern the election to its configuration. */
function electionOf(options: AgentOptions): Partial<ElectionConfig> {
  return {
    neverLead: options.neverLeader,
    minCluster: options.minCluster,
    expectedPeers: options.expectedPeers ?? null,
    forceLeader: options.debugForceLeader,
  };
}

/** Agents without a key do not sign their requests, so a required token would lock out the other agents. */
function openTo({ readAccess, clusterKeyFile }: AgentOptions): OpenReaders {
  if (readAccess === 'local') return 'local';
  if (clusterKeyFile !== undefined) return 'nobody';
  throw new Error('--read-access token: the agents need a cluster key to read from each other (--cluster-key-file)');
}

async function start(options: AgentOptions, ends: Stops): Promise<Running> {
  const { stops, warn } = ends;
  const identity = readIdentity({ ...options, gossips: true });
  for (const warning of identity.warnings) warn(warning);
  if (options.debugForceLeader) warn('--debug-force-leader: this node leads whatever others say, never beside others');
  for (const folder of [options.storageDir, options.logDir]) mkdirSync(folder, { recursive: true });
  const { id, hostname } = identity;
  const { clusterName, storageDir } = options;

  const part = await startCantalPart(
    {
      ...options,
      openTo: openTo(options),
      historyDir: join(storageDir, 'history'),
      sinksDir: options.carbonDir,
      cluster: {
        name: clusterName,
        datacenter: options.datacenter,
        join: options.join,
        network: options.network,
        storageDir,
        allowMinority: options.allowMinorityCluster,
        election: electionOf(options),
      },
    },
    identity,
    ends,
  );
  const { cantal, cluster, remote, http } = part;
  if (cluster === null || remote === null) throw new Error('verwalter needs a cluster');

  const records = startRecords({ storageDir, keys: identity.keys, cluster, http }, ends);
  const sync = startSync(options, identity, cluster, records, ends);

  const datacenters: DatacenterPart = startDatacenters(
    { options, cluster, remote, records, http, connector: part.connector, keys: identity.keys },
    ends,
  );

  const verwalter = startVerwalter({
    datacenters,
    peers: cluster,
    metrics: remote,
    peerHttp: http,
    configDir: options.configDir,
    storageDir,
    logDir: options.logDir,
    logKeep: options.logKeep,
    dryRun: options.dryRun,
    useSudo: options.useSudo,
    roundIntervalMs: options.roundInterval,
    version,
    maxShrink: options.maxShrink / 100,
    drained: () => drainedNodes(records),
    images: () => sync.summary.ready,
    hosts: () => apps.hosts(),
    machine: (role) => apps.machine(role),
    recordKeep: options.recordKeep,
    strictSchedule: options.strictSchedule,
    strictScheduler: options.strictScheduler,
    directSwitch: options.useSudo ? undefined : directSwitch(options.lithosMaster),
    lithosSwitch: [
      process.execPath,
      join(packageRoot(), 'bin', 'stellwerk.js'),
      ...['lithos', 'switch', '--master', options.lithosMaster],
    ],
    log: warn,
  });
  stops.push(() => verwalter.stop());
  datacenters.serve(verwalter);
  const snapshots = snapshotStore({ storageDir, nowMs: Date.now, onProblem: warn });
  stops.push(snapshotRendered(verwalter, snapshots));

  const audit = openAuditLog({ dir: options.logDir, keep: options.logKeep, nowMs: Date.now });
  const tree = treeOf(options.lithosMaster);
  const apps: Apps = startApps(
    { ...options, verwalter, cluster, sync, records, remote, http, tree, keys: identity.keys },
    ends,
  );
  const { problems, routes: alertRoutes } = startAlerting(
    {
      id,
      hostname,
      part,
      records,
      verwalter,
      treeStatus: tree.status,
      sync: () => sync.summary,
      apps: apps.facts,
      datacenters: datacenters.ownView,
      clusterName,
      storageDir,
      intervalMs: options.interval,
    },
    ends,
  );
  const report = (): Promise<NodeReport> =>
    nodeReport({
      ...{ id, hostname, version, cantal, verwalter, treeStatus: tree.status, problems },
      removed: () => removalOf(records, cluster),
    });
  const lastAnswers = new Map<string, LastAnswer>();
  const reportOf = (addr: string): Promise<NodeReport> => askReport(http, addr, reportTimeoutMs);
  stops.push(keepReports({ peers: cluster, reportOf, lastAnswers }));
  const overview = () =>
    collectOverview({
      clusterName,
      version,
      peers: cluster,
      schedule: () => verwalter.schedule(),
      ownReport: report,
      lastAnswers,
      problems: problems.ofAll,
      reportOf,
    });
  const containerLogs = ownLogs(options.lithosMaster, tree.status, apps.settings);
  const logs = clusterLogs({ peers: cluster, http, own: containerLogs });
  const election = () => cluster.electionView();
  let isScanned = false;
  cantal.onScan(() => {
    isScanned = true;
  });
  const notReady = (): string | null => {
    if (!isScanned) return 'no scan has ended yet';
    return cantal.healthy() ? null : 'scans have stopped';
  };
  const context = {
    version,
    peers: cluster,
    election,
    notReady,
    defaultFrontend: options.defaultFrontend,
    forcedLeader: options.debugForceLeader,
  };
  const viewer = statusViewer(verwalter, context);
  const graphql = graphqlOf({
    verwalter,
    viewer,
    election,
    report: (what, error) => warn(`${what}: ${error instanceof Error ? error.stack : String(error)}`),
  });
  const scheduling = verwalterRoutes(verwalter, context, viewer, {
    askLeader: leaderAsker({ peers: cluster, http }),
    renderAll: () => renderEverywhere({ peers: cluster, http }),
  });
  const exec = execStreams({
    peers: cluster,
    keys: identity.keys,
    connector: part.connector,
    overview,
    tree,
    audit: (entry) => audit.note(entry),
  });
  const schedulingMetrics = verwalterMetrics({ verwalter, cluster, wallMs: Date.now });
  await part.listen({
    routes: [
      ...explainRoutes({
        ...verwalter,
        hosts: () => [cluster.self, ...cluster.members()].map((each) => each.hostname),
      }),
      ...backupRoutes(snapshots),
      ...logRoutes({ logDir: options.logDir, logDirs: currentLogDirs(join(options.configDir, 'sandbox')) }),
      ...scheduling,
      ...apps.routes(scheduling),
      passedOnRoute(scheduling),
      renderPeerRoute(() => verwalter.forceRender()),
      records.route,
      reportRoute(report),
      ...alertRoutes,
      ...syncRoutes(sync, clusterName),
      ...invitationRoutes({
        records,
        keys: identity.keys,
        peers: cluster,
        http,
        options: commonOptionsOf(options),
        configDir: options.configDir,
        nowMs: Date.now,
      }),
      ...datacenterRoutes(datacenters, records, options),
      ...peopleRoutes({ records, hasKey: identity.keys.length > 0, nowMs: Date.now }),
      ...drainRoutes({ records, peers: cluster, nowMs: Date.now }),
      ...removalRoutes({
        records,
        cluster,
        lastWork: lastWorkOf({
          lastAnswers,
          scheduleData: () => verwalter.schedule()?.data ?? null,
          lithosMaster: options.lithosMaster,
        }),
        nowMs: Date.now,
      }),
      ...containerLogRoutes(logs, containerLogs),
      ...graphql.routes,
      auditRoute(audit),
      ...recordingRoutes(verwalter),
      ...restartRoutes({ peers: cluster, overview, tree, http, audit: (entry) => audit.note(entry) }),
      ...agentRoutes({
        overview,
        scheduleData: () => verwalter.schedule()?.data ?? null,
        remote,
        nowMs: Date.now,
      }),
    ],
    streams: [liveStream(overview), containerLogStream(logs), graphql.stream, exec.stream, syncStream(sync)],
    peerStreams: [exec.peerStream, datacenters.peerStream],
    onChange(listener) {
      const subscriptions = [verwalter.onChange(listener), sync.onChange(listener), records.onChange(listener)];
      return () => {
        for (const end of subscriptions) end();
      };
    },
    metrics: () => [
      ...schedulingMetrics(),
      ...syncMetrics(sync.summary, Date.now()),
      ...apps.metrics(),
      ...datacenters.metrics(),
    ],
    status: () => ({ datacenter: datacenters.name() }),
    people: peopleOf(records, identity.keys),
    frontends: { folder: join(options.configDir, 'frontend'), defaultName: options.defaultFrontend },
    audit(entry) {
      const before = audit.problem();
      audit.note(entry);
      const problem = audit.problem();
      if (problem !== null && problem !== before) warn(problem);
    },
  });
  return {
    greeting: `stellwerk ${version}: ${hostname} (${id}) on ${options.host}:${options.port}`,
    onScan: (listener) => void cantal.onScan(listener),
    reload() {
      part.reload();
      sync.reload();
      datacenters.reload();
      verwalter.rereadMetadata();
    },
  };
}

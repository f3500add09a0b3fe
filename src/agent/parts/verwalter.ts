import { join } from 'node:path';
import { appsPolicy } from '../../apps/policy/policy.ts';
import { version } from '../../base/version.ts';
import type { DatacenterPart } from '../../features/sites/agent.ts';
import type { Route } from '../../http/route.ts';
import { packageRoot } from '../../native/load.ts';
import type { Sync } from '../../sync/shell.ts';
import { backupRoutes } from '../../verwalter/api/backup-routes.ts';
import { explainRoutes } from '../../verwalter/api/explain-routes.ts';
import { verwalterRoutes } from '../../verwalter/api/routes.ts';
import { statusViewer } from '../../verwalter/api/status-view.ts';
import { graphqlOf } from '../../verwalter/graphql/routes.ts';
import { logRoutes } from '../../verwalter/log/log-routes.ts';
import { recordingRoutes } from '../../verwalter/recording/recording-routes.ts';
import { currentLogDirs } from '../../verwalter/render/sandbox.ts';
import { snapshotRendered, snapshotStore } from '../../verwalter/schedule/snapshot-store.ts';
import { startVerwalter } from '../../verwalter/start.ts';
import type { Verwalter } from '../../verwalter/verwalter.ts';
import { forecastRoute } from '../apps/forecast-route.ts';
import type { Apps } from '../apps/start.ts';
import type { Stops } from '../daemon.ts';
import { verwalterMetrics } from '../metrics/verwalter.ts';
import type { AgentNode } from '../node/node.ts';
import type { Served } from '../node/served.ts';
import { drainedNodes } from '../peers/drain.ts';
import { leaderAsker, passedOnRoute } from '../peers/leader.ts';
import { renderEverywhere, renderPeerRoute } from '../peers/render-everywhere.ts';
import { directSwitch } from '../tree.ts';
import type { Upgrade } from './upgrade.ts';

export interface SchedulerInputs {
  readonly sync: Sync;
  readonly datacenters: DatacenterPart;
  /** A function, because apps start after verwalter. */
  readonly apps: () => Apps;
  readonly upgrade: Upgrade;
}

export function startScheduling(
  node: AgentNode,
  { sync, datacenters, apps, upgrade }: SchedulerInputs,
  { stops, warn }: Stops,
): Verwalter {
  const { options } = node;
  const verwalter = startVerwalter({
    policy: { ...appsPolicy, complete: (action) => apps().completeAction(action) },
    datacenters,
    peers: node.cluster,
    metrics: node.remote,
    peerHttp: node.http,
    configDir: options.configDir,
    storageDir: options.storageDir,
    logDir: options.logDir,
    logKeep: options.logKeep,
    dryRun: options.dryRun,
    useSudo: options.useSudo,
    roundIntervalMs: options.roundInterval,
    version,
    maxShrink: options.maxShrink / 100,
    drained: () => drainedNodes(node.records, node.cluster),
    outdated: upgrade.outdated,
    images: () => sync.summary.ready,
    hosts: () => apps().hosts(),
    machine: (role) => apps().machine(role),
    beforeRender: (plan, previous, round) => apps().beforeRender(plan, previous, round),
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
  return verwalter;
}

/** `appRoutes` gets the routes through which apps send their actions to the scheduler. */
export function serveScheduling(
  { options, cluster, http, monitoring }: AgentNode,
  verwalter: Verwalter,
  appRoutes: (scheduling: readonly Route[]) => readonly Route[],
  { stops, warn }: Stops,
): Served {
  const snapshots = snapshotStore({ storageDir: options.storageDir, nowMs: Date.now, onProblem: warn });
  stops.push(snapshotRendered(verwalter, snapshots));
  const election = () => cluster.electionView();
  const context = {
    version,
    peers: cluster,
    election,
    notReady: monitoring.notReady,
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
  const askLeader = leaderAsker({ peers: cluster, http });
  const forecasts = forecastRoute({
    askLeader,
    grounds() {
      const [last, schedule] = [verwalter.lastInput(), verwalter.schedule()];
      if (last === null || schedule === null || verwalter.status().scheduleStatus !== 'ok') return null;
      return {
        input: { ...last, now: Date.now(), parents: [schedule.data], actions: {} },
        election: election(),
        isOwnScheduler: verwalter.schedulerKind() === 'own',
        run: verwalter.timeTravel.rehearse,
      };
    },
  });
  const scheduling = verwalterRoutes(verwalter, context, viewer, {
    askLeader,
    renderAll: () => renderEverywhere({ peers: cluster, http }),
  });
  return {
    routes: [
      ...explainRoutes({
        ...verwalter,
        hosts: () => [cluster.self, ...cluster.members()].map((each) => each.hostname),
      }),
      ...backupRoutes(snapshots),
      ...logRoutes({ logDir: options.logDir, logDirs: currentLogDirs(join(options.configDir, 'sandbox')) }),
      ...scheduling,
      ...appRoutes(scheduling),
      forecasts,
      passedOnRoute(scheduling),
      renderPeerRoute(() => verwalter.forceRender()),
      ...graphql.routes,
      ...recordingRoutes(verwalter),
    ],
    streams: [graphql.stream],
    metrics: verwalterMetrics({ verwalter, cluster, wallMs: Date.now }),
    onChange: (listener) => verwalter.onChange(listener),
  };
}

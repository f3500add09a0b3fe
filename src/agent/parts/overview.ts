import { version } from '../../base/version.ts';
import type { Verwalter } from '../../verwalter/verwalter.ts';
import type { Stops } from '../daemon.ts';
import type { AgentNode } from '../node/node.ts';
import type { Served } from '../node/served.ts';
import type { NodeReport, Overview } from '../overview/api.ts';
import { liveStream } from '../overview/live.ts';
import { askReport, nodeReport, reportRoute } from '../overview/node-report.ts';
import { busyAnswerMs, collectOverview, type LastAnswer, type OverviewSources } from '../overview/overview.ts';
import { agentRoutes } from '../overview/routes.ts';
import type { ProblemWatch } from '../problems/watch.ts';
import { removalOf } from '../removal/follow.ts';
import { keepReports } from '../removal/last-work.ts';
import type { Upgrade } from './upgrade.ts';

/** The reports of all nodes. */
export interface OverviewPart extends Served {
  collect(): Promise<Overview>;
  /** By the ids of the nodes. */
  readonly lastAnswers: Map<string, LastAnswer>;
}

export interface OverviewInputs {
  readonly verwalter: Verwalter;
  readonly problems: ProblemWatch;
  readonly upgrade: Upgrade;
}

export function startOverview(
  node: AgentNode,
  { verwalter, problems, upgrade }: OverviewInputs,
  { stops }: Stops,
): OverviewPart {
  const { id, hostname, cluster, remote } = node;
  const ownReport = (): Promise<NodeReport> =>
    nodeReport({
      id,
      hostname,
      version,
      cantal: node.monitoring.cantal,
      verwalter,
      treeStatus: node.tree.status,
      problems,
      removed: () => removalOf(node.records, cluster),
    });
  const lastAnswers = new Map<string, LastAnswer>();
  const reportOf: OverviewSources['reportOf'] = (member) => askReport(node.http, member, busyAnswerMs);
  stops.push(keepReports({ peers: cluster, reportOf, lastAnswers }));
  const collect = async (): Promise<Overview> => ({
    ...(await collectOverview({
      clusterName: node.options.clusterName,
      version,
      peers: cluster,
      schedule: () => verwalter.schedule(),
      ownReport,
      lastAnswers,
      problems: problems.ofAll,
      reportOf,
    })),
    readableFrom: upgrade.readableFrom(),
  });
  const scheduleData = () => verwalter.schedule()?.data ?? null;
  return {
    collect,
    lastAnswers,
    routes: [reportRoute(ownReport), ...agentRoutes({ overview: collect, scheduleData, remote, nowMs: Date.now })],
    streams: [liveStream(collect)],
  };
}

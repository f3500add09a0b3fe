// Gives the library of deployments the cluster of a build.

import type { Report } from '../../../apps/deployment/report.ts';
import type { Connect, Connections, SessionOptions } from '../../../apps/deployment/session.ts';
import { stageOf } from '../../../apps/model/stages.ts';
import { call } from '../../../client/call.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { UsageError } from '../../../client/exits.ts';
import { linkOver } from '../../../client/link.ts';
import type { Tunnel } from '../../../client/ssh-tunnel.ts';
import type { Signed } from '../../../ssh/signature.ts';
import type { DeployOrder } from '../messages.ts';

export function connectionsOver(tunnel: Tunnel, order: DeployOrder, folder: string, report: Report): Connections {
  const link = { ...linkOver(order.host, order.host, null, tunnel), isOnlyWay: true };
  const cluster: Cluster = {
    ...{ user: order.by, get: link.get, post: link.post, targets: () => [order.host], link: async () => link },
    ...{ disconnect() {}, close() {} },
  };
  const sign = (text: string): Promise<Signed> => call(cluster, 'POST /v1/builder/sign', { body: { text } });
  // With `to`, a project with several sites deploys only this one.
  const options: SessionOptions = {
    json: false,
    wait: true,
    ...order.options,
    to: order.host,
    signers: { at: () => [sign] },
  };
  const connect: Connect = async (app) => {
    const [wanted, own] = [app, order.app].map((each) => stageOf(each)?.app ?? each);
    if (wanted !== own)
      throw new UsageError(
        `the builder reads the project as ${wanted}, and not as ${own}. Add to stellwerk.yaml:  name: ${own}`,
      );
    return { app, cluster, report, options };
  };
  return {
    folder,
    report,
    options,
    connect,
    connectToProject: connect,
    connectAt: () => connect,
    clusterAt: async () => cluster,
  };
}

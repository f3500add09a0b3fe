import { route } from '../http/implement.ts';
import { json, problem, type Route } from '../http/route.ts';
import { clusterContract as contract, type ListedPeer } from './contract.ts';
import { peerRecord } from './peer-record.ts';
import type { Cluster } from './shell.ts';
import type { PeerView } from './views.ts';

/** Routes that show the state of gossip and election, and one that introduces a host. */
export function clusterRoutes(
  cluster: Pick<Cluster, 'self' | 'peerViews' | 'gossipView' | 'electionView' | 'addHost'>,
): Route[] {
  return [
    route(contract, 'GET /v1/peers', () => json({ self: cluster.self, peers: cluster.peerViews().map(listed) })),
    route(contract, 'GET /all_peers', () => json({ peers: cluster.peerViews().map(peerRecord) })),
    route(contract, 'GET /peers_with_remote', () => {
      const connected = cluster.peerViews().filter(({ hasRemote }) => hasRemote);
      return json({ peers: connected.map(peerRecord) });
    }),
    route(contract, 'GET /v1/election', () => json(cluster.electionView())),
    route(contract, 'GET /v1/gossip', () => json(cluster.gossipView())),
    route(contract, 'POST /add_host', ({ body }) => {
      const wrong = cluster.addHost(body.addr);
      return wrong === null ? json({ ok: true }) : problem(400, `addr: ${wrong}`);
    }),
  ];
}

/** The same routes for an agent without a cluster. They show that it knows no nodes, and why. */
export function noClusterRoutes(): Route[] {
  return [
    route(contract, 'GET /all_peers', () => json({ peers: [] })),
    route(contract, 'GET /peers_with_remote', () => json({ peers: [] })),
    route(contract, 'POST /add_host', () => problem(409, 'this agent is in no cluster: start it with --cluster-name')),
  ];
}

function listed(view: PeerView): ListedPeer {
  return { ...view, primary_addr: view.addr, known_since: view.knownSince, last_report_direct: view.lastReportDirect };
}

import { type HttpReply, json, problem, type Route } from '../http/route.ts';
import { peerRecord } from './peer-record.ts';
import type { Cluster } from './shell.ts';
import type { PeerView } from './views.ts';

/** Routes that show the state of gossip and election, and one that introduces a host. */
export function clusterRoutes(
  cluster: Pick<Cluster, 'self' | 'peerViews' | 'gossipView' | 'electionView' | 'addHost'>,
): Route[] {
  return [
    {
      method: 'GET',
      path: '/v1/peers',
      access: 'read',
      summary: 'The other hosts with liveness, freshness, round trip and clock difference',
      handle: () =>
        json({ self: cluster.self, peers: cluster.peerViews().map((view) => ({ ...view, ...originalNames(view) })) }),
    },
    {
      method: 'GET',
      path: '/all_peers',
      access: 'read',
      summary: 'The other agents, with the field names of the original',
      handle: () => json({ peers: cluster.peerViews().map(peerRecord) }),
    },
    {
      method: 'GET',
      path: '/peers_with_remote',
      access: 'read',
      summary: 'The other agents that hold connections for queries about the whole cluster',
      handle: () =>
        json({
          peers: cluster
            .peerViews()
            .filter(({ hasRemote }) => hasRemote)
            .map(peerRecord),
        }),
    },
    {
      method: 'GET',
      path: '/v1/election',
      access: 'read',
      summary: 'The leader, the epoch, the votes and this host’s timers',
      handle: () => json(cluster.electionView()),
    },
    {
      method: 'GET',
      path: '/v1/gossip',
      access: 'read',
      summary: 'Gossip’s own state: joins, rumours, health, packets in, out and dropped by reason',
      handle: () => json(cluster.gossipView()),
    },
    {
      method: 'POST',
      path: '/add_host',
      access: 'admin',
      anyType: true,
      summary: '{"addr": "1.2.3.4:8379"} → {"ok": true}: accepted, not yet reached',
      handle: ({ body }) => addHost(cluster, body),
    },
  ];
}

/** The same routes for an agent without a cluster. They show that it knows no nodes, and why. */
export function noClusterRoutes(): Route[] {
  return [
    ...['/all_peers', '/peers_with_remote'].map(
      (path): Route => ({
        method: 'GET',
        path,
        access: 'read',
        summary: 'No other agents: this one is in no cluster',
        handle: () => json({ peers: [] }),
      }),
    ),
    {
      method: 'POST',
      path: '/add_host',
      access: 'admin',
      summary: 'Refused: this agent is in no cluster',
      handle: () => problem(409, 'this agent is in no cluster: start it with --cluster-name'),
    },
  ];
}

/**
 * Field names of the original verwalter, in addition to `id`, `name`, `hostname` and `errors`, which have not changed.
 */
function originalNames({ addr, knownSince, lastReportDirect }: PeerView) {
  return {
    primary_addr: addr,
    known_since: knownSince,
    last_report_direct: lastReportDirect,
  };
}

function addHost(cluster: Pick<Cluster, 'addHost'>, body: unknown): HttpReply {
  const addr = typeof body === 'object' && body !== null && 'addr' in body ? body.addr : undefined;
  if (typeof addr !== 'string') return problem(400, 'addr: a text "IP:PORT" is missing');
  const wrong = cluster.addHost(addr);
  return wrong === null ? json({ ok: true }) : problem(400, `addr: ${wrong}`);
}

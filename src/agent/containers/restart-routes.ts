import { errorText } from '../../base/error-text.ts';
import type { Audit } from '../../http/access/audit.ts';
import { route } from '../../http/implement.ts';
import { askPeer } from '../../http/peers/ask-peer.ts';
import { json, problem, type Route } from '../../http/route.ts';
import type { Peers } from '../../verwalter/ports.ts';
import type { Overview } from '../overview/api.ts';
import { askReport } from '../overview/node-report.ts';
import type { LeaderHttp } from '../peers/leader.ts';
import type { HostTree } from '../tree.ts';
import { containersContract as contract } from './contract.ts';
import { nodeWith, requireOwnApp } from './find.ts';

export interface RestartRoutesOptions {
  readonly peers: Pick<Peers, 'self' | 'members'>;
  readonly overview: () => Promise<Overview>;
  readonly tree: HostTree;
  readonly http: LeaderHttp;
  /** This host's audit log. The HTTP front end records only requests that come directly from clients. */
  readonly audit: Audit;
}

export type { RestartBegun } from './contract.ts';

/** The request only starts the restart and does not wait for it. */
const timeoutMs = 8_000;
const maxReplyBytes = 64 * 1024;

/** Restarts of single containers, on whichever host they run. */
export function restartRoutes(options: RestartRoutesOptions): readonly Route[] {
  const { peers, overview, tree, http } = options;

  const begin = route(
    contract,
    'POST /v1/restart/*name',
    async ({ params: { name }, query, grant, principal, remoteAddress }) => {
      requireOwnApp(grant, name);
      const found = nodeWith(await overview(), name, query.host ?? null);
      if ('refusal' in found) return found.refusal;
      const { id, addr, hostname: host } = found.node;
      const body = { name, principal, remoteAddress };
      const request = { addr, body, timeoutMs, maxBytes: maxReplyBytes, isOnce: true } as const;
      try {
        const begun =
          id === peers.self.id
            ? await tree.restart(name, principal)
            : await askPeer(http, contract, 'POST /v1/peer/restart', request);
        return json({ host, ...begun });
      } catch (error) {
        return problem(502, `${host}: ${errorText(error)}`);
      }
    },
  );

  const look = route(contract, 'GET /v1/restart/*name', async ({ params: { name }, query: { host }, grant }) => {
    requireOwnApp(grant, name);
    const node = [peers.self, ...peers.members()].find(({ id, hostname }) => id === host || hostname === host);
    if (node === undefined)
      return problem(404, host === undefined ? 'name the host with ?host=' : `no host ${host} is known`);
    try {
      const { containers } = node.id === peers.self.id ? await tree.status() : await askReport(http, node, timeoutMs);
      return json({ host: node.hostname, container: containers.find((each) => each.name === name) ?? null });
    } catch (error) {
      return problem(503, `${node.hostname}: ${errorText(error)}`);
    }
  });

  return [begin, look, peerRoute(options)];
}

function peerRoute({ tree, audit }: RestartRoutesOptions): Route {
  return route(contract, 'POST /v1/peer/restart', async (request) => {
    // On a machine without a key anybody could claim to be an agent.
    if (request.principal !== 'cluster')
      return problem(403, 'agents without a cluster key pass on no restarts: ask the agent of that host itself');
    const { name, principal, remoteAddress } = request.body;
    const startMs = performance.now();
    const note = (status: number, error: string | null): void =>
      audit({
        principal,
        address: remoteAddress,
        method: 'POST',
        path: `/v1/restart/${name}`,
        status,
        error,
        action: null,
        tookMs: Math.round(performance.now() - startMs),
      });
    try {
      const begun = await tree.restart(name, principal);
      note(200, null);
      return json(begun);
    } catch (error) {
      const text = errorText(error);
      note(502, text);
      return problem(502, text);
    }
  });
}

import { errorText } from '../../base/error-text.ts';
import type { Audit } from '../../http/access/audit.ts';
import { type HttpReply, type HttpRequest, json, problem, type Route } from '../../http/route.ts';
import type { RestartAnswer } from '../../lithos/tree/status.ts';
import type { Peers } from '../../verwalter/ports.ts';
import type { Overview } from '../overview/api.ts';
import { askReport } from '../overview/node-report.ts';
import type { LeaderHttp } from '../peers/leader.ts';
import { forOwnApp, nodeWith } from './find.ts';
import type { HostTree } from './tree.ts';

export interface RestartRoutesOptions {
  readonly peers: Pick<Peers, 'self' | 'members'>;
  readonly overview: () => Promise<Overview>;
  readonly tree: HostTree;
  readonly http: LeaderHttp;
  /** This host's audit log. The HTTP front end records only requests that come directly from clients. */
  readonly audit: Audit;
}

/** POST /v1/restart/NAME. */
export interface RestartBegun extends RestartAnswer {
  readonly host: string;
}

const peerPath = '/v1/peer/restart';
/** The request only starts the restart and does not wait for it. */
const timeoutMs = 8_000;
const maxReplyBytes = 64 * 1024;

/** Restarts of single containers, on whichever host they run. */
export function restartRoutes(options: RestartRoutesOptions): readonly Route[] {
  const { peers, overview, tree, http } = options;

  const begin = async ({ params, query, principal, remoteAddress }: HttpRequest): Promise<HttpReply> => {
    const name = params.name ?? '';
    const found = nodeWith(await overview(), name, query.get('host'));
    if ('refusal' in found) return found.refusal;
    const { id, addr, hostname: host } = found.node;
    try {
      const begun =
        id === peers.self.id
          ? await tree.restart(name, principal)
          : await http.postOnce(addr, peerPath, { name, principal, remoteAddress }, timeoutMs, maxReplyBytes);
      return json({ host, ...(begun as RestartAnswer) } satisfies RestartBegun);
    } catch (error) {
      return problem(502, `${host}: ${errorText(error)}`);
    }
  };

  const look = async ({ params, query }: HttpRequest): Promise<HttpReply> => {
    const name = params.name ?? '';
    const host = query.get('host');
    const node = [peers.self, ...peers.members()].find(({ id, hostname }) => id === host || hostname === host);
    if (node === undefined)
      return problem(404, host === null ? 'name the host with ?host=' : `no host ${host} is known`);
    try {
      const { containers } = node.id === peers.self.id ? await tree.status() : await askReport(http, node, timeoutMs);
      return json({ host: node.hostname, container: containers.find((each) => each.name === name) ?? null });
    } catch (error) {
      return problem(503, `${node.hostname}: ${errorText(error)}`);
    }
  };

  return [
    {
      method: 'POST',
      path: '/v1/restart/*name',
      access: 'act',
      summary: 'restarts the container SANDBOX/PROCESS.N, on ?host=HOST if several have one of this name',
      ...forOwnApp(begin),
    },
    {
      method: 'GET',
      path: '/v1/restart/*name',
      // Not `read`, because identical read requests share a response for up to 2 s.
      access: 'act',
      summary: 'the state of the container SANDBOX/PROCESS.N on ?host=HOST, to follow its restart',
      ...forOwnApp(look),
    },
    peerRoute(options),
  ];
}

/** The endpoint for other agents, which have already checked the sender's token. */
function peerRoute({ tree, audit }: RestartRoutesOptions): Route {
  return {
    method: 'POST',
    path: peerPath,
    access: 'cluster',
    summary: 'another agent passes on the restart of a container of this host',
    async handle(request) {
      // On a machine without a key anybody could claim to be an agent.
      if (request.principal !== 'cluster')
        return problem(403, 'agents without a cluster key pass on no restarts: ask the agent of that host itself');
      const { name, principal, remoteAddress } = (request.body ?? {}) as Readonly<Record<string, unknown>>;
      if (typeof name !== 'string' || typeof principal !== 'string' || typeof remoteAddress !== 'string')
        return problem(400, 'the body is {"name": …, "principal": …, "remoteAddress": …}');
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
    },
  };
}

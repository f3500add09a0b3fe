import { route } from '../../http/implement.ts';
import { json, problem, type Reply, type Route } from '../../http/route.ts';
import { type CostLimit, clusterQueryCost, tooMuchAsked } from '../query/cost.ts';
import { byHostToCbor } from '../query/dataset-cbor.ts';
import type { Cantal } from '../shell.ts';
import type { ByHostAnswer, ClusterAnswer } from './api.ts';
import { RefusedQuery } from './by-host.ts';
import { checkClusterQuery } from './cluster-query.ts';
import { remoteContract as contract } from './contract.ts';
import type { Remote } from './remote.ts';

const noCluster = problem(404, 'this host is in no cluster: ask /query');

/** Queries over the whole cluster. `remote` null: the node is in no cluster. */
export function remoteRoutes(
  cantal: Pick<Cantal, 'query' | 'brief'>,
  remote: Remote | null,
  cost: CostLimit,
): readonly Route[] {
  async function charged<T>(client: string, answer: (remote: Remote) => Promise<Reply<T>>): Promise<Reply<T>> {
    if (remote === null) return noCluster;
    const wait = cost.refusal(client);
    if (wait !== null) return tooMuchAsked(wait);
    cost.charge(client, clusterQueryCost);
    try {
      return await answer(remote);
    } catch (error) {
      if (error instanceof RefusedQuery) return problem(400, error.message);
      throw error;
    }
  }

  return [
    route(contract, 'POST /v1/peer/query', ({ body }) => {
      const answer = cantal.query(body.rules);
      if (answer.kind === 'refused') return problem(400, `${answer.path}: ${answer.reason}`);
      return json({ values: answer.values, scan_time: cantal.brief().scan_time, current_time: Date.now() });
    }),
    route(contract, 'POST /remote/query_by_host', ({ body: { rules }, query, remoteAddress }) =>
      charged<ByHostAnswer['by_host']>(remoteAddress, async (there) => {
        const { by_host } = await byHost(there, rules, query.deadline_ms);
        return { status: 200, json: by_host, cbor: () => byHostToCbor(by_host, rules) };
      }),
    ),
    route(contract, 'POST /v1/query_by_host', ({ body: { rules }, query, remoteAddress }) =>
      charged<ByHostAnswer>(remoteAddress, async (there) => {
        const answer = await byHost(there, rules, query.deadline_ms);
        return { status: 200, json: answer, cbor: () => ({ ...answer, by_host: byHostToCbor(answer.by_host, rules) }) };
      }),
    ),
    route(contract, 'POST /v1/query_cluster', ({ body, query, remoteAddress }) => {
      const checked = checkClusterQuery({ ...body, since: {} });
      if (checked.kind === 'bad') return problem(400, `${checked.path}: ${checked.reason}`);
      return charged<ClusterAnswer>(remoteAddress, async (there) =>
        json(await there.queryCluster(checked.value, query.deadline_ms)),
      );
    }),
    route(contract, 'POST /v1/peer/fold', ({ body }) => {
      const checked = checkClusterQuery(body);
      if (checked.kind === 'bad') return problem(400, `${checked.path}: ${checked.reason}`);
      return remote === null ? noCluster : json(remote.part(checked.value));
    }),
    route(contract, 'POST /start_remote', () => {
      if (remote === null) return noCluster;
      remote.start();
      return json({ ok: true });
    }),
    route(contract, 'GET /remote_stats', () => json(remote?.stats() ?? { peers: [] })),
    route(contract, 'GET /remote/mem_info', () => json(remote?.memInfo() ?? null)),
  ];
}

async function byHost(
  remote: Remote,
  rules: Readonly<Record<string, unknown>>,
  deadlineMs: number,
): Promise<ByHostAnswer> {
  const { byHost: answers, kept, missing, sources } = await remote.queryByHost(rules, deadlineMs);
  return { by_host: { ...kept, ...answers }, missing, sources };
}

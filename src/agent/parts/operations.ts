import { realTime } from '../../client/clock.ts';
import type { Route } from '../../http/route.ts';
import type { Verwalter } from '../../verwalter/verwalter.ts';
import type { Stops } from '../daemon.ts';
import type { AgentNode } from '../node/node.ts';
import type { OperationKinds } from '../operations/kind.ts';
import { operationRoutes } from '../operations/routes.ts';
import { operationRunner } from '../operations/runner.ts';
import { openRecords, type RecordStore } from '../records/store.ts';
import { featureOperations } from './features.generated.ts';
import { type OwnApiOptions, ownApi } from './own-api.ts';

const kinds: OperationKinds = {
  ...featureOperations,
  drain: async () => (await import('../drain/operation.ts')).drainOperation,
};

export function startOperations(
  node: AgentNode,
  verwalter: Pick<Verwalter, 'standAside'>,
  api: OwnApiOptions,
  { stops, warn }: Stops,
): readonly Route[] {
  const { cluster: peers, http, keys, hostname } = node;
  const hasKey = keys.length > 0;
  // Without a cluster key, any local process could write a shared record, and with it the rights of a starter.
  const records = hasKey ? node.records : privateRecords(node, { stops, warn });
  let isStopped = false;
  const isLeader = (): boolean => !isStopped && peers.leadership().role === 'leader';
  const shared = { records, isLeader, kinds, clock: realTime };
  const runner = operationRunner({ ...shared, hostname, warn, apiFor: (operation) => ownApi(own, operation) });
  const standAside = (): void =>
    verwalter.standAside('this host cannot store an operation, so it lets another one lead');
  const routes = operationRoutes({ ...shared, runner, peers, http, hasKey, standAside });
  // A drain reads the list of the other operations.
  const own: OwnApiOptions = { ...api, routes: [...api.routes, ...routes.filter(({ method }) => method === 'GET')] };
  stops.push(peers.onChange(runner.notice), records.onChange(runner.notice), () => {
    isStopped = true;
    runner.notice();
  });
  runner.notice();
  return routes;
}

/** Records in the memory of this agent, which no request can change. Their operations end with its process. */
function privateRecords({ http }: AgentNode, { stops, warn }: Pick<Stops, 'stops' | 'warn'>): RecordStore {
  const records = openRecords({
    storageDir: null,
    keys: [],
    peers: { members: () => [], onChange: () => () => {} },
    needed: () => 1,
    http,
    nowMs: Date.now,
    random: Math.random,
    log: warn,
  });
  stops.push(records.stop);
  return records;
}

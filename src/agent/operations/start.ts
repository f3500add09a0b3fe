import { realTime } from '../../client/clock.ts';
import type { Route } from '../../http/route.ts';
import type { Stops } from '../daemon.ts';
import type { AgentNode } from '../parts/node.ts';
import { operationKinds } from './kinds.ts';
import { type OwnApiOptions, ownApi } from './own-api.ts';
import { operationRoutes } from './routes.ts';
import { operationRunner } from './runner.ts';

export function startOperations(
  { cluster: peers, records, http, keys, hostname }: AgentNode,
  api: OwnApiOptions,
  { stops, warn }: Stops,
): readonly Route[] {
  // Without a cluster key, any local process could write a record, and with it the rights of a starter.
  const hasKey = keys.length > 0;
  let isStopped = false;
  const isLeader = (): boolean => hasKey && !isStopped && peers.leadership().role === 'leader';
  const shared = { records, isLeader, kinds: operationKinds, clock: realTime };
  const runner = operationRunner({ ...shared, hostname, warn, apiFor: (operation) => ownApi(own, operation) });
  const routes = operationRoutes({ ...shared, runner, peers, http, hasKey });
  // A drain reads the list of the other operations.
  const own: OwnApiOptions = { ...api, routes: [...api.routes, ...routes.filter(({ method }) => method === 'GET')] };
  stops.push(peers.onChange(runner.notice), records.onChange(runner.notice), () => {
    isStopped = true;
    runner.notice();
  });
  runner.notice();
  return routes;
}

import { patiently } from '../../apps/deployment/cluster/requests.ts';
import { call } from '../../client/call.ts';
import { clockOf } from '../../client/clock.ts';
import type { ClusterApi } from '../../client/cluster.ts';
import type { OperationSummary } from './api.ts';

export async function runningOperations(cluster: ClusterApi): Promise<readonly OperationSummary[]> {
  const get = (path: string) => patiently(clockOf(cluster), () => cluster.get(path));
  return (await call({ get }, 'GET /v1/operations')).operations.filter(({ exit }) => exit === null);
}

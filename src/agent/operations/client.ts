import { patiently } from '../../apps/deployment/cluster/requests.ts';
import { accepted } from '../../client/agent.ts';
import { clockOf } from '../../client/clock.ts';
import type { ClusterApi } from '../../client/cluster.ts';
import { type OperationSummary, type OperationsView, operationsPath } from './api.ts';

export async function runningOperations(cluster: ClusterApi): Promise<readonly OperationSummary[]> {
  const reply = await patiently(clockOf(cluster), () => cluster.get(operationsPath));
  return (accepted(reply) as OperationsView).operations.filter(({ exit }) => exit === null);
}

import { call } from '../../client/call.ts';
import type { ClusterApi } from '../../client/cluster.ts';
import { patient } from '../../client/patient.ts';
import type { OperationSummary } from './api.ts';

export async function runningOperations(cluster: ClusterApi): Promise<readonly OperationSummary[]> {
  return (await call(patient(cluster), 'GET /v1/operations')).operations.filter(({ exit }) => exit === null);
}

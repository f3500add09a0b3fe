// Asks the keepers one by one about the folders of apps that the scheduler has never known. Each step can be repeated.

import { operate } from '../../../apps/deployment/cluster/volumes.ts';
import type { OperationName, OperationRequest } from '../../../apps/storage/model/operations.ts';
import type { Cluster } from '../../../client/cluster.ts';

/** Returns the errors. */
export async function walk(
  cluster: Pick<Cluster, 'post'>,
  hosts: readonly string[],
  operation: readonly [app: string, volume: string, operation: OperationName],
  request: Omit<OperationRequest, 'host'>,
  patienceMs = 0,
): Promise<readonly string[]> {
  const errors: string[] = [];
  for (const host of hosts)
    await operate(cluster, operation, { ...request, host }, patienceMs).catch(({ message }: Error) =>
      errors.push(message),
    );
  return errors;
}

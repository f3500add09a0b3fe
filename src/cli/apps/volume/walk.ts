// Asks the keepers one by one where the scheduler gives no order: beside hosts of version 0.3.0, and for the folders of
// apps that it has never known. Each step can be repeated.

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

/** Copies resume when the folder has its new name, and must find their snapshots under that name. */
export function homeLast(hosts: readonly string[], home: string | undefined): readonly string[] {
  return hosts.toSorted((a, b) => Number(a === home) - Number(b === home));
}

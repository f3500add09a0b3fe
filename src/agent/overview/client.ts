import type { Reader } from '../../apps/deployment/cluster/requests.ts';
import { fetched } from '../../apps/deployment/cluster/requests.ts';
import type { Overview } from './api.ts';

export function overviewOf(cluster: Reader): Promise<Overview> {
  return fetched(cluster, '/v1/overview');
}

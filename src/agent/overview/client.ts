import type { Reader } from '../../apps/deployment/cluster/requests.ts';
import { call } from '../../client/call.ts';
import { patient } from '../../client/patient.ts';
import type { Overview } from './api.ts';

export function overviewOf(cluster: Reader): Promise<Overview> {
  return call(patient(cluster), 'GET /v1/overview');
}

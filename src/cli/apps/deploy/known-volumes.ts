// The volumes that an app has according to the scheduler. The reports of the hosts may still have a former name.
import type { AppView } from '../../../apps/model/api.ts';
import { appsStateOf } from '../../../apps/model/state.ts';
import type { JsonObject } from '../../../base/json.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { patiently } from '../requests.ts';

export function filledVolumes({ storage, idleVolumes, processes }: AppView): readonly string[] {
  // An agent of version 0.2.0 has no `storage`, and cannot rename volumes.
  const known = [...(storage ?? idleVolumes ?? []), ...processes.flatMap(({ volumes }) => volumes)];
  return [...new Set(known.filter(({ host }) => host !== null).map(({ name }) => name))];
}

/** A removed app has no view, so this reads the schedule. */
export async function keptVolumes(cluster: Pick<Cluster, 'get'>, app: string): Promise<readonly string[]> {
  const { status, value } = await patiently(() => cluster.get('/v1/schedule'));
  const schedule = status === 200 ? (value as { readonly data?: JsonObject } | null) : null;
  const state = appsStateOf(schedule?.data)?.apps[app];
  return state === undefined || state.wipe ? [] : Object.keys(state.volumes);
}

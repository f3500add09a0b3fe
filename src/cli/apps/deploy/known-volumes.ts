// The volumes that an app has according to the scheduler. The reports of the hosts may still have a former name.

import { appsStateOf } from '../../../apps/model/state.ts';
import type { JsonObject } from '../../../base/json.ts';
import { clockOf } from '../../../client/clock.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { patiently } from '../requests.ts';

export interface KeptVolumes {
  readonly volumes: readonly string[];
  /** The `name` in Compose, by the name of the volume. */
  readonly names: Readonly<Record<string, string>>;
}

/** A removed app has no view, so this reads the schedule. */
export async function keptVolumes(cluster: Pick<Cluster, 'get' | 'clock'>, app: string): Promise<KeptVolumes> {
  const { status, value } = await patiently(clockOf(cluster), () => cluster.get('/v1/schedule'));
  const schedule = status === 200 ? (value as { readonly data?: JsonObject } | null) : null;
  const state = appsStateOf(schedule?.data)?.apps[app];
  if (state === undefined || state.wipe) return { volumes: [], names: {} };
  // A leader of version 0.3.0 keeps the names of volumes that are gone.
  const names = Object.entries(state.source_volumes ?? {}).filter(([volume]) => Object.hasOwn(state.volumes, volume));
  return { volumes: Object.keys(state.volumes), names: Object.fromEntries(names) };
}

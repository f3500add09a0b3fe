import { mapText } from '../../run/id-map.ts';
import { removeAsNamespaceRoot } from '../../run/namespace-root.ts';
import { maximumIdMaps } from '../../run/own-id-maps.ts';
import type { Store } from '../../store/layout.ts';
import type { BuildRequest, LayerRequest } from '../request.ts';
import { type CollectPolicy, collectLayers } from './collect.ts';
import { type LayerPlan, rootLayersOf } from './plan.ts';
import { forgetKeys, layerStore } from './store.ts';

// Layer management in the process that starts builds.

export function layerPlan({ store, container, maps, force }: BuildRequest, { fields }: LayerRequest): LayerPlan {
  return {
    store: layerStore(store.cache),
    fields,
    force,
    world: {
      uidMap: mapText(maps.uidMap),
      gidMap: mapText(maps.gidMap),
      resolvConf: container.resolvConfPath,
      hostsFile: container.hostsFilePath,
      architecture: process.arch,
    },
  };
}

/** After a build, removes layers that exceed the age or size limit. */
export async function collectUnused(
  store: Store,
  policy: CollectPolicy,
  tell: (message: string) => void,
): Promise<void> {
  const { trash } = await collectLayers(layerStore(store.cache), policy, Date.now(), false);
  // Other containers may have other ids.
  const maps = maximumIdMaps();
  const problem = 'problem' in maps ? maps.problem : await removeAsNamespaceRoot(maps.value, trash);
  if (problem !== null) tell(`WARNING: ${problem}`);
}

/** Invalidates the layers that this build created, because their content does not match their keys. */
export async function forgetLayers(store: Store, built: string): Promise<void> {
  const layers = rootLayersOf(built);
  if (layers !== null) await forgetKeys(layerStore(store.cache), layers.made);
}

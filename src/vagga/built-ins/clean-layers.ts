import { existsSync } from 'node:fs';
import { InvalidArgumentError } from 'commander';
import { parseInteger } from '../../config/number-text.ts';
import { VaggaRefusal } from '../base/refusal.ts';
import { sizeText } from '../base/size-text.ts';
import { type CollectPolicy, collectLayers, everyLayer } from '../build/layers/collect.ts';
import { layerFiles, layerStore } from '../build/layers/store.ts';
import { removeAsNamespaceRoot } from '../run/namespace-root.ts';
import { maximumIdMaps } from '../run/own-id-maps.ts';
import type { BuiltInContext } from './built-in.ts';

export interface LayerFlags {
  layers?: true;
  layersOver?: number;
  atLeast?: number;
  dryRun?: true;
}

/** Prints the result and returns null, or returns an error message. */
export async function cleanLayers(
  { place, print }: Pick<BuiltInContext, 'place' | 'print'>,
  flags: LayerFlags,
): Promise<string | null> {
  if (!existsSync(place.store.cache)) return null;
  const dryRun = flags.dryRun ?? false;
  const store = layerStore(place.store.cache);
  const { layers, trash } = await collectLayers(store, policyOf(flags), Date.now(), dryRun);
  if (dryRun) {
    for (const { name } of layers)
      print(`Would remove ${JSON.stringify(layerFiles(store, name).replace(/\/fs$/, ''))}\n`);
    return null;
  }
  const maps = maximumIdMaps();
  if ('problem' in maps) throw new VaggaRefusal('launcher', maps.problem);
  const problem = await removeAsNamespaceRoot(maps.value, trash);
  const bytes = layers.reduce((sum, layer) => sum + layer.bytes, 0);
  if (layers.length > 0) place.tell(`Removed ${layers.length} layers (${sizeText(bytes)})`);
  return problem;
}

function policyOf({ layersOver, atLeast }: LayerFlags): CollectPolicy {
  if (layersOver !== undefined) return { unusedForMs: atLeast ?? null, maxBytes: layersOver };
  return { ...everyLayer, unusedForMs: atLeast ?? 0 };
}

/** Parses a size in the syntax of vagga.yaml, such as `500M` or `2Gi`. */
export function bytesOfText(text: string): number {
  const bytes = parseInteger(text);
  if (bytes !== null && bytes >= 0n && bytes <= BigInt(Number.MAX_SAFE_INTEGER)) return Number(bytes);
  throw new InvalidArgumentError('expected a size such as 500M or 2Gi.');
}

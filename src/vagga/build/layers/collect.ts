import type { Settings } from '../../config/settings.ts';
import type { KeptLayer, LayerStore } from './store.ts';
import { discardLayers, layersInUse, listLayers, withStore } from './store.ts';

// Removes the least recently used layers. Never removes a layer that a build uses or that a kept layer is based on.

export interface CollectPolicy {
  /** Removes layers unused for this long; null: no age limit. */
  readonly unusedForMs: number | null;
  /** Removes the least recently used layers until the rest fit this size; null: no size limit. */
  readonly maxBytes: number | null;
}

/** The default policy. Roots work without their layers, so a removal only slows down one later build. */
const automatic: CollectPolicy = {
  unusedForMs: 30 * 24 * 3_600_000,
  maxBytes: 20 * 1000 ** 3,
};

/** The policy applied after every build. */
export function collectPolicy(settings: Pick<Settings, 'layersMaxAge' | 'layersMaxSize'>): CollectPolicy {
  const { layersMaxAge, layersMaxSize } = settings;
  return {
    unusedForMs: layersMaxAge ?? automatic.unusedForMs,
    maxBytes: layersMaxSize ?? automatic.maxBytes,
  };
}

export const everyLayer: CollectPolicy = { unusedForMs: 0, maxBytes: null };

/** The depth assigned to a layer whose base is missing. */
const broken = Number.MAX_SAFE_INTEGER;

/** Names of layers to remove. */
export function layersToRemove(
  layers: readonly KeptLayer[],
  inUse: ReadonlySet<string>,
  policy: CollectPolicy,
  nowMs: number,
): readonly string[] {
  const byName = new Map(layers.map((layer) => [layer.name, layer]));
  // Using a layer counts as using all layers below it, because it is useless without them.
  const lastUse = new Map<string, number>();
  const depth = new Map<string, number>();
  for (const layer of layers) {
    const usedAt = inUse.has(layer.name) ? Number.POSITIVE_INFINITY : layer.lastUseMs;
    const seen: string[] = [];
    let at: KeptLayer | undefined = layer;
    for (; at !== undefined && !seen.includes(at.name); at = at.below === null ? undefined : byName.get(at.below)) {
      seen.push(at.name);
      lastUse.set(at.name, Math.max(lastUse.get(at.name) ?? 0, usedAt));
    }
    const whole = byName.get(seen.at(-1) ?? '')?.below === null;
    depth.set(layer.name, whole ? seen.length : broken);
  }
  const usedAt = (layer: KeptLayer): number => lastUse.get(layer.name) ?? 0;
  const deep = (layer: KeptLayer): number => depth.get(layer.name) ?? 0;
  // If the times are equal, the upper layer is removed first.
  const oldestFirst = [...layers].sort((a, b) => usedAt(a) - usedAt(b) || deep(b) - deep(a));

  const removed = new Set<string>();
  let bytes = layers.reduce((sum, layer) => sum + layer.bytes, 0);
  for (const layer of oldestFirst) {
    if (usedAt(layer) === Number.POSITIVE_INFINITY) continue;
    const useless = deep(layer) === broken;
    const old = policy.unusedForMs !== null && nowMs - usedAt(layer) >= policy.unusedForMs;
    const tooMuch = policy.maxBytes !== null && bytes > policy.maxBytes;
    if (!useless && !old && !tooMuch) continue;
    removed.add(layer.name);
    bytes -= layer.bytes;
  }
  return [...removed];
}

export interface Collected {
  readonly layers: readonly KeptLayer[];
  /** Folders that no longer belong to a layer and must be deleted. */
  readonly trash: readonly string[];
}

/** Moves layers to the trash, so that builds no longer find them. `dryRun` only lists them. */
export function collectLayers(
  store: LayerStore,
  policy: CollectPolicy,
  nowMs: number,
  dryRun: boolean,
): Promise<Collected> {
  return withStore(store, () => {
    const inUse = layersInUse(store);
    const { layers, broken } = listLayers(store);
    const names = layersToRemove(layers, inUse, policy, nowMs);
    const chosen = layers.filter(({ name }) => names.includes(name));
    return { layers: chosen, trash: dryRun ? [] : discardLayers(store, [...names, ...broken]) };
  });
}

import { join } from 'node:path';
import { readBuildFile, rootLayersFile } from '../../store/build-file.ts';
import type { Field } from '../../version/field.ts';
import type { LayerWorld } from './key.ts';
import type { LayerStore } from './store.ts';

/** What a builder needs to find and keep layers. */
export interface LayerPlan {
  readonly store: LayerStore;
  readonly world: LayerWorld;
  /** The fields of the version, with one field for each file. */
  readonly fields: readonly Field[];
  /** Ignores existing layers and replaces them with new ones. */
  readonly force: boolean;
}

/** Stored next to a root that was built from layers. */
export interface RootLayers {
  /** The root's top layer. */
  readonly top: string;
  /** The keys of the layers that this build created. */
  readonly made: readonly string[];
}

/** Reads the record in a build folder; null if the root was not built from layers. */
export function rootLayersOf(built: string): RootLayers | null {
  return readBuildFile(join(built, rootLayersFile)) as RootLayers | null;
}

export function topOf(built: string | undefined): string | null {
  return built === undefined ? null : (rootLayersOf(built)?.top ?? null);
}

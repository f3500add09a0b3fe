import { join } from 'node:path';
import { readBuildFile, rootLayersFile } from '../../store/build-file.ts';
import type { Field } from '../../version/field.ts';
import type { LayerWorld } from './key.ts';
import type { LayerStore } from './store.ts';

/** What a builder needs to find and keep layers. */
export interface LayerPlan {
  /** Where they are. */
  readonly store: LayerStore;
  readonly world: LayerWorld;
  /** What goes into the version, file by file. */
  readonly fields: readonly Field[];
  /** Takes none that is there; those that it makes are found instead of them. */
  readonly force: boolean;
}

/** Beside a root that was built of layers. */
export interface RootLayers {
  /** The layer that it shows. */
  readonly top: string;
  /** Keys of those that its build has made. */
  readonly made: readonly string[];
}

/** Of the root in the folder of a build; null: it was not built of layers. */
export function rootLayersOf(built: string): RootLayers | null {
  return readBuildFile(join(built, rootLayersFile)) as RootLayers | null;
}

export function topOf(built: string | undefined): string | null {
  return built === undefined ? null : (rootLayersOf(built)?.top ?? null);
}

import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { sizeText } from '../base/size-text.ts';
import type { Settings } from '../config/settings.ts';
import type { IdMaps } from '../run/own-id-maps.ts';
import { buildsToLink, indexBuilds, linkBuilds } from './indexed.ts';
import { rootsFolder, type Store } from './layout.ts';

// Applies the settings index-all-images, hard-link-identical-files and hard-link-between-projects to each new root.

export interface Indexing {
  readonly index: boolean;
  /** The `.roots` folders to search for identical files; null disables linking. */
  readonly linkTo: readonly string[] | null;
}

export function indexingOf(
  settings: Pick<Settings, 'indexAllImages' | 'hardLinkIdenticalFiles' | 'hardLinkBetweenProjects' | 'storageDir'>,
  store: Store,
): Indexing {
  const { indexAllImages, hardLinkIdenticalFiles, hardLinkBetweenProjects, storageDir } = settings;
  const own = rootsFolder(store);
  const all = hardLinkBetweenProjects && storageDir !== null ? [...new Set([own, ...rootsIn(storageDir)])] : [own];
  return {
    index: indexAllImages || hardLinkIdenticalFiles,
    linkTo: hardLinkIdenticalFiles ? all : null,
  };
}

/** The `.roots` folders of all projects. */
export function rootsIn(storageDir: string): readonly string[] {
  if (!existsSync(storageDir)) return [];
  return readdirSync(storageDir).map((name) => join(storageDir, name, '.roots'));
}

/** Runs before the commit, so that a committed build is complete. `told` is the output for the user. */
export async function indexAndLink(
  folder: string,
  maps: IdMaps,
  { index, linkTo }: Indexing,
): Promise<{ readonly told: string | null }> {
  if (!index) return { told: null };
  const indexed = await indexBuilds(maps, [folder]);
  if ('problem' in indexed) return { told: `WARNING: ${indexed.problem}` };
  if (linkTo === null) return { told: null };
  const linked = await linkBuilds(maps, [...buildsToLink(linkTo, maps), folder]);
  if ('problem' in linked) return { told: `WARNING: ${linked.problem}` };
  return { told: `Found and linked ${linked.value.files} (${sizeText(linked.value.bytes)}) identical files` };
}

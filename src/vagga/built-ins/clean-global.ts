import { existsSync, lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { localFiles, mainFiles } from '../config/project.ts';
import { projectSettingsFiles } from '../config/settings.ts';
import { projectStore, type Store } from '../store/layout.ts';

// Finds what `_clean` removes beyond the builds of one project, with --everything and --global.

/** The store of each project in storage-dir. Ignores container links, which are in the project folders. */
export function storesIn(storageDir: string, cache: string | null): readonly Store[] {
  return readdirSync(storageDir)
    .sort()
    .map((name) => join(storageDir, name))
    .filter((storage) => lstatSync(storage).isDirectory())
    .map((storage) => ({ ...projectStore(storage), storage, links: join(storage, '.links'), cache: cache ?? storage }));
}

/** All files that vagga created for a project. Excludes the user's own files in `.vagga`. */
export function everythingOf({ storage, links }: Store): readonly string[] {
  const written = new Set(
    [...mainFiles, ...localFiles, ...projectSettingsFiles]
      .filter((file) => file.startsWith('.vagga/'))
      .map((file) => file.slice('.vagga/'.length)),
  );
  const names = existsSync(links) ? readdirSync(links).sort() : [];
  const kept = names.filter((name) => written.has(name));
  const ofLinks =
    kept.length === 0
      ? [links].filter((path) => existsSync(path))
      : names.filter((name) => !written.has(name)).map((name) => join(links, name));
  return [...(storage === links ? [] : [storage]), ...ofLinks];
}

/** The contents of storage-dir and cache-dir; the folders themselves are the user's. */
export function everythingGlobal(storageDir: string, cacheDir: string | null): readonly string[] {
  return [storageDir, ...(cacheDir === null ? [] : [cacheDir])].flatMap((folder) =>
    existsSync(folder)
      ? readdirSync(folder)
          .sort()
          .map((name) => join(folder, name))
      : [],
  );
}

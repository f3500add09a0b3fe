import { join } from 'node:path';

// The folders in which builds are stored.

export interface Store {
  /** Folder that holds `.roots`, `.volumes`, `.transient`: `.vagga` of the project, or its part of `storage-dir`. */
  readonly storage: string;
  /** `.vagga` of the project: it holds a symbolic link NAME to each container's newest root. */
  readonly links: string;
  /** The path from `links` to `storage` in such a link: empty, or `.lnk/`. */
  readonly linkPrefix: '' | '.lnk/';
  /** Downloads, git clones, folders of !CacheDirs and !CacheDir. */
  readonly cache: string;
  /** Setting `versioned-build-dir`: unfinished builds of two versions of a container do not share a folder. */
  readonly versionedBuildDir: boolean;
}

/** The store of a project without `storage-dir` and `cache-dir`. */
export function projectStore(project: string): Store {
  const storage = join(project, '.vagga');
  return { storage, links: storage, linkPrefix: '', cache: join(storage, '.cache'), versionedBuildDir: false };
}

export function shortHash(hash: string): string {
  return hash.slice(0, 8);
}
export function buildName(name: string, hash: string): string {
  return `${name}.${shortHash(hash)}`;
}

export function rootsFolder(store: Store): string {
  return join(store.storage, '.roots');
}
export function builtFolder(store: Store, name: string, hash: string): string {
  return join(rootsFolder(store), buildName(name, hash));
}
/** `hash` is null if the version is known only after the build. */
export function unfinishedFolder(store: Store, name: string, hash: string | null): string {
  return join(rootsFolder(store), `.tmp.${hash === null || !store.versionedBuildDir ? name : buildName(name, hash)}`);
}
export function buildLock(store: Store, name: string, hash: string | null): string {
  return `${unfinishedFolder(store, name, hash)}.lock`;
}

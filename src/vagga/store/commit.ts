import {
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { replaceLink } from '../../base/replace-file.ts';
import { isPartOf, mapOfText, mapText } from '../run/id-map.ts';
import { hostMaps } from '../run/own-capsule.ts';
import type { IdMaps } from '../run/own-id-maps.ts';
import { damagedBuildFile, writeBuildFile } from './build-file.ts';
import { buildName, builtFolder, rootsFolder, type Store } from './layout.ts';

// A build is committed by renaming its folder, so a killed process never leaves a partial build that looks complete.

export type Kept =
  /** The build is usable. */
  | { readonly kind: 'current'; readonly folder: string }
  /** It was built with different id maps. */
  | { readonly kind: 'other-ids'; readonly folder: string }
  /** A metadata file is unreadable. */
  | { readonly kind: 'damaged'; readonly file: string }
  | { readonly kind: 'absent' };

export function keptBuild(store: Store, name: string, hash: string, maps: IdMaps): Kept {
  const folder = builtFolder(store, name, hash);
  if (!existsSync(join(folder, 'root'))) return { kind: 'absent' };
  const file = damagedBuildFile(folder);
  if (file !== null) return { kind: 'damaged', file };
  // A subset of the build's ids is enough to run it, for example if newuidmap is now missing.
  const same = (file: string, map: IdMaps['uidMap']): boolean => {
    try {
      const built = mapOfText(readFileSync(join(folder, file), 'utf8'));
      return built !== null && isPartOf(map, built);
    } catch {
      return false;
    }
  };
  const { uidMap, gidMap } = hostMaps(maps);
  const current = same('uid_map', uidMap) && same('gid_map', gidMap);
  return { kind: current ? 'current' : 'other-ids', folder };
}

/** Writes the metadata next to the root. Must be called before the commit. */
export function describeBuild(folder: string, maps: IdMaps): void {
  const { uidMap, gidMap } = hostMaps(maps);
  writeBuildFile(join(folder, 'uid_map'), mapText(uidMap));
  writeBuildFile(join(folder, 'gid_map'), mapText(gidMap));
  touchLastUse(folder);
}

/** Records the last use of the build as a modification time. */
export function touchLastUse(folder: string): void {
  writeFileSync(join(folder, 'last_use'), '');
}

/** Gives the unfinished folder its final name. Returns the replaced build for the caller to remove, or null. */
export function commitBuild(
  store: Store,
  name: string,
  hash: string,
  unfinished: string,
): { readonly folder: string; readonly old: string | null } {
  const folder = builtFolder(store, name, hash);
  const old = `${unfinished}.old`;
  const replaced = existsSync(folder);
  if (replaced) renameSync(folder, old);
  renameSync(unfinished, folder);
  return { folder, old: replaced ? old : null };
}

/** Reuses an existing build and returns its folder. */
export function useBuild(store: Store, name: string, hash: string): string {
  const folder = builtFolder(store, name, hash);
  touchLastUse(folder);
  linkBuild(store, name, hash);
  return folder;
}

/** The folder in `.roots` of the build that `.vagga/NAME` points to, or null. */
export function newestBuild(store: Store, name: string): string | null {
  try {
    const folder = dirname(realpathSync(join(store.links, name)));
    return dirname(folder) === realpathSync(rootsFolder(store)) ? folder : null;
  } catch {
    return null;
  }
}

/** Points `.vagga/NAME` to the root of this build. */
export function linkBuild(store: Store, name: string, hash: string): void {
  mkdirSync(store.links, { recursive: true });
  const link = join(store.links, name);
  const target = `${store.linkPrefix}.roots/${buildName(name, hash)}/root`;
  if (leadsTo(link, target)) return;
  if (lstatSync(link, { throwIfNoEntry: false })?.isDirectory() === true) {
    throw new Error(`${link} is a folder; expected a symbolic link: move it away`);
  }
  replaceLink(link, target, `${link}.tmp`);
}

function leadsTo(link: string, target: string): boolean {
  try {
    return readlinkSync(link) === target;
  } catch {
    return false;
  }
}

/** The build that `.vagga/NAME` points to; null if it was never built or has been removed. */
export function lastBuild({ links }: Store, name: string): string | null {
  try {
    const folder = resolve(links, readlinkSync(join(links, name)), '..');
    return existsSync(join(folder, 'root')) ? folder : null;
  } catch {
    return null;
  }
}

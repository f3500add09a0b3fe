// An image that is stored as its changes to another one. docs/internals/sync-internals.md describes the format.
import { existsSync, lstatSync, readdirSync, type Stats } from 'node:fs';
import { basename, dirname, join } from 'node:path';

/** In the folder of a layer. */
export const layerNames = { changes: 'changes', base: 'base' } as const;

/** It stands in for the folder of the image, so a program that knows no layers finds no image instead of half of one. */
export function layerFolderOf(imageFolder: string): string {
  return join(dirname(imageFolder), `.${basename(imageFolder)}.layer`);
}

/** The root of the image's own files, whether or not it is a layer. */
export function rootOfImage(imageFolder: string): string {
  // Not `changes` itself: access(2) ignores the capability with which the agent reads closed folders.
  return !existsSync(imageFolder) && existsSync(layerFolderOf(imageFolder)) ? changesOf(imageFolder) : imageFolder;
}

export function changesOf(imageFolder: string): string {
  return join(layerFolderOf(imageFolder), layerNames.changes);
}

/** Null: the root has the whole image. */
export function baseOf(root: string): string | null {
  const isLayer = basename(root) === layerNames.changes && /^\..+\.layer$/.test(basename(dirname(root)));
  return isLayer ? join(dirname(root), layerNames.base) : null;
}

/** The tree creates this file to tell the placer that it can mount layers. */
export function layersSignOf({ runtimeDir }: { readonly runtimeDir: string }): string {
  return join(runtimeDir, 'mounts-layers');
}

/** The host paths of one entry, of which the first has its attributes. Only a folder can have two. Empty: it is missing. */
export type Places<Path extends string | Buffer = string> = readonly Path[];

export function placesOfRoot(root: string): Places {
  const base = baseOf(root);
  // The slash follows the link.
  return base === null ? [root] : [root, `${base}/`];
}

function isWhiteout(stats: Stats): boolean {
  return stats.isCharacterDevice() && stats.rdev === 0;
}

/** Merges as an overlay does. `candidates` has the same name in each place of a folder. */
export function mergePlaces<Path extends string | Buffer>(candidates: readonly Path[]): Places<Path> {
  const places: Path[] = [];
  for (const path of candidates) {
    const stats = lstatSync(path, { throwIfNoEntry: false });
    if (stats === undefined) continue;
    if (!stats.isDirectory()) return places.length > 0 || isWhiteout(stats) ? places : [path];
    places.push(path);
  }
  return places;
}

/** The caller knows that all names of the path but the last are folders, so this follows no link. */
export function placesBelow(folder: Places, path: string): Places {
  const names = path.split('/').filter((name) => name !== '');
  return names.reduce((places, name) => mergePlaces(places.map((place) => join(place, name))), folder);
}

/** The entries of a folder. Names are bytes, which need not be UTF-8. */
export function* entriesIn(
  folder: Places<string | Buffer>,
): Generator<readonly [name: Buffer, places: Places<Buffer>]> {
  for (const text of new Set(folder.flatMap((place) => readdirSync(place, 'latin1')))) {
    const name = Buffer.from(text, 'latin1');
    const places = mergePlaces(folder.map((place) => Buffer.concat([Buffer.from(place), Buffer.from('/'), name])));
    if (places.length > 0) yield [name, places];
  }
}

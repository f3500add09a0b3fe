// The list of the files in a volume that follow the image. `deploy` writes it, and the tree reads it.

import { createHash } from 'node:crypto';
import { tryParseJson } from '../../base/json.ts';
import { tryParse } from '../../base/schema.ts';
import { trackedDigests } from './stored.ts';

/** Beside the files, in the image and in the volume. */
export const trackedListName = '.stellwerk-tracked';

/** The SHA-256 of each file, by its relative path. Each character of a path is one byte. */
export type TrackedList = ReadonlyMap<string, string>;

/** In place of a digest: git tracks the file, but the volume neither gets nor loses it by that. */
export const leftAlone = '-';

export function trackedDigest(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}

export function trackedListText(list: TrackedList): string {
  return `${JSON.stringify(Object.fromEntries(list))}\n`;
}

/** A container can write the list in its volume, so this omits each path that could leave the folder. Null: unreadable. */
export function readTrackedList(text: string): TrackedList | null {
  const found = tryParse(trackedDigests, tryParseJson(text));
  if (found === undefined) return null;
  const isPlain = (path: string): boolean =>
    Buffer.from(path, 'latin1').toString('latin1') === path &&
    path.split('/').every((name) => !/^\.{0,2}$|\0/.test(name));
  return new Map(Object.entries(found).filter(([path, digest]) => isPlain(path) && digest !== ''));
}

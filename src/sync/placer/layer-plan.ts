// Decides what a layer must contain, so that its overlay on a base is the tree of an index.
import { parse } from '../../base/schema.ts';
import type { Edit } from '../image/difference.ts';
import type { IndexTable } from '../image/index-table.ts';
import { type Entry, readLines, writeIndex } from '../image/index-text.ts';
import { sizeOf } from '../image/layout.ts';
import { addedEntries, parentOf } from './patch.ts';
import { hiddenPaths } from './stored.ts';

export interface LayerContents {
  /** Parents come first. */
  readonly entries: readonly Entry[];
  /** The paths of the base that the image lacks, without those below them. */
  readonly hidden: readonly string[];
}

export interface LayerPlan extends LayerContents {
  readonly pieces: readonly number[];
  /** The lines of the base's files that may have content for the layer. */
  readonly baseLines: Buffer;
}

/** Each version repeats the changes of the earlier ones. Beyond this share of the entries, it is better a new base. */
const maxChangedShare = 1 / 4;
/** Replaced files of a base stay on the disk. */
const maxWastedShare = 1 / 2;
/** The tree mounts this folder, so that the mount table names the layer. */
export const markerPath = '/proc';

/** `edits` turn the index of the base into `layout`. Null: they change too much. */
export function planLayer(layout: IndexTable, edits: readonly Edit[]): LayerPlan | null {
  const removedLines = Buffer.concat(edits.map(({ removed }) => removed));
  const [added, removed] = [addedEntries(layout, edits), readLines(removedLines)];
  const wastedBytes = sizeOf(removed.filter((entry) => entry.kind === 'file'));
  if (Math.max(added.size, removed.length) > layout.entryCount * maxChangedShare) return null;
  if (wastedBytes > layout.bytes * maxWastedShare) return null;

  const kinds = new Map([...added].map((number) => layout.entry(number)).map(({ path, kind }) => [path, kind]));
  // The names of one file must be in the same tree.
  const links = layout.entries((_, letter) => letter === 'h').filter((entry) => entry.kind === 'hard-link');
  const targets = new Set(links.flatMap(({ path, target }) => (kinds.has(path) || kinds.has(target) ? target : [])));
  const names = links.flatMap(({ path, target }) => (targets.has(target) ? path : []));

  const lostFolders = new Set(
    removed.flatMap(({ kind, path }) => (kind === 'folder' && kinds.get(path) !== kind ? path : [])),
  );
  const hidden = removed.flatMap(({ path }) => (kinds.has(path) || lostFolders.has(parentOf(path)) ? [] : path));
  const paths = new Set(['/']);
  for (const leaf of [markerPath, ...kinds.keys(), ...targets, ...names, ...hidden.map(parentOf)])
    for (let path = leaf; !paths.has(path); path = parentOf(path)) paths.add(path);
  const numbers = [...paths].map((path) => layout.numberOf(path));
  if (numbers.includes(-1) || layout.entry(layout.numberOf(markerPath)).kind !== 'folder') return null;

  const targetLines = [...targets].map((path) => layout.numberOf(path)).map((at) => layout.lines(at, at + 1));
  return {
    entries: numbers.sort((a, b) => a - b).map((number) => layout.entry(number)),
    hidden,
    pieces: layout.piecesOf(numbers),
    baseLines: Buffer.concat([removedLines, ...targetLines]),
  };
}

/** An index of the layer's own entries, followed by a line with the hidden paths. */
export function writeLayer({ entries, hidden }: LayerContents): Buffer {
  return Buffer.concat([writeIndex(entries), Buffer.from(JSON.stringify(hidden), 'latin1')]);
}

export function readLayer(text: Buffer): LayerContents {
  const end = text.lastIndexOf('\n') + 1;
  return {
    entries: readLines(text.subarray(text.indexOf('\n') + 1, end)),
    hidden: parse(hiddenPaths, JSON.parse(text.toString('latin1', end))),
  };
}

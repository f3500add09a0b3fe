import type { Labels } from '../../query/dataset.ts';
import type { LabelIndex } from '../../query/label-index.ts';

/** The series `ids[n]` is added to `paths[slots[n]]`. */
export interface PathTable {
  readonly paths: readonly string[];
  readonly ids: readonly number[];
  readonly slots: readonly number[];
  /** Adds the path if it is new. */
  slotOf(path: string): number;
}

interface GrowingTable extends PathTable {
  readonly ids: number[];
  readonly slots: number[];
  nextId: number;
  /** The labels of the last series. Another object there shows that the index was rebuilt. */
  last: Labels | undefined;
}

const tables = new WeakMap<LabelIndex, Map<string, GrowingTable>>();

/** Computes the paths of each series only once, because that costs more than reading it. `key` identifies `pathsOf`. */
export function pathTable(index: LabelIndex, key: string, pathsOf: (labels: Labels) => readonly string[]): PathTable {
  const ofIndex = tables.get(index) ?? new Map<string, GrowingTable>();
  for (const [each, { nextId, last }] of ofIndex) if (index.labels(nextId - 1) !== last) ofIndex.delete(each);
  const table = ofIndex.get(key) ?? emptyTable();
  tables.set(index, ofIndex.set(key, table));
  for (; table.nextId < index.nextId(); table.nextId++) {
    table.last = index.labels(table.nextId);
    for (const path of table.last === undefined ? [] : pathsOf(table.last)) {
      table.ids.push(table.nextId);
      table.slots.push(table.slotOf(path));
    }
  }
  return table;
}

function emptyTable(): GrowingTable {
  const paths: string[] = [];
  const known = new Map<string, number>();
  const slotOf = (path: string): number => {
    const found = known.get(path);
    if (found !== undefined) return found;
    // A copy, because V8 keeps a concatenated string as a tree of its parts.
    const flat = Buffer.from(path).toString();
    known.set(flat, paths.length);
    return paths.push(flat) - 1;
  };
  return { paths, ids: [], slots: [], slotOf, nextId: 0, last: undefined };
}

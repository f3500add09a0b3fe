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
  ids: number[];
  slots: number[];
  /** By id: the labels from which its paths were computed. */
  readonly labels: (Labels | undefined)[];
  /** Number of series that have expired. Their paths stay until the table is rebuilt. */
  expired: number;
}

const tables = new WeakMap<LabelIndex, Map<string, GrowingTable>>();

/** Computes the paths of each series only once, because that costs more than reading it. `key` identifies `pathsOf`. */
export function pathTable(index: LabelIndex, key: string, pathsOf: (labels: Labels) => readonly string[]): PathTable {
  const ofIndex = tables.get(index) ?? new Map<string, GrowingTable>();
  const old = ofIndex.get(key);
  const table = old === undefined || old.expired > index.nextId() ? emptyTable() : old;
  tables.set(index, ofIndex.set(key, table));
  const isCurrent = (id = -1): boolean => index.labels(id) === table.labels[id];
  if (!table.ids.every(isCurrent)) {
    table.slots = table.slots.filter((_, at) => isCurrent(table.ids[at]));
    table.ids = table.ids.filter(isCurrent);
  }
  for (let id = 0; id < index.nextId(); id++) {
    if (isCurrent(id)) continue;
    if (table.labels[id] !== undefined) table.expired += 1;
    const labels = index.labels(id);
    table.labels[id] = labels;
    for (const path of labels === undefined ? [] : pathsOf(labels)) {
      table.ids.push(id);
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
  return { paths, ids: [], slots: [], slotOf, labels: [], expired: 0 };
}

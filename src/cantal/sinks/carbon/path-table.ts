import type { Labels } from '../../query/dataset.ts';
import type { LabelIndex } from '../../query/label-index.ts';
import { PathList } from './path-list.ts';

/** The series `ids[n]` is added to the path with the number `slots[n]`. */
export interface PathTable {
  readonly paths: PathList;
  readonly ids: readonly number[];
  readonly slots: readonly number[];
}

interface GrowingTable extends PathTable {
  readonly ids: number[];
  readonly slots: number[];
  /** The revision of the index that the table shows. */
  revision: number;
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
  if (table.revision === index.revision()) return table;
  table.revision = index.revision();
  dropChanged(table, index);
  for (let id = 0; id < index.nextId(); id++) {
    const labels = index.labels(id);
    if (labels === table.labels[id]) continue;
    if (table.labels[id] !== undefined) table.expired += 1;
    table.labels[id] = labels;
    for (const path of labels === undefined ? [] : pathsOf(labels)) {
      table.ids.push(id);
      table.slots.push(table.paths.numberOf(path));
    }
  }
  return table;
}

function dropChanged({ ids, slots, labels }: GrowingTable, index: LabelIndex): void {
  let kept = 0;
  for (let at = 0; at < ids.length; at++) {
    const id = ids[at]!;
    if (index.labels(id) !== labels[id]) continue;
    ids[kept] = id;
    slots[kept++] = slots[at]!;
  }
  ids.length = kept;
  slots.length = kept;
}

function emptyTable(): GrowingTable {
  return { paths: new PathList(), ids: [], slots: [], labels: [], expired: 0, revision: -1 };
}

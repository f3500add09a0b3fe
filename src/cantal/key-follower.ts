import type { Scanner } from '../native/scanner.ts';
import { type LabelIndex, labelIndex } from './query/label-index.ts';

export type KeyTable = Pick<Scanner, 'key' | 'keyGeneration' | 'keyVersions'>;

export interface KeyFollower {
  readonly index: LabelIndex;
  /** SeriesKind by id. */
  readonly kinds: readonly (number | undefined)[];
  /** Applies the changes of the scanner's table to the index. */
  follow(): void;
}

/** Up to this many series, work on all of them is short enough for one turn of the control loop. */
export const fewSeries = 20_000;
/** About 10 ms of work. */
const keysPerTurn = 2_000;

/**
 * Reads only the keys that have changed, because series expire with almost every scan on a busy host. With `inSlices`,
 * the new series of a large table enter the index over several turns of the event loop. Old ones always leave at once.
 */
export function keyFollower(table: KeyTable, inSlices: boolean): KeyFollower {
  const index = labelIndex();
  const kinds: (number | undefined)[] = [];
  let generation = -1;
  let versions: Uint32Array = new Uint32Array();
  let missing: number[] = [];
  let nextTurn: NodeJS.Immediate | null = null;

  const compare = (): void => {
    const before = versions;
    generation = table.keyGeneration();
    versions = table.keyVersions();
    const outdated: number[] = [];
    missing = [];
    for (let id = 0; id < versions.length; id++) {
      if (kinds[id] !== undefined && versions[id] !== before[id]) {
        outdated.push(id);
        kinds[id] = undefined;
      }
      if (kinds[id] === undefined && versions[id] !== 0) missing.push(id);
    }
    index.remove(outdated);
  };

  const follow = (): void => {
    const isFirst = generation < 0;
    if (table.keyGeneration() !== generation) compare();
    if (nextTurn !== null) return;
    const isSliced = inSlices && !isFirst && versions.length > fewSeries;
    for (const id of missing.splice(0, isSliced ? keysPerTurn : missing.length)) {
      const key = table.key(id);
      if (key === null) continue;
      index.add(key);
      kinds[id] = key.kind;
    }
    if (missing.length === 0) return;
    nextTurn = setImmediate(() => {
      nextTurn = null;
      follow();
    });
  };

  return { index, kinds, follow };
}

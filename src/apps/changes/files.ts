// Compares the indexes of two images without parsing them, because an image may have a million files.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { fromBytes } from '../../base/byte-text.ts';
import { equalBytes } from '../../sync/image/difference.ts';

export type Difference = 'added' | 'removed' | 'changed';

/** The control loop of an agent runs after each batch of this many lines. */
const batchLines = 2_000;
/** The kind and mode or target of an entry, its content, and its path. Owners and times are left out. */
const entryPattern = /^(?:f (\d+) \d+ \d+ \d+ (\d+ \S+)|([lh]) \d+ \d+ ("(?:[^"\\]|\\.)*")|d[^"]*) (".*")$/s;

class Cursor {
  readonly #text: Buffer;
  #start = 0;
  #end = -1;

  constructor(text: Buffer) {
    this.#text = text;
    this.advance();
    // The first line names the format.
    this.advance();
  }

  get isOver(): boolean {
    return this.#end < this.#start;
  }

  advance(): void {
    this.#start = this.#end + 1;
    this.#end = this.#text.indexOf(0x0a, this.#start);
  }

  /** Moves both behind the lines that are equal. False: there are none. */
  skipEqual(other: Cursor): boolean {
    if (this.isOver || other.isOver) return false;
    if (this.#text.compare(other.#text, other.#start, other.#end, this.#start, this.#end) !== 0) return false;
    const bytes = equalBytes(this.#text, this.#start, other.#text, other.#start);
    for (const cursor of [this, other]) {
      cursor.#end = cursor.#start + bytes - 1;
      cursor.advance();
    }
    return true;
  }

  /** `content` is empty for a folder. */
  entry(): { readonly path: string; readonly content: string } | null {
    if (this.isOver) return null;
    const fields = entryPattern.exec(this.#text.toString('latin1', this.#start, this.#end));
    if (fields === null) throw new Error('the index of the image has an unknown format');
    return { path: JSON.parse(fields[5] ?? ''), content: fields.slice(1, 5).join('') };
  }
}

/** Calls `found` for each file or link that differs. The indexes of apps are sorted by path. */
export async function compareIndexes(
  before: Buffer,
  after: Buffer,
  found: (path: string, difference: Difference) => void,
): Promise<void> {
  const [left, right] = [new Cursor(before), new Cursor(after)];
  for (let count = 1; !left.isOver || !right.isOver; count++) {
    if (count % batchLines === 0) await nextTurn();
    if (left.skipEqual(right)) continue;
    const [a, b] = [left.entry(), right.entry()];
    const path = a === null || (b !== null && b.path < a.path) ? (b?.path ?? '') : a.path;
    const [was, is] = [a?.path === path ? a.content : '', b?.path === path ? b.content : ''];
    if (was !== is) found(fromBytes(path), was === '' ? 'added' : is === '' ? 'removed' : 'changed');
    if (a?.path === path) left.advance();
    if (b?.path === path) right.advance();
  }
}

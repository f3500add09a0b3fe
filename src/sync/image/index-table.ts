// An index whose entries and pieces become objects only when they are needed. A small change needs few of them.
import { chunkBytes, type IndexColumns, noNumber, readIndexColumns } from '../../native/sync.ts';
import { type Entry, type FileEntry, InvalidIndex, readEntry, readIndex } from './index-text.ts';
import { type Chunk, holeDigest, layoutOf, type Pieces, type Place } from './layout.ts';

/** It has the same entries and pieces as the result of `layoutOf`. Each is always the same object. */
export class IndexTable {
  readonly text: Buffer;
  readonly bytes: number;
  readonly entryCount: number;
  readonly fileCount: number;
  readonly pieces: Pieces;
  readonly #columns: IndexColumns;
  readonly #entries: (Entry | undefined)[];
  readonly #pieces = new Map<number, readonly Chunk[]>();

  /** Throws InvalidIndex. */
  constructor(text: Buffer) {
    const columns = readIndexColumns(text, holeDigest());
    if (columns === null) {
      // These describe the mistake.
      layoutOf(readIndex(text));
      throw new InvalidIndex('the index is invalid');
    }
    this.text = text;
    this.bytes = columns.bytes;
    this.entryCount = columns.lineOfEntry.length - 1;
    this.fileCount = columns.files;
    this.pieces = { length: columns.chunkOfPiece.length - 1, at: (piece) => this.#piece(piece) };
    this.#columns = columns;
    this.#entries = new Array(this.entryCount);
  }

  entry(number: number): Entry {
    const { lineOfEntry } = this.#columns;
    this.#entries[number] ??= readEntry(
      this.text.toString('latin1', lineOfEntry[number], lineOfEntry[number + 1]! - 1),
    );
    return this.#entries[number];
  }

  /** `letter` is the first one of the entry's line. */
  entries(wants: (number: number, letter: string) => boolean = () => true): readonly Entry[] {
    const found: Entry[] = [];
    for (let number = 0; number < this.entryCount; number++) {
      const letter = String.fromCharCode(this.text[this.#columns.lineOfEntry[number]!]!);
      if (wants(number, letter)) found.push(this.entry(number));
    }
    return found;
  }

  /** -1: it has no such entry, or its lines are not sorted by their whole paths, as those of `stellwerk deploy` are. */
  numberOf(path: string): number {
    const number = lastWhere(this.entryCount, (each) => this.entry(each).path <= path);
    return this.entry(number).path === path ? number : -1;
  }

  /** The first entry of each pair of user and group. */
  owners(): readonly Entry[] {
    return Array.from(this.#columns.owners, (number) => this.entry(number));
  }

  /** The text of the entries from `first` to before `end`. */
  lines(first: number, end: number): Buffer {
    const { lineOfEntry } = this.#columns;
    return this.text.subarray(lineOfEntry[first], lineOfEntry[Math.min(end, this.entryCount)]);
  }

  /** The number of the entry whose line has this byte of the text. `entryCount` for the end of the text. */
  numberAt(offset: number): number {
    return lastUpTo(this.#columns.lineOfEntry, offset);
  }

  /** The pieces that have chunks of these entries, in ascending order. */
  piecesOf(numbers: Iterable<number>): readonly number[] {
    const { placeOfEntry, pieceOfPlace } = this.#columns;
    const pieces = new Set<number>();
    for (const number of numbers)
      for (const piece of pieceOfPlace.subarray(placeOfEntry[number], placeOfEntry[number + 1])) pieces.add(piece);
    pieces.delete(noNumber);
    return [...pieces].sort((a, b) => a - b);
  }

  #piece(piece: number): readonly Chunk[] | undefined {
    const { chunkOfPiece, placeOfChunk } = this.#columns;
    if (piece >= this.pieces.length) return undefined;
    const chunks =
      this.#pieces.get(piece) ??
      Array.from(placeOfChunk.subarray(chunkOfPiece[piece], chunkOfPiece[piece + 1]), (place) => this.#chunk(place));
    this.#pieces.set(piece, chunks);
    return chunks;
  }

  #chunk(first: number): Chunk {
    const { nextPlace } = this.#columns;
    const places: Chunk['places'] = [this.#place(first)];
    for (let next = nextPlace[first]!; next !== noNumber; next = nextPlace[next]!) places.push(this.#place(next));
    const { file, offset } = places[0];
    return { digest: file.digests[offset / chunkBytes]!, size: Math.min(chunkBytes, file.size - offset), places };
  }

  #place(place: number): Place {
    const { placeOfEntry } = this.#columns;
    const number = lastUpTo(placeOfEntry, place);
    return { file: this.entry(number) as FileEntry, offset: (place - placeOfEntry[number]!) * chunkBytes };
  }
}

/** The last position of an ascending list whose number is at most `max`. */
function lastUpTo(numbers: Uint32Array, max: number): number {
  return lastWhere(numbers.length, (position) => numbers[position]! <= max);
}

function lastWhere(length: number, holds: (position: number) => boolean): number {
  let low = 0;
  for (let high = length; high - low > 1;) {
    const middle = (low + high) >>> 1;
    if (holds(middle)) low = middle;
    else high = middle;
  }
  return low;
}

import type { PieceRequest } from '../protocols.ts';
import { entryBytes, type Outlines, outlinesOf, sizesIn, without } from './outline.ts';

/** Enough for the pieces that are under way. */
const maxRemembered = 32;

/** Answers the requests of a node that has parts of a piece. mover/reuse.ts is the other side. */
export class Excerpts {
  readonly #outlines = new Map<string, Outlines>();

  /** `read` returns the whole piece. The result never shares memory with it. */
  async of({ id, piece, only, found = [] }: PieceRequest, read: () => Buffer | Promise<Buffer>): Promise<Buffer> {
    const key = `${id} ${piece} ${only}`;
    let bytes: Buffer | undefined;
    let outlines = this.#outlines.get(key);
    if (outlines === undefined) {
      bytes = await read();
      outlines = outlinesOf(bytes);
      this.#outlines.set(key, outlines);
      for (const oldest of [...this.#outlines.keys()].slice(0, -maxRemembered)) this.#outlines.delete(oldest);
    }
    const [ofGroups, ofSegments] = found.slice(0, 2).map((bits) => Buffer.from(bits, 'base64'));
    if (ofGroups === undefined) return outlines.groups;
    const segments = without(outlines.segments, entriesOfGroups(outlines), ofGroups);
    if (ofSegments === undefined) return segments;
    this.#outlines.delete(key);
    const ofMissingGroups = without(bytes ?? (await read()), sizesIn(outlines.groups), ofGroups);
    return without(ofMissingGroups, sizesIn(segments), ofSegments);
  }
}

/** For each group, how many bytes it takes in the outline of segments. */
function entriesOfGroups({ groups, segments }: Outlines): readonly number[] {
  const sizes = sizesIn(segments);
  let next = 0;
  return sizesIn(groups).map((size) => {
    const first = next;
    for (let left = size; left > 0; next++) left -= sizes[next]!;
    return (next - first) * entryBytes;
  });
}

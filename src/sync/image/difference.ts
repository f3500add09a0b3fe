// The difference between two indexes, in whole lines. docs/internals/sync-internals.md describes its format.
import { deflateSync, inflateSync } from 'node:zlib';

/** A smaller index is always sent whole. */
export const minDifferingBytes = 64 * 1024;

/** How many bases a host offers and a sender tries. An app may have several images in each release; each costs a hash. */
export const maxBases = 8;

/** After `kept` equal bytes, the lines `added` replace the lines `removed`. */
export interface Edit {
  readonly kept: number;
  readonly removed: Buffer;
  readonly added: Buffer;
}

const newline = 10;
const headBytes = 12;
const maxStepBytes = 64 * 1024;

/** Turns `base` into `text`. Null: they have too little in common. */
export function editsBetween(base: Buffer, text: Buffer): readonly Edit[] | null {
  const edits: Edit[] = [];
  let [inBase, inText, editedBytes] = [0, 0, 0];
  for (;;) {
    const kept = equalBytes(base, inBase, text, inText);
    inBase += kept;
    inText += kept;
    if (inBase === base.length && inText === text.length) return edits;
    const [baseStart, textStart] = [inBase, inText];
    while (inBase < base.length || inText < text.length) {
      const [old, now] = [lineAt(base, inBase), lineAt(text, inText)];
      if (old === now) break;
      // Both lists are sorted by path. Lines in another order only make the edit longer.
      const [oldPath, path] = [pathOf(old), pathOf(now)];
      if (now === '' || (old !== '' && oldPath <= path)) inBase += old.length;
      if (old === '' || (now !== '' && path <= oldPath)) inText += now.length;
      if (editedBytes + Math.max(inBase - baseStart, inText - textStart) > text.length / 2) return null;
    }
    editedBytes += Math.max(inBase - baseStart, inText - textStart);
    edits.push({ kept, removed: base.subarray(baseStart, inBase), added: text.subarray(textStart, inText) });
  }
}

function lineAt(text: Buffer, at: number): string {
  return text.toString('latin1', at, text.indexOf(newline, at) + 1 || text.length);
}

function pathOf(line: string): string {
  return line.slice(line.lastIndexOf(' "/') + 2, -2);
}

/** The length of the equal lines at these positions. */
export function equalBytes(base: Buffer, inBase: number, text: Buffer, inText: number): number {
  const max = Math.min(base.length - inBase, text.length - inText);
  let length = 0;
  for (let step = maxStepBytes; step >= 1; step /= 4) {
    const isEqual = (end: number): boolean =>
      end <= max && base.compare(text, inText + length, inText + end, inBase + length, inBase + end) === 0;
    while (isEqual(length + step)) length += step;
  }
  const isAll = inBase + length === base.length && inText + length === text.length;
  return isAll ? length : base.subarray(inBase, inBase + length).lastIndexOf(newline) + 1;
}

export function writeDifference(edits: readonly Edit[]): Buffer {
  const parts = edits.flatMap(({ kept, removed, added }) => {
    const head = Buffer.alloc(headBytes);
    for (const [index, number] of [kept, removed.length, added.length].entries()) head.writeUInt32BE(number, 4 * index);
    return [head, added];
  });
  return deflateSync(Buffer.concat(parts), { level: 1 });
}

/** Returns a text of `length` bytes, which the caller must verify. Throws for some malformed differences. */
export function applyDifference(base: Buffer, difference: Buffer, length: number): Buffer {
  const edits = inflateSync(difference, { maxOutputLength: length });
  const text = Buffer.alloc(length);
  let [inBase, inText] = [0, 0];
  for (let at = 0; at < edits.length;) {
    const [kept, removed, added] = [edits.readUInt32BE(at), edits.readUInt32BE(at + 4), edits.readUInt32BE(at + 8)];
    at += headBytes;
    inText += base.copy(text, inText, inBase, inBase + kept);
    inText += edits.copy(text, inText, at, at + added);
    inBase += kept + removed;
    at += added;
  }
  base.copy(text, inText, inBase);
  return text;
}

import { chunkBytes, digestOf } from '../../native/sync.ts';
import { type Entry, type FileEntry, InvalidIndex } from './index-text.ts';

const pieceBytes = 1024 * 1024;
/** Limits the size of a request and the time that one piece of tiny files takes. */
const maxChunksOfPiece = 1_024;

export interface Place {
  readonly file: FileEntry;
  readonly offset: number;
}

/** The unit of verification. It is transferred once, however often it occurs in the image. */
export interface Chunk {
  readonly digest: string;
  readonly size: number;
  readonly places: [Place, ...Place[]];
}

/** How an image is divided for the transfer. All nodes compute the same layout from the index. */
export interface Layout {
  readonly entries: readonly Entry[];
  readonly files: readonly FileEntry[];
  readonly pieces: readonly (readonly Chunk[])[];
  readonly bytes: number;
}

export interface Pieces {
  readonly length: number;
  at(piece: number): readonly Chunk[] | undefined;
}

let zeros: string | undefined;

export function holeDigest(): string {
  zeros ??= digestOf(Buffer.alloc(chunkBytes));
  return zeros;
}

/** A full chunk of zeros is not transferred and becomes a hole. */
export function isHole(digest: string): boolean {
  return digest === holeDigest();
}

/** native/sync/index_table.cc has the same rules. */
export function layoutOf(entries: readonly Entry[]): Layout {
  const files = entries.filter((entry) => entry.kind === 'file');
  const chunks = new Map<string, Chunk>();
  const pieces: Chunk[][] = [];
  let filled = pieceBytes;
  for (const file of files) {
    for (let index = 0; index < file.digests.length; index++) {
      const digest = file.digests[index]!;
      const place = { file, offset: index * chunkBytes };
      const size = Math.min(chunkBytes, file.size - place.offset);
      const known = chunks.get(digest);
      if (size !== (isHole(digest) ? chunkBytes : (known?.size ?? size))) {
        throw new InvalidIndex(`the index gives ${JSON.stringify(file.path)} a wrong size`);
      }
      known?.places.push(place);
      if (known !== undefined || isHole(digest)) continue;
      if (filled >= pieceBytes || pieces.at(-1)?.length === maxChunksOfPiece) {
        pieces.push([]);
        filled = 0;
      }
      const chunk: Chunk = { digest, size, places: [place] };
      chunks.set(digest, chunk);
      pieces.at(-1)?.push(chunk);
      filled += size;
    }
  }
  return { entries, files, pieces, bytes: sizeOf(files) };
}

export function sizeOf(parts: readonly { readonly size: number }[]): number {
  return parts.reduce((sum, { size }) => sum + size, 0);
}

/** `only`: positions within the piece; null selects all. Both arguments may come from another host. */
export function chunksOf(
  { pieces }: { readonly pieces: Pieces },
  piece: number,
  only: readonly number[] | null,
): readonly Chunk[] {
  const chunks = Number.isInteger(piece) && piece >= 0 ? pieces.at(piece) : undefined;
  if (chunks === undefined) throw new Error('the image has no such piece');
  if (only === null) return chunks;
  const selected = new Set(only);
  return chunks.filter((_, index) => selected.has(index));
}

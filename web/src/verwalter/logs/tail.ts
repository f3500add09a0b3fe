/** The loaded part of a file: bytes first … first + bytes.length. `size` is the current file size. */
export interface Tail {
  readonly first: number;
  readonly bytes: Uint8Array;
  readonly size: number;
}

/** Size of one request. */
export const pieceBytes = 16 * 1024;
/** Older data is dropped, so that following a log for hours does not exhaust memory. */
export const heldBytes = 1024 * 1024;

export interface Span {
  readonly first: number;
  readonly last: number;
}

export function endOf({ first, bytes }: Tail): number {
  return first + bytes.length;
}

/** The range before the loaded part, or null at the start of the file. */
export function spanBefore({ first }: Tail): Span | null {
  return first === 0 ? null : { first: Math.max(0, first - pieceBytes), last: first - 1 };
}

/**
 * The range after the loaded part. It includes the last loaded byte, because a range that starts beyond the end of the
 * file is an error.
 */
export function spanAfter(tail: Tail, max = pieceBytes): Span {
  const end = endOf(tail);
  return { first: Math.max(0, end - 1), last: end + max - 1 };
}

/** The result of `join`. `cut` means that the file is shorter than the loaded part, so it was replaced. */
export type Joined = { readonly kind: 'tail'; readonly tail: Tail } | { readonly kind: 'cut' };

export interface Piece {
  readonly first: number;
  readonly bytes: Uint8Array;
  /** Size of the whole file. */
  readonly size: number;
}

/** Prepends or appends a piece, and trims any excess from the opposite end. */
export function join(tail: Tail, piece: Piece): Joined {
  const size = piece.size;
  if (size < endOf(tail)) return { kind: 'cut' };
  const pieceEnd = piece.first + piece.bytes.length;
  // Ignore a piece that is not adjacent. It is a late response to a duplicate request.
  if (piece.first > endOf(tail) || pieceEnd < tail.first) return { kind: 'tail', tail: { ...tail, size } };
  const first = Math.min(tail.first, piece.first);
  const bytes = new Uint8Array(Math.max(endOf(tail), pieceEnd) - first);
  bytes.set(piece.bytes, piece.first - first);
  bytes.set(tail.bytes, tail.first - first);
  if (bytes.length <= heldBytes) return { kind: 'tail', tail: { first, bytes, size } };
  if (piece.first < tail.first) return { kind: 'tail', tail: { first, bytes: bytes.subarray(0, heldBytes), size } };
  const gone = bytes.length - heldBytes;
  return { kind: 'tail', tail: { first: first + gone, bytes: bytes.subarray(gone), size } };
}

const decoder = new TextDecoder();

/** Decodes the text, omitting partial characters at both ends. */
export function textOf({ first, bytes, size }: Tail): string {
  let from = 0;
  if (first > 0) while (from < bytes.length && from < 3 && isContinuation(bytes[from])) from += 1;
  let to = bytes.length;
  if (first + bytes.length < size || isOpen(bytes)) to = wholeUntil(bytes);
  return decoder.decode(bytes.subarray(from, Math.max(from, to)));
}

function isContinuation(byte: number | undefined): boolean {
  return byte !== undefined && (byte & 0xc0) === 0x80;
}
function lengthOf(byte: number): number {
  return byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : byte >= 0xc0 ? 2 : 1;
}

/** True if the bytes end within a character, as happens during a write. */
function isOpen(bytes: Uint8Array): boolean {
  return wholeUntil(bytes) < bytes.length;
}

/** The length without a trailing partial character. Inspects only the last four bytes. */
function wholeUntil(bytes: Uint8Array): number {
  for (let at = bytes.length - 1; at >= 0 && at > bytes.length - 4; at -= 1) {
    const byte = bytes[at] ?? 0;
    if (isContinuation(byte)) continue;
    return at + lengthOf(byte) > bytes.length ? at : bytes.length;
  }
  return bytes.length;
}

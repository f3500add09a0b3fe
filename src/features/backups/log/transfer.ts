// Writes and reads the parts of a log.
import { formats } from '../../../formats/table.ts';
import { decodePieces, encodePiece } from '../../databases/model/wal/pieces.ts';
import { firstRecordIn } from '../../databases/model/wal/reader.ts';
import { longHeaderBytes, pageBytes, positionText } from '../../databases/model/wal/segments.ts';
import { encodedTag, shortId } from '../catalog.ts';
import { save } from '../repository.ts';
import { type Restic, reading } from '../restic.ts';
import { type LogPart, type LogPartHead, logFile, logTag } from './parts.ts';

/** The position up to which a stream of the log reaches. */
export async function endOf(stream: AsyncIterable<Buffer>, from: number): Promise<number> {
  let end = from;
  for await (const { position, bytes } of decodePieces(stream)) end = Math.max(end, position + bytes.length);
  return end;
}

/** Where the next part ends. `isCut`: it is not known to reach the end of the stream. */
export interface Extent {
  readonly end: number;
  readonly isCut: boolean;
}

export interface Limits {
  readonly segmentBytes: number;
  /** From here on, the part ends with the record that leaves a segment. */
  readonly cutFrom: number;
  /** The end of a record that the part must not pass. */
  readonly maxEnd?: number | undefined;
}

/** Reads only as much of the stream as the part gets. */
export async function extentOf(stream: AsyncIterable<Buffer>, from: number, limits: Limits): Promise<Extent> {
  const { segmentBytes, cutFrom, maxEnd } = limits;
  let end = from;
  for await (const { position, bytes } of decodePieces(stream)) {
    const mayCut = maxEnd === undefined && position >= cutFrom && position % segmentBytes === 0;
    const next = mayCut ? firstRecordIn(bytes.subarray(0, pageBytes), position) : null;
    // A replay takes the header of a page without a record for damage.
    if (next !== null) return { end: next === position + longHeaderBytes ? position : next, isCut: true };
    end = Math.max(end, position + bytes.length);
    if (maxEnd !== undefined && end >= maxEnd) return { end: maxEnd, isCut: true };
  }
  return { end, isCut: false };
}

/** Leaves out what lies outside of the range, and throws unless the stream reaches its end. */
export async function* within(stream: AsyncIterable<Buffer>, from: number, end: number): AsyncGenerator<Buffer> {
  let reached = from;
  for await (const { position, bytes } of decodePieces(stream)) {
    const inside = bytes.subarray(Math.max(0, from - position), Math.max(0, end - position));
    if (inside.length > 0) yield encodePiece({ position: Math.max(from, position), bytes: inside });
    reached = position + bytes.length;
    if (reached >= end) return;
  }
  throw new Error(`it ends at ${positionText(reached)} instead of ${positionText(end)}`);
}

/** `input` must throw unless it is complete. */
export async function saveLogPart(restic: Restic, head: LogPartHead, input: AsyncIterable<Buffer>): Promise<void> {
  let [bytes, isComplete] = [0, false];
  async function* measured(): AsyncGenerator<Buffer> {
    for await (const chunk of input) {
      bytes += chunk.length;
      yield chunk;
    }
    isComplete = true;
  }
  const saved = await save(
    restic,
    logFile,
    [logTag, encodedTag('log', { format: formats['backup-log'].number, ...head })],
    measured(),
  );
  if (!isComplete || saved.bytes !== bytes) throw new Error(`restic has stored only ${saved.bytes} bytes of the log`);
}

export class UnreadablePart extends Error {
  readonly part: LogPart;

  constructor(part: LogPart, cause: Error) {
    super(`the snapshot ${shortId(part.id)} cannot be read: ${cause.message}`);
    this.part = part;
  }
}

/** One stream of a path, beginning at `from`. */
export async function* readLog(restic: Restic, parts: readonly LogPart[], from: number): AsyncGenerator<Buffer> {
  for (const part of parts) {
    try {
      const stream = restic.stream(['dump', reading, '--quiet', part.id, `/${logFile}`]);
      yield* within(stream, Math.max(from, part.from), part.end);
    } catch (error) {
      throw new UnreadablePart(part, error as Error);
    }
  }
}

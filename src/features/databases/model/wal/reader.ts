// Follows the records of a log and verifies them, as a recovery does. PostgreSQL takes a missing or damaged part for the
// end of the log, and starts without the later commits. So only this reading can tell that a log is complete.
import { crc32c } from '../../../../base/crc32c.ts';
import {
  type LogIdentity,
  longHeaderBytes,
  pageAddress,
  pageBytes,
  positionIn,
  segmentAt,
  shortHeaderBytes,
} from './segments.ts';

const recordHeaderBytes = 24;
const maxRecordBytes = 2 ** 30;
const pageFlags = { continues: 0x1, overwrites: 0x8 } as const;
const managers = { log: 0, transaction: 1 } as const;
const logKinds = { switch: 0x40, parameters: 0x60 } as const;
const commitKinds = [0x00, 0x30];
/** By the first byte of each header before the data of a record without pages. */
const headerLengths: Readonly<Record<number, number>> = { 252: 5, 253: 3, 254: 5, 255: 2 };
const epochMs = Date.UTC(2000, 0, 1);
/** Enough for the fields that are read. */
const keptBytes = 64;

const aligned = (position: number): number => Math.ceil(position / 8) * 8;

interface Begun {
  readonly start: number;
  readonly length: number;
  read: number;
  crc: number;
}

export class LogReader {
  /** Where the last complete record ends. */
  end: number;
  /** As `end`, but with what there is of the next record. */
  reach: number;
  /** The last commit up to `untilMs`. */
  lastCommit: { readonly end: number; readonly atMs: number } | null = null;
  /** Why it has stopped. `later`: the record at `end` commits after `untilMs`. `unlogged`: `wal_level` became minimal. */
  stop: 'invalid' | 'later' | 'unlogged' | null = null;
  readonly #log: LogIdentity;
  readonly #untilMs: number;
  readonly #kept = Buffer.alloc(keptBytes);
  #position: number;
  #previous: number | null = null;
  #begun: Begun | null = null;

  /** `from` is the start or the end of a record. */
  constructor(log: LogIdentity, from: number, untilMs = Number.POSITIVE_INFINITY) {
    [this.#log, this.#untilMs] = [log, untilMs];
    this.end = this.reach = this.#position = from;
  }

  /** The number of the segment to feed next. */
  get wanted(): number {
    return segmentAt(this.#position, this.#log);
  }

  /** Continues after the last complete record, for a log that has become longer. */
  resume(): void {
    this.reach = this.#position = this.end;
    [this.#begun, this.stop] = [null, this.stop === 'invalid' ? null : this.stop];
  }

  /** Reads that segment. It may be incomplete. */
  feed(segment: Buffer): void {
    const first = this.wanted * this.#log.segmentBytes;
    while (this.stop === null && this.#position < first + this.#log.segmentBytes) {
      const offset = this.#position - first;
      const page = offset - (offset % pageBytes);
      if (page + pageBytes > segment.length || pageAddress(segment, page) !== first + page) this.stop = 'invalid';
      else if (offset === page) this.#enterPage(segment, page);
      else this.#readRecord(segment, offset, page + pageBytes);
    }
  }

  #enterPage(segment: Buffer, page: number): void {
    const flags = segment.readUInt16LE(page + 2);
    // After a crash within a record, the server abandons that record.
    if (flags & pageFlags.overwrites) this.#begun = null;
    const left = flags & pageFlags.continues ? segment.readUInt32LE(page + 16) : 0;
    if (left !== (this.#begun === null ? 0 : this.#begun.length - this.#begun.read)) this.stop = 'invalid';
    else this.#position += page === 0 ? longHeaderBytes : shortHeaderBytes;
  }

  #readRecord(segment: Buffer, offset: number, pageEnd: number): void {
    this.#begun ??= { start: this.#position, length: segment.readUInt32LE(offset), read: 0, crc: -1 };
    const record = this.#begun;
    if (record.length < recordHeaderBytes || record.length > maxRecordBytes) {
      this.stop = 'invalid';
      return;
    }
    const to = Math.min(pageEnd, offset + record.length - record.read);
    if (record.read < keptBytes) segment.copy(this.#kept, record.read, offset, to);
    record.crc = crc32c(record.crc, segment, offset + Math.max(0, recordHeaderBytes - record.read), to);
    record.read += to - offset;
    this.#position += to - offset;
    if (record.read === record.length) this.#complete(record);
    else this.reach = this.#position;
  }

  #complete({ start, crc }: Begun): void {
    const kept = this.#kept;
    const isChained = this.#previous === null || positionIn(kept, 8) === this.#previous;
    if (!isChained || ~crc32c(crc, kept, 0, 20) >>> 0 !== kept.readUInt32LE(20)) {
      this.stop = 'invalid';
      return;
    }
    const [kind, manager] = [kept.readUInt8(16) & 0xf0, kept.readUInt8(17)];
    const isCommit = manager === managers.transaction && commitKinds.includes(kind & 0x70);
    const atMs = isCommit ? epochMs + Number(kept.readBigInt64LE(dataOffset(kept))) / 1000 : null;
    if (atMs !== null && atMs > this.#untilMs) this.stop = 'later';
    if (manager === managers.log && kind === logKinds.parameters && kept.readInt32LE(dataOffset(kept) + 20) === 0)
      this.stop = 'unlogged';
    if (this.stop !== null) return;
    const unit = manager === managers.log && kind === logKinds.switch ? this.#log.segmentBytes : 1;
    this.end = this.reach = this.#position = Math.ceil(aligned(this.#position) / unit) * unit;
    [this.#previous, this.#begun] = [start, null];
    if (atMs !== null) this.lastCommit = { end: this.end, atMs };
  }
}

function dataOffset(record: Buffer): number {
  let offset = recordHeaderBytes;
  for (let id = 0; id < 254 && offset < recordHeaderBytes + 8 + 1; offset += headerLengths[id] ?? 1)
    id = record.readUInt8(offset);
  return offset;
}

/** The start of the first record that begins in this segment. Null: there is none. */
export function firstRecordIn(segment: Buffer, first: number): number | null {
  for (let page = 0; page < segment.length && pageAddress(segment, page) === first + page; page += pageBytes) {
    const left = segment.readUInt16LE(page + 2) & pageFlags.continues ? segment.readUInt32LE(page + 16) : 0;
    const offset = (page === 0 ? longHeaderBytes : shortHeaderBytes) + aligned(left);
    if (offset < pageBytes) return first + page + offset;
  }
  return null;
}

/** Feeds the reader until it stops or a segment is missing. */
export async function readThrough(
  reader: LogReader,
  segmentOf: (number: number) => Promise<Buffer | null>,
): Promise<LogReader> {
  while (reader.stop === null) {
    const segment = await segmentOf(reader.wanted);
    if (segment === null) break;
    reader.feed(segment);
  }
  return reader;
}

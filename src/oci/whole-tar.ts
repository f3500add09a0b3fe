import { ImageRefused } from './refusal.ts';

// A filter in front of the tar library. The library accepts empty and unterminated archives, and does not support GNU
// sparse files. This filter detects such archives and converts sparse files to regular ones (GNU tar manual, "Storing
// Sparse Files").

const block = 512;
/** A map of that size has a million pieces. */
const maxHeaderBytes = 16 * 1024 ** 2;
const nothing: Buffer = Buffer.alloc(0);

/** A stored region of a sparse file. All bytes outside these regions are zero. */
interface Piece {
  readonly offset: number;
  readonly length: number;
}

interface PaxSparse {
  readonly realSize: number;
  /** Null if the map precedes the data (format 1.0). */
  readonly pieces: readonly Piece[] | null;
}

/** The fields that a PAX header sets for the next entry. */
interface Extended {
  readonly size: number | null;
  readonly sparse: PaxSparse | null;
}

/** With `needsEnd`, an archive without an end marker is refused. Throws ImageRefused. */
export async function* wholeTar(chunks: AsyncIterable<Uint8Array>, needsEnd: boolean): AsyncGenerator<Buffer> {
  const input = byteReader(chunks);
  let hasEnd = false;
  let extended: Extended | null = null;
  let hasLongName = false;
  for (;;) {
    // Each yield passes through several streams, so ordinary entries go together.
    const run = extended === null && !hasLongName ? ordinaryBytes(input.buffered()) : 0;
    if (run > 0) {
      hasEnd = false;
      yield await input.take(run);
    }
    const header = await input.take(block);
    if (header.length < block) {
      if (needsEnd && !hasEnd)
        throw new ImageRefused(input.total() === 0 ? 'empty' : 'it ends too early: no end of the archive');
      if (header.length > 0) yield header;
      return;
    }
    if (header.every((byte) => byte === 0)) {
      hasEnd = true;
      yield header;
      continue;
    }
    hasEnd = false;
    const type = String.fromCharCode(header[156] ?? 0);
    const own = numberAt(header, 124, 12);
    const stored = isFolder(header, type, hasLongName) ? 0 : ((isAboutNext(type) ? null : extended?.size) ?? own);
    if (type === 'x') {
      const body = await input.whole(own);
      await input.whole(padded(own) - own);
      const read = readPax(body);
      extended = read;
      hasLongName ||= [...recordsOf(body)].some(({ key }) => key === 'path');
      yield* read.sparse === null ? entry(header, body) : entry(header, withoutSparse(body, read.sparse.realSize));
      continue;
    }
    if (type === 'S') yield* expandOld(input, header, stored);
    else if (extended?.sparse) yield* expandPax(input, header, stored, extended.sparse);
    else {
      yield header;
      yield* input.pass(padded(stored));
    }
    if (!isAboutNext(type)) extended = null;
    hasLongName = type === 'L' || (hasLongName && isAboutNext(type));
  }
}

/** The length of the complete files, folders and links at the start. */
function ordinaryBytes(bytes: Buffer): number {
  for (let at = 0; ;) {
    const header = bytes.subarray(at, at + block);
    const type = String.fromCharCode(header[156] ?? 0);
    if (header.length < block || !'0125'.includes(type)) return at;
    const end = at + block + padded(isFolder(header, type, false) ? 0 : numberAt(header, 124, 12));
    if (end > bytes.length) return at;
    at = end;
  }
}

/** Long names and attributes, which may appear between a PAX header and its entry. */
function isAboutNext(type: string): boolean {
  return 'LKxg'.includes(type);
}

/**
 * Folders have no data, regardless of their size field. Older archives mark them only by their names. Of a long name,
 * the header has only the first 100 bytes, which may also end with a slash.
 */
function isFolder(header: Buffer, type: string, hasLongName: boolean): boolean {
  if (hasLongName) return type === '5';
  return type === '5' || ((type === '0' || type === '\0') && /\/\0|\/$/.test(header.toString('latin1', 0, 100)));
}

function padded(size: number): number {
  return Math.ceil(size / block) * block;
}

function* entry(header: Buffer, body: Buffer): Generator<Buffer> {
  yield plainHeader(header, String.fromCharCode(header[156] ?? 0), body.length);
  yield body;
  yield Buffer.alloc(padded(body.length) - body.length);
}

async function* expandOld(input: ByteReader, header: Buffer, stored: number): AsyncGenerator<Buffer> {
  const pieces: Piece[] = [];
  const collect = (from: Buffer, at: number, count: number): void => {
    for (let index = 0; index < count; index++) {
      const place = at + index * 24;
      if (from[place] === 0) return;
      pieces.push({ offset: numberAt(from, place, 12), length: numberAt(from, place + 12, 12) });
    }
  };
  collect(header, 386, 4);
  for (let more = header[482] !== 0; more;) {
    const next = await input.whole(block);
    collect(next, 0, 21);
    more = next[504] !== 0;
    if (pieces.length * 24 > maxHeaderBytes) throw new ImageRefused('the map of a sparse file is too large');
  }
  const realSize = numberAt(header, 483, 12);
  yield plainHeader(header, '0', realSize);
  yield* expanded(input, pieces, realSize, stored);
}

async function* expandPax(
  input: ByteReader,
  header: Buffer,
  stored: number,
  sparse: PaxSparse,
): AsyncGenerator<Buffer> {
  let { pieces } = sparse;
  let left = stored;
  if (pieces === null) {
    // One decimal number per line, padded to a block: the number of pieces, then the offset and length of each.
    let text = '';
    let numbers: readonly string[] = [];
    do {
      text += (await input.whole(block)).toString('latin1');
      left -= block;
      numbers = text.split('\n').slice(0, -1);
      if (text.length > maxHeaderBytes) throw new ImageRefused('the map of a sparse file is too large');
    } while (numbers.length === 0 || numbers.length < 1 + 2 * Number(numbers[0]));
    pieces = piecesOf(numbers.slice(1, 1 + 2 * Number(numbers[0])));
  }
  yield plainHeader(header, '0', sparse.realSize);
  yield* expanded(input, pieces, sparse.realSize, left);
}

async function* expanded(
  input: ByteReader,
  pieces: readonly Piece[],
  size: number,
  stored: number,
): AsyncGenerator<Buffer> {
  let at = 0;
  let read = 0;
  for (const { offset, length } of pieces) {
    if (!(offset >= at && length >= 0 && offset + length <= size))
      throw new ImageRefused('a sparse file has a damaged map');
    yield* zeros(offset - at);
    yield* input.pass(length);
    at = offset + length;
    read += length;
  }
  if (read !== stored) throw new ImageRefused('a sparse file has a damaged map');
  yield* zeros(padded(size) - at);
  await input.whole(padded(stored) - stored);
}

const zeroBytes = Buffer.alloc(64 * 1024);

function* zeros(count: number): Generator<Buffer> {
  for (let left = count; left > 0; left -= zeroBytes.length)
    yield zeroBytes.subarray(0, Math.min(left, zeroBytes.length));
}

/** Copies a header with a new type and size. */
function plainHeader(header: Buffer, type: string, size: number): Buffer {
  const result = Buffer.from(header);
  // In ustar, this offset holds the name prefix. The GNU format has other fields there.
  if (header[156] === 'S'.charCodeAt(0)) result.fill(0, 345);
  result.write(type, 156, 'latin1');
  if (size < 8 ** 11) result.write(`${size.toString(8).padStart(11, '0')}\0`, 124, 'latin1');
  else {
    result.fill(0, 124, 136);
    result[124] = 0x80;
    result.writeBigUInt64BE(BigInt(size), 128);
  }
  result.fill(' ', 148, 156);
  const sum = result.reduce((total, byte) => total + byte, 0);
  result.write(`${sum.toString(8).padStart(6, '0')}\0 `, 148, 'latin1');
  return result;
}

/** Reads octal digits, or a binary number if the highest bit is set. */
function numberAt(from: Buffer, at: number, length: number): number {
  const field = from.subarray(at, at + length);
  if ((field[0] ?? 0) & 0x80) return Number(field.readBigUInt64BE(length - 8));
  const digits = /^[\0 ]*([0-7]*)/.exec(field.toString('latin1'))?.[1] ?? '';
  return digits === '' ? 0 : Number.parseInt(digits, 8);
}

interface PaxRecord {
  readonly key: string;
  readonly value: Buffer;
  readonly whole: Buffer;
}

/** Each record is `LENGTH KEY=VALUE\n`, and LENGTH covers the whole record. */
function* recordsOf(body: Buffer): Generator<PaxRecord> {
  for (let at = 0; at < body.length;) {
    const blank = body.indexOf(' ', at);
    const length = Number(body.toString('latin1', at, blank === -1 ? at : blank));
    const whole = body.subarray(at, at + length);
    const equals = whole.indexOf('=');
    if (!(length > 0) || equals === -1) return;
    yield { key: whole.toString('utf8', blank + 1 - at, equals), value: whole.subarray(equals + 1, -1), whole };
    at += length;
  }
}

const sparseKey = 'GNU.sparse.';

function readPax(body: Buffer): Extended {
  const fields = new Map<string, string>();
  const numbers: string[] = [];
  for (const { key, value } of recordsOf(body)) {
    fields.set(key, value.toString());
    // Format 0.0: each piece has records of its own.
    if (key === `${sparseKey}offset` || key === `${sparseKey}numbytes`) numbers.push(value.toString());
  }
  const given = fields.get('size');
  const size = given === undefined ? null : Number(given);
  const realSize = fields.get(`${sparseKey}realsize`) ?? fields.get(`${sparseKey}size`);
  if (realSize === undefined) return { size, sparse: null };
  const map = fields.get(`${sparseKey}map`)?.split(',') ?? numbers;
  const pieces = fields.get(`${sparseKey}major`) === '1' ? null : piecesOf(map);
  return { size, sparse: { realSize: Number(realSize), pieces } };
}

function piecesOf(numbers: readonly string[]): readonly Piece[] {
  const pieces: Piece[] = [];
  for (let index = 0; index + 1 < numbers.length; index += 2) {
    pieces.push({ offset: Number(numbers[index]), length: Number(numbers[index + 1]) });
  }
  return pieces;
}

/** Rewrites the records as those of a regular file with its real name and size. */
function withoutSparse(body: Buffer, size: number): Buffer {
  const records = [...recordsOf(body)];
  const name = records.find(({ key }) => key === `${sparseKey}name`)?.value;
  const kept = records.filter(({ key }) => !key.startsWith(sparseKey) && key !== 'size' && !(key === 'path' && name));
  return Buffer.concat([
    ...kept.map(({ whole }) => whole),
    paxRecord('size', Buffer.from(String(size))),
    name === undefined ? nothing : paxRecord('path', name),
  ]);
}

function paxRecord(key: string, value: Buffer): Buffer {
  const rest = key.length + value.length + 3;
  let length = rest + String(rest).length;
  if (String(length).length > String(rest).length) length += 1;
  return Buffer.concat([Buffer.from(`${length} ${key}=`), value, Buffer.from('\n')]);
}

interface ByteReader {
  /** Returns fewer bytes only at the end of the input. */
  take(count: number): Promise<Buffer>;
  /** Throws ImageRefused if fewer bytes remain. */
  whole(count: number): Promise<Buffer>;
  pass(count: number): AsyncGenerator<Buffer>;
  /** The next bytes, as far as they have been read. */
  buffered(): Buffer;
  total(): number;
}

function byteReader(chunks: AsyncIterable<Uint8Array>): ByteReader {
  const source = chunks[Symbol.asyncIterator]();
  let rest = nothing;
  let total = 0;
  const fill = async (): Promise<boolean> => {
    const next = await source.next();
    if (next.done === true) return false;
    const { buffer, byteOffset, byteLength } = next.value;
    rest = Buffer.from(buffer, byteOffset, byteLength);
    total += byteLength;
    return true;
  };
  async function* pass(count: number): AsyncGenerator<Buffer> {
    for (let left = count; left > 0;) {
      if (rest.length === 0 && !(await fill())) throw new ImageRefused('it ends within a file');
      const part = rest.subarray(0, left);
      rest = rest.subarray(part.length);
      left -= part.length;
      if (part.length > 0) yield part;
    }
  }
  const take = async (count: number): Promise<Buffer> => {
    const parts: Buffer[] = [];
    for (let left = count; left > 0;) {
      if (rest.length === 0 && !(await fill())) break;
      const part = rest.subarray(0, left);
      rest = rest.subarray(part.length);
      left -= part.length;
      parts.push(part);
    }
    return parts.length === 1 ? (parts[0] ?? nothing) : Buffer.concat(parts);
  };
  return {
    take,
    async whole(count) {
      if (count > maxHeaderBytes) throw new ImageRefused('a header is too large');
      const bytes = await take(count);
      if (bytes.length < count) throw new ImageRefused('it ends within a header');
      return bytes;
    },
    pass,
    buffered: () => rest,
    total: () => total,
  };
}

/**
 * The format of a file of the archive:
 *
 *   magic "STWARCH1" · u32 LE length of the head · head · chunks
 *
 * The head and each chunk are zlib streams, which have a checksum. The head is JSON. A chunk has one line for each
 * series: its key, a tab, and its values with commas between them. A value is empty if it is missing, the difference
 * from the last integer, or `=` and a number. The series are sorted by metric, and the head lists the metrics and apps
 * of each chunk, so that a query unpacks only a small part of a file.
 */
import { promisify } from 'node:util';
import { deflate, inflateSync } from 'node:zlib';
import { parse } from '../../base/schema.ts';
import { magicOf, refuseNewerMagic } from '../../formats/magic.ts';
import { nameOf } from './series.ts';
import { type ChunkEntry, type Head, headSchema } from './stored.ts';

/** Series over some steps. */
export interface Segment {
  readonly stepMs: number;
  /** The end of each step, ascending. Steps without scans are absent. */
  readonly times: readonly number[];
  /** By key: a value for each time; NaN means missing. */
  readonly columns: ReadonlyMap<string, ArrayLike<number>>;
}

export interface OpenSegment extends Omit<Segment, 'columns'> {
  readonly chunks: readonly (ChunkEntry & { lines(): readonly (readonly [key: string, values: string])[] })[];
}

const magic = magicOf('archive');
const headAt = magic.length + 4;
/** The window of zlib. Larger chunks would hardly compress better. */
const chunkCharacters = 32 * 1024;
/** The difference of two such integers is exact. */
const largestDelta = 2 ** 52;

/** Compresses on other threads, and leaves the event loop free between chunks. */
export async function encodeSegment({ stepMs, times, columns }: Segment): Promise<Buffer> {
  const pack = promisify(deflate);
  const sorted = Array.from(columns, ([key, values]) => {
    const { metric = '', app } = nameOf(key).labels;
    return { order: `${metric}\t${key}`, key, values, metric, app };
  }).sort((a, b) => (a.order < b.order ? -1 : 1));
  const chunks: ChunkEntry[] = [];
  const packed: Buffer[] = [];
  let next = { text: '', metrics: new Set<string>(), apps: new Set<string>() };
  for (const [index, { key, values, metric, app }] of sorted.entries()) {
    next.text += `${key}\t${encodeValues(values)}\n`;
    next.metrics.add(metric);
    if (app !== undefined) next.apps.add(app);
    if (next.text.length < chunkCharacters && index + 1 < sorted.length) continue;
    const bytes = await pack(next.text);
    packed.push(bytes);
    chunks.push({ metrics: [...next.metrics], apps: [...next.apps], bytes: bytes.length });
    next = { text: '', metrics: new Set(), apps: new Set() };
  }
  const head = await pack(JSON.stringify({ stepMs, times, chunks } satisfies Head));
  const start = Buffer.alloc(headAt, magic);
  start.writeUInt32LE(head.length, magic.length);
  return Buffer.concat([start, head, ...packed]);
}

/** Throws if the file is damaged, as does `lines()`. `read` may return fewer bytes at the end of the file. */
export function openSegment(size: number, read: (at: number, length: number) => Buffer): OpenSegment {
  const start = read(0, headAt);
  refuseNewerMagic('archive', start);
  if (start.length < headAt || start.toString('latin1', 0, magic.length) !== magic)
    throw new Error('it is no archive of this version');
  let end = headAt + start.readUInt32LE(magic.length);
  if (end > size) throw new Error('it ends early');
  const head = parse(headSchema, JSON.parse(inflateSync(read(headAt, end - headAt)).toString()));
  const chunks = head.chunks.map((entry) => {
    const at = end;
    end += entry.bytes;
    return { ...entry, lines: () => linesOf(inflateSync(read(at, entry.bytes)).toString()) };
  });
  if (end !== size) throw new Error(`it has ${size} bytes instead of ${end}`);
  return { ...head, chunks };
}

export function openBytes(bytes: Buffer): OpenSegment {
  return openSegment(bytes.length, (at, length) => bytes.subarray(at, at + length));
}

function linesOf(text: string): readonly (readonly [key: string, values: string])[] {
  return text
    .split('\n')
    .slice(0, -1)
    .map((line) => {
      const tab = line.indexOf('\t');
      return [line.slice(0, tab), line.slice(tab + 1)];
    });
}

export function encodeValues(values: ArrayLike<number>): string {
  const words = new Array<string | number>(values.length);
  let last = 0;
  for (let at = 0; at < values.length; at++) {
    const value = values[at] as number;
    if (Number.isInteger(value) && Math.abs(value) < largestDelta) {
      words[at] = value - last;
      last = value;
    } else words[at] = Number.isNaN(value) ? '' : `=${value}`;
  }
  return words.join(',');
}

const [minus, equals, zero] = ['-', '=', '0'].map((sign) => sign.charCodeAt(0)) as [number, number, number];

/** Reads digits itself, because a query of 30 days spends most of its time here. */
export function decodeValues(text: string): readonly number[] {
  const values: number[] = [];
  let last = 0;
  for (let start = 0, end = 0; start <= text.length; start = end + 1) {
    end = text.indexOf(',', start);
    if (end < 0) end = text.length;
    const first = text.charCodeAt(start);
    if (end === start) values.push(Number.NaN);
    else if (first === equals) values.push(Number(text.slice(start + 1, end)));
    else {
      let difference = 0;
      for (let at = first === minus ? start + 1 : start; at < end; at++)
        difference = 10 * difference + (text.charCodeAt(at) - zero);
      last += first === minus ? -difference : difference;
      values.push(last);
    }
  }
  return values;
}

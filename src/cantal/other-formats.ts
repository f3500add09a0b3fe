import { setImmediate as turn } from 'node:timers/promises';
import { toCbor } from '../http/answers/format.ts';
import type { Format } from '../http/answers/format-name.ts';
import { gron } from '../http/answers/gron.ts';

/** Size of the rows converted in one turn of the event loop, which takes about two milliseconds. */
const sliceBytes = 64 * 1024;
const listName = '"metrics":[';
/** This text appears only between two rows, because quotes within a text are escaped. */
const between = '},{"name":';

/**
 * Converts the JSON of native/scanner/export/json.cc to another format, with the same result as a conversion of the
 * whole. It works in slices, because 100 000 series take a second.
 */
export async function inFormat(json: Buffer, format: Exclude<Format, 'json'>): Promise<Buffer> {
  const begin = json.indexOf(listName) + listName.length;
  const end = json.lastIndexOf(']');
  const around = JSON.parse(json.toString('utf8', 0, begin) + json.toString('utf8', end)) as object;
  const rows: Buffer[] = [];
  let count = 0;
  for (let at = begin; at < end;) {
    if (at > begin) await turn();
    const found = json.indexOf(between, at + sliceBytes);
    const next = found < 0 ? end : found + 1;
    for (const row of JSON.parse(`[${json.toString('utf8', at, next)}]`) as unknown[]) {
      rows.push(rowIn(row, count, format));
      count += 1;
    }
    at = next + 1;
  }
  return joined(around, rows, format);
}

function rowIn(row: unknown, index: number, format: Exclude<Format, 'json'>): Buffer {
  switch (format) {
    case 'cbor':
      return toCbor(row);
    case 'gron':
      return Buffer.from(gron(row, `json.metrics[${index}]`));
    case 'pretty':
      return Buffer.from(`${index === 0 ? '' : ','}${`\n${JSON.stringify(row, null, 2)}`.replaceAll('\n', '\n    ')}`);
    default:
      return format satisfies never;
  }
}

/** Inserts the rows into the surrounding object, which has an empty list in their place. */
function joined(around: object, rows: readonly Buffer[], format: Exclude<Format, 'json'>): Buffer {
  switch (format) {
    case 'cbor': {
      const whole = toCbor(around);
      const list = toCbor('metrics');
      const at = whole.indexOf(Buffer.concat([list, toCbor([])])) + list.length;
      return Buffer.concat([whole.subarray(0, at), listHead(rows.length), ...rows, whole.subarray(at + 1)]);
    }
    case 'gron':
      return inserted(Buffer.from(gron(around)), 'json.metrics = [];\n', rows);
    case 'pretty': {
      const whole = Buffer.from(`${JSON.stringify(around, null, 2)}\n`);
      return inserted(whole, '"metrics": [', rows.length === 0 ? [] : [...rows, Buffer.from('\n  ')]);
    }
    default:
      return format satisfies never;
  }
}

function inserted(whole: Buffer, before: string, rows: readonly Buffer[]): Buffer {
  const at = whole.indexOf(before) + before.length;
  return Buffer.concat([whole.subarray(0, at), ...rows, whole.subarray(at)]);
}

/** RFC 8949, section 3: major type 4. */
function listHead(length: number): Buffer {
  if (length < 24) return Buffer.from([0x80 | length]);
  if (length < 0x100) return Buffer.from([0x98, length]);
  if (length < 0x10000) return Buffer.from([0x99, length >> 8, length & 0xff]);
  const head = Buffer.from([0x9a, 0, 0, 0, 0]);
  head.writeUInt32BE(length, 1);
  return head;
}

import type { PathList } from './path-list.ts';

const linesPerBlock = 200;
/** The longest number that JavaScript writes, such as -0.0000012345678901234567, and the blank before it. */
const maxNumberBytes = 26;
const zero = 0x30;

/**
 * Writes one line for each finite value, and returns them in blocks.
 *
 * Strings with this much text would reach V8's old generation and cause a full garbage collection at each interval. So
 * the lines are bytes.
 */
export function blocksOf(paths: PathList, values: Float64Array, seconds: number): readonly Uint8Array[] {
  const ending = ` ${seconds}\n`;
  const bytes = Buffer.allocUnsafeSlow(paths.starts[paths.count]! + paths.count * (maxNumberBytes + ending.length));
  const blocks: Uint8Array[] = [];
  let size = 0;
  for (let first = 0; first < paths.count; first += linesPerBlock) {
    const start = size;
    size = putLines(bytes, start, paths, values, first, ending);
    if (size > start) blocks.push(bytes.subarray(start, size));
  }
  return blocks;
}

/** Writes the block that begins with the path `first`. Returns the position after it. */
function putLines(
  bytes: Uint8Array,
  start: number,
  paths: PathList,
  values: Float64Array,
  first: number,
  ending: string,
): number {
  const { starts, bytes: names } = paths;
  const end = Math.min(paths.count, first + linesPerBlock);
  let size = start;
  for (let path = first; path < end; path++) {
    if (!Number.isFinite(values[path])) continue;
    for (let at = starts[path]!; at < starts[path + 1]!; at++) bytes[size++] = names[at]!;
    size = put(bytes, size, ' ');
    size = putNumber(bytes, size, values[path]!);
    size = put(bytes, size, ending);
  }
  return size;
}

function putNumber(bytes: Uint8Array, start: number, value: number): number {
  // Not String(), because it keeps each text in a cache.
  if (!Number.isSafeInteger(value) || value < 0) return put(bytes, start, JSON.stringify(value));
  // Most values are such integers, and need no string.
  let end = start + 1;
  for (let limit = 10; limit <= value; limit *= 10) end += 1;
  for (let at = end - 1, rest = value; at >= start; at--, rest = Math.floor(rest / 10)) bytes[at] = zero + (rest % 10);
  return end;
}

/** Returns the position after the text. For short texts this is faster than Buffer.write(). */
function put(bytes: Uint8Array, start: number, text: string): number {
  for (let at = 0; at < text.length; at++) bytes[start + at] = text.charCodeAt(at);
  return start + text.length;
}

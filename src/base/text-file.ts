import { isUtf8 } from 'node:buffer';
import { openSync, readFileSync, readSync } from 'node:fs';
import { closing } from './closing.ts';
import { decodeText } from './decode-text.ts';

/** `file`: a path, or 0 for standard input. */
export function readTextFile(file: string | number): string {
  return decodeText(readFileSync(file));
}

/** Converts a text whose lines all end with a carriage return alone. In other texts, that character may be data. */
export function withLineFeeds(text: string): string {
  return text.includes('\n') ? text : text.replaceAll('\r', '\n');
}

/** Returns null for a larger file. It may be a pipe or a device, whose size is unknown. */
export function readAtMost(file: string, maxBytes: number): Buffer | null {
  return closing(openSync(file, 'r'), (fd) => {
    const blocks: Buffer[] = [];
    for (let length = 0; length <= maxBytes;) {
      const block = Buffer.allocUnsafe(64 * 1024);
      const count = readSync(fd, block);
      if (count === 0) return Buffer.concat(blocks);
      blocks.push(block.subarray(0, count));
      length += count;
    }
    return null;
  });
}

/** The first line that is not UTF-8, from 1; the last line if all are. */
export function firstNonUtf8Line(bytes: Uint8Array): number {
  for (let line = 1, start = 0; ; line++) {
    const end = bytes.indexOf(0x0a, start);
    if (end === -1 || !isUtf8(bytes.subarray(start, end))) return line;
    start = end + 1;
  }
}

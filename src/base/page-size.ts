import { readFileSync } from 'node:fs';

/** getauxval(3) */
const pageSizeEntry = 6n;

let known: number | undefined;

/** The size of a memory page of this host. Kernels for arm64 use 4, 16 or 64 KiB. */
export function pageBytes(): number {
  known ??= pageBytesIn(readFileSync('/proc/self/auxv'));
  return known;
}

/** `auxv` consists of pairs of 64-bit numbers: a type and a value. */
export function pageBytesIn(auxv: Buffer): number {
  for (let at = 0; at + 16 <= auxv.length; at += 16) {
    if (auxv.readBigUInt64LE(at) === pageSizeEntry) return Number(auxv.readBigUInt64LE(at + 8));
  }
  throw new Error('/proc/self/auxv has no page size');
}

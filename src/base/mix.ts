/** Spreads each bit of a 32-bit number over the signed result. It is the finalizer of MurmurHash3, and not cryptographic. */
export function mix(value: number): number {
  const first = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35);
  return second ^ (second >>> 16);
}

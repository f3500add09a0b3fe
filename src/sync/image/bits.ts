/** Sets of piece numbers with one bit for each piece. Bits beyond the end count as unset. */

export function noBits(count: number): Buffer {
  return Buffer.alloc(Math.ceil(count / 8));
}

export function hasBit(bits: Uint8Array, at: number): boolean {
  return (((bits[at >> 3] ?? 0) >> (at & 7)) & 1) === 1;
}

export function setBit(bits: Uint8Array, at: number, on: boolean): void {
  const [byte, mask] = [bits[at >> 3] ?? 0, 1 << (at & 7)];
  bits[at >> 3] = on ? byte | mask : byte & ~mask;
}

export function bitsWhere(count: number, holds: (at: number) => boolean): Buffer {
  const bits = noBits(count);
  for (let at = 0; at < count; at++) if (holds(at)) setBit(bits, at, true);
  return bits;
}

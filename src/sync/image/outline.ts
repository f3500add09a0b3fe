import { mix } from '../../base/mix.ts';
import { hasBit } from './bits.ts';

/**
 * Divides bytes at boundaries that depend on the content, so that equal parts are found after an insertion. An *outline*
 * lists consecutive parts with 8 bytes each: a hash of 48 bits and the size. The hash only finds candidates. The digest
 * of the chunk decides whether the result is right.
 */

export const entryBytes = 8;
/** A segment has 384 bytes on average, and a group has 32 segments. */
const segmentBytes = { min: 128, max: 2_048 };
const maxGroupBytes = 0xffff - segmentBytes.max;

/** Arbitrary numbers. A node with other ones would find nothing to reuse. */
const gears = Int32Array.from({ length: 256 }, (_, byte) => mix(mix(byte + 1)));

export interface Outlines {
  readonly groups: Buffer;
  readonly segments: Buffer;
}

function writeEntry(outline: Buffer, at: number, low: number, high: number, size: number): number {
  outline.writeInt32LE(mix(low), at);
  return outline.writeInt32LE((mix(high) << 16) | size, at + 4);
}

export function outlinesOf(bytes: Uint8Array): Outlines {
  const max = entryBytes * Math.ceil(bytes.length / segmentBytes.min);
  const [segments, groups] = [Buffer.allocUnsafe(max), Buffer.allocUnsafe(max)];
  let [segmentsEnd, groupsEnd, groupStart, groupLow, groupHigh] = [0, 0, 0, 0, 0];
  for (let at = 0; at < bytes.length;) {
    const start = at;
    const earliest = start + segmentBytes.min;
    const latest = Math.min(bytes.length, start + segmentBytes.max);
    let rolling = 0;
    let low = 0;
    let high = 0;
    while (at < latest) {
      const gear = gears[bytes[at++]!]!;
      rolling = ((rolling << 1) + gear) | 0;
      low = (Math.imul(low, 0x01000193) + gear) | 0;
      high = ((high << 5) | (high >>> 27)) ^ low;
      if (rolling >>> 24 === 0 && at >= earliest) break;
    }
    segmentsEnd = writeEntry(segments, segmentsEnd, low, high, at - start);
    groupLow = mix(groupLow ^ low);
    groupHigh = mix(groupHigh ^ high);
    if (mix(low) >>> 27 !== 0 && at - groupStart <= maxGroupBytes && at < bytes.length) continue;
    groupsEnd = writeEntry(groups, groupsEnd, groupLow, groupHigh, at - groupStart);
    [groupStart, groupLow, groupHigh] = [at, 0, 0];
  }
  return { groups: Buffer.from(groups.subarray(0, groupsEnd)), segments: segments.subarray(0, segmentsEnd) };
}

/** Throws if the outline ends within an entry. */
export function sizesIn(outline: Buffer): readonly number[] {
  if (outline.length % entryBytes !== 0) throw new Error('the outline is malformed');
  return Array.from({ length: outline.length / entryBytes }, (_, index) =>
    outline.readUInt16LE(index * entryBytes + 4),
  );
}

export function sum(sizes: readonly number[]): number {
  return sizes.reduce((total, size) => total + size, 0);
}

/** `whole` consists of parts with these sizes. Returns it without those in `found`. */
export function without(whole: Buffer, sizes: readonly number[], found: Uint8Array): Buffer {
  const rest = Buffer.allocUnsafe(whole.length);
  let [at, length] = [0, 0];
  for (const [index, size] of sizes.entries()) {
    if (!hasBit(found, index)) length += whole.copy(rest, length, at, at + size);
    at += size;
  }
  return rest.subarray(0, length);
}

/** The inverse of `without`. Null: the lengths do not match. */
export function merged(sizes: readonly number[], found: Uint8Array, local: Buffer, rest: Buffer): Buffer | null {
  const localBytes = sum(sizes.filter((_, index) => hasBit(found, index)));
  if (local.length !== localBytes || rest.length !== sum(sizes) - localBytes) return null;
  const whole = Buffer.allocUnsafe(local.length + rest.length);
  let [inLocal, inRest] = [0, 0];
  for (const [index, size] of sizes.entries()) {
    if (hasBit(found, index)) inLocal += local.copy(whole, inLocal + inRest, inLocal, inLocal + size);
    else inRest += rest.copy(whole, inLocal + inRest, inRest, inRest + size);
  }
  return whole;
}

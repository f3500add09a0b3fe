// Sums the sizes of distinct extents in bounded memory.
import type { Extent } from './extents.ts';

/** The bytes of extents by their key. Only `ExtentSample.add` fills it. */
export type ExtentSet = Map<number, number>;

/** A set of this size takes about 6 MiB, and gives sums within about 1%. */
const defaultMaxExtents = 2 ** 17;

/** A number from 0 to 1 that looks random and depends only on the key. */
function hashOf(key: number): number {
  let hash = Math.imul(Math.floor(key / 2 ** 32), 0x9e3779b1) ^ key;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return ((hash ^ (hash >>> 16)) >>> 0) / 2 ** 32;
}

/**
 * Counts all extents until a set is full. From then on, a small extent counts as a whole unit or not at all, with a
 * probability that keeps the sum. Its key decides, so all sets of one sample have the same extents and can be compared.
 */
export class ExtentSample {
  readonly #maxExtents: number;
  #unitBytes = 0;

  constructor(maxExtents = defaultMaxExtents) {
    this.#maxExtents = maxExtents;
  }

  get isExact(): boolean {
    return this.#unitBytes === 0;
  }

  /** Returns the bytes that are new to `known`. */
  add(known: ExtentSet, { key, bytes }: Pick<Extent, 'key' | 'bytes'>): number {
    const more = this.#weightOf(key, bytes) - this.#weightOf(key, known.get(key) ?? 0);
    if (more <= 0) return 0;
    known.set(key, bytes);
    while (known.size > this.#maxExtents) {
      this.#unitBytes = Math.max(4096, 2 * this.#unitBytes);
      for (const [each, size] of known) if (this.#weightOf(each, size) === 0) known.delete(each);
    }
    return more;
  }

  #weightOf(key: number, bytes: number): number {
    return bytes > hashOf(key) * this.#unitBytes ? Math.max(bytes, this.#unitBytes) : 0;
  }
}

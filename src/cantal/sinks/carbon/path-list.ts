/** FNV-1a. */
function hashOf(bytes: Uint8Array, start: number, end: number): number {
  let hash = 0x811c9dc5 | 0;
  for (let at = start; at < end; at++) hash = Math.imul(hash ^ bytes[at]!, 0x01000193);
  return hash;
}

/**
 * Distinct ASCII paths, numbered from 0. They are stored as bytes outside V8's heap. Strings in a Map would need twice
 * the memory, and each garbage collection would visit them.
 */
export class PathList {
  count = 0;
  bytes: Buffer = Buffer.allocUnsafeSlow(4096);
  /** Path `n` is the bytes from `starts[n]` to `starts[n + 1]`. */
  starts: Uint32Array = new Uint32Array(64);
  /** A hash table with linear probing, at most half full. Entries are the number of a path plus 1; 0: free. */
  #table = new Uint32Array(128);

  /** Returns the number of the path, and adds it if it is new. */
  numberOf(path: string): number {
    this.#reserve(path.length);
    const start = this.starts[this.count]!;
    const end = start + this.bytes.write(path, start, 'latin1');
    const entry = this.#find(start, end);
    if (this.#table[entry] === 0) {
      this.count += 1;
      this.starts[this.count] = end;
      this.#table[entry] = this.count;
    }
    return this.#table[entry]! - 1;
  }

  /** Returns the entry of the path with these bytes, or the free entry for it. */
  #find(start: number, end: number): number {
    const { bytes, starts } = this;
    const mask = this.#table.length - 1;
    for (let entry = hashOf(bytes, start, end) & mask; ; entry = (entry + 1) & mask) {
      const next = this.#table[entry]!;
      if (next === 0 || bytes.compare(bytes, start, end, starts[next - 1], starts[next]) === 0) return entry;
    }
  }

  #reserve(length: number): void {
    const used = this.starts[this.count]!;
    if (used + length > this.bytes.length) {
      // The unused part is not initialized, so it takes no memory.
      const bytes = Buffer.allocUnsafeSlow(2 * (used + length));
      this.bytes.copy(bytes, 0, 0, used);
      this.bytes = bytes;
    }
    if (this.count + 1 < this.starts.length) return;
    const starts = new Uint32Array(2 * this.starts.length);
    starts.set(this.starts);
    this.starts = starts;
    this.#table = new Uint32Array(2 * starts.length);
    for (let path = 0; path < this.count; path++) this.#table[this.#find(starts[path]!, starts[path + 1]!)] = path + 1;
  }
}

/** Tags of values (lobject.h). The low four bits are the type of lua.h. */
export const luaTag = {
  nil: 0,
  false: 1,
  true: 17,
  integer: 3,
  float: 19,
  shortString: 68,
  longString: 84,
  table: 69,
} as const;

/** Sizes of a TValue and a Node. A node begins with its value. */
export const valueBytes = 16;
export const nodeBytes = 24;

/**
 * Reads Lua's objects in the memory of a VM, which is several times faster than the C API. The offsets are those of
 * lobject.h in Lua 5.4 with 32-bit pointers; package.json pins the build. Valid until the VM allocates.
 */
export class LuaHeap {
  readonly bytes: Buffer;
  readonly #view: DataView;

  constructor(bytes: Buffer) {
    this.bytes = bytes;
    this.#view = new DataView(bytes.buffer);
  }

  tag(value: number): number {
    return this.#view.getUint8(value + 8);
  }
  isEmpty(value: number): boolean {
    return (this.tag(value) & 15) === 0;
  }
  pointer(value: number): number {
    return this.#view.getUint32(value, true);
  }
  float(value: number): number {
    return this.#view.getFloat64(value, true);
  }
  /** Rounded beyond 2^53. */
  integer(value: number): number {
    return this.#view.getInt32(value + 4, true) * 2 ** 32 + this.#view.getUint32(value, true);
  }
  exactInteger(value: number): bigint {
    return this.#view.getBigInt64(value, true);
  }

  textStart(string: number): number {
    return string + 16;
  }
  textEnd(string: number): number {
    const isShort = (this.#view.getUint8(string + 4) & 16) === 0;
    return string + 16 + (isShort ? this.#view.getUint8(string + 7) : this.pointer(string + 12));
  }

  array(table: number): number {
    return this.pointer(table + 12);
  }
  arraySize(table: number): number {
    const limit = this.pointer(table + 8);
    // The length operator may lower the limit. The real size is then the next power of two.
    const isReal = (this.#view.getUint8(table + 6) & 128) === 0 || limit === 0;
    return isReal ? limit : 1 << (32 - Math.clz32(limit - 1));
  }
  nodes(table: number): number {
    return this.pointer(table + 16);
  }
  nodesEnd(table: number): number {
    return this.nodes(table) + (nodeBytes << this.#view.getUint8(table + 7));
  }
  /** 0: none. */
  metatable(table: number): number {
    return this.pointer(table + 24);
  }

  keyTag(node: number): number {
    return this.#view.getUint8(node + 9);
  }
  /** For pointer() and integer(). */
  key(node: number): number {
    return node + 16;
  }
}

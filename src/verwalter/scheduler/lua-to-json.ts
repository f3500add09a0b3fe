import { isUtf8 } from 'node:buffer';
import type { LuaState } from './lua-api.ts';
import { maxDepth, maxWhole } from './lua-data.ts';
import { LuaHeap, luaTag, nodeBytes, valueBytes } from './lua-heap.ts';
import type { LuaVm } from './lua-vm.ts';

/** Addresses of the marks, as lua_topointer gives them. */
export interface ReadMarks {
  readonly null: number;
  readonly array: number;
  readonly object: number;
  readonly readArray: number;
}

export interface Reading {
  /** The name of the root value in messages. */
  readonly name: string;
  /** Called for NaN and infinities. If it returns, they become null. */
  readonly notFinite: (path: string) => void;
  /** Has to throw. */
  readonly fail: (message: string) => never;
}

/** Returns the value at the top of the stack as canonical JSON (RFC 8785). Must run within a Lua call. */
export function readJson(vm: LuaVm, state: LuaState, marks: ReadMarks, reading: Reading): Buffer {
  const { api } = vm;
  // The C API tells the address of a table, but not that of a value on the stack.
  api.lua_createtable(state, 1, 0);
  api.lua_pushvalue(state, -2);
  api.lua_rawseti(state, -2, 1n);
  const heap = new LuaHeap(vm.bytes());
  const writer = new JsonWriter(heap, marks, reading);
  writer.value(heap.array(api.lua_topointer(state, -1)));
  api.lua_settop(state, -2);
  return writer.written();
}

interface Field {
  readonly key: string | number;
  readonly name: string;
  /** The address of the key; 0 for a number. */
  readonly string: number;
  readonly value: number;
}

const kindNames = ['nil', 'boolean', 'userdata', 'number', 'string', 'table', 'function', 'userdata', 'thread'];
/** Tables that occur many times can make the text far larger than the VM. */
const maxBytes = 256 * 1024 * 1024;
const quote = 0x22;
const backslash = 0x5c;

class JsonWriter {
  /** V8 discards the optimized code of a class at each full collection that finds no instance of it. */
  static readonly specimen = new JsonWriter(new LuaHeap(Buffer.alloc(8)), {} as ReadMarks, {} as Reading);

  readonly #heap: LuaHeap;
  readonly #marks: ReadMarks;
  readonly #reading: Reading;
  readonly #path: (string | number)[] = [];
  readonly #open: number[] = [];
  readonly #names = new Map<number, string>();
  #out = Buffer.allocUnsafe(1024);
  #size = 0;

  constructor(heap: LuaHeap, marks: ReadMarks, reading: Reading) {
    this.#heap = heap;
    this.#marks = marks;
    this.#reading = reading;
  }

  written(): Buffer {
    return this.#out.subarray(0, this.#size);
  }

  value(at: number): void {
    const heap = this.#heap;
    const tag = heap.tag(at);
    if (tag === luaTag.table) this.#table(heap.pointer(at));
    else if (isString(tag)) this.#string(heap.pointer(at));
    else this.#ascii(this.#scalar(at, tag));
  }

  #scalar(at: number, tag: number): string {
    switch (tag) {
      case luaTag.nil:
        return 'null';
      case luaTag.true:
        return 'true';
      case luaTag.false:
        return 'false';
      case luaTag.integer: {
        const whole = this.#heap.integer(at);
        if (Math.abs(whole) >= maxWhole && this.#heap.exactInteger(at) !== BigInt(Math.sign(whole) * maxWhole)) {
          this.#fail('integer beyond 2^53');
        }
        return String(whole);
      }
      case luaTag.float: {
        const number = this.#heap.float(at);
        if (Number.isFinite(number)) return String(number);
        this.#reading.notFinite(this.#where());
        return 'null';
      }
      default:
        return this.#fail(`a ${kindNames[tag & 15]} cannot be written as JSON`);
    }
  }

  #table(table: number): void {
    const marks = this.#marks;
    if (table === marks.null) {
      this.#ascii('null');
      return;
    }
    if (this.#path.length >= maxDepth) this.#fail(`nested deeper than ${maxDepth}`);
    if (this.#open.includes(table)) this.#fail('the table contains itself');
    this.#open.push(table);
    const meta = this.#heap.metatable(table);
    const isMarkedList = meta === marks.array || meta === marks.readArray;
    const content = meta === 0 || isMarkedList || meta === marks.object ? 0 : this.#frozenContent(meta);
    if (content !== 0) this.#table(content);
    else {
      const fields = this.#fields(table);
      const isList = isRun(fields);
      if (meta === marks.array && !isList) this.#fail('json.array with a key that is not 1..n');
      if (isList && meta !== marks.object && (fields.length > 0 || isMarkedList)) this.#list(fields);
      else this.#object(fields);
    }
    this.#open.pop();
  }

  /** A frozen table is empty; its metatable holds the content. 0: the table is not frozen. */
  #frozenContent(meta: number): number {
    const heap = this.#heap;
    for (let node = heap.nodes(meta), end = heap.nodesEnd(meta); node < end; node += nodeBytes) {
      if (heap.tag(node) !== luaTag.table || !isString(heap.keyTag(node))) continue;
      const key = heap.pointer(heap.key(node));
      if (heap.bytes.toString('latin1', heap.textStart(key), heap.textEnd(key)) === '__frozen')
        return heap.pointer(node);
    }
    return 0;
  }

  #fields(table: number): Field[] {
    const heap = this.#heap;
    const fields: Field[] = [];
    for (
      let key = 1, size = heap.arraySize(table), value = heap.array(table);
      key <= size;
      key++, value += valueBytes
    ) {
      if (!heap.isEmpty(value)) fields.push({ key, name: String(key), string: 0, value });
    }
    for (let value = heap.nodes(table), end = heap.nodesEnd(table); value < end; value += nodeBytes) {
      if (heap.isEmpty(value)) continue;
      const tag = heap.keyTag(value);
      if (isString(tag)) {
        const string = heap.pointer(heap.key(value));
        const name = this.#name(string);
        fields.push({ key: name, name, string, value });
      } else if (tag === luaTag.integer) {
        const key = heap.integer(heap.key(value));
        fields.push({ key, name: String(key), string: 0, value });
      } else this.#fail(`a key is a ${kindNames[tag & 15]}, not a string`);
    }
    return fields;
  }

  #list(fields: readonly Field[]): void {
    const values = new Array<number>(fields.length);
    for (const { key, value } of fields) values[(key as number) - 1] = value;
    this.#ascii('[');
    for (let at = 0; at < values.length; at++) {
      if (at > 0) this.#ascii(',');
      this.#path.push(at + 1);
      this.value(values[at] as number);
      this.#path.pop();
    }
    this.#ascii(']');
  }

  #object(fields: Field[]): void {
    sortFields(fields);
    this.#ascii('{');
    let before: string | undefined;
    for (const { key, name, string, value } of fields) {
      this.#path.push(name === before ? name : key);
      if (name === before) this.#fail('the key is there as number and as string');
      if (before !== undefined) this.#ascii(',');
      if (string === 0) this.#ascii(`"${name}"`);
      else this.#string(string);
      this.#ascii(':');
      this.value(value);
      this.#path.pop();
      before = name;
    }
    this.#ascii('}');
  }

  #string(string: number): void {
    const { bytes } = this.#heap;
    const start = this.#heap.textStart(string);
    const end = this.#heap.textEnd(string);
    const out = this.#room(end - start + 2);
    let to = this.#size;
    out[to++] = quote;
    for (let at = start; at < end; at++) {
      const byte = bytes[at] as number;
      if (byte < 32 || byte > 127 || byte === quote || byte === backslash) {
        const text = JSON.stringify(this.#decode(string));
        this.#size += this.#room(Buffer.byteLength(text)).write(text, this.#size);
        return;
      }
      out[to++] = byte;
    }
    out[to++] = quote;
    this.#size = to;
  }

  #name(string: number): string {
    let name = this.#names.get(string);
    if (name === undefined) {
      name = this.#decode(string);
      this.#names.set(string, name);
    }
    return name;
  }

  #decode(string: number): string {
    const { bytes } = this.#heap;
    const start = this.#heap.textStart(string);
    const end = this.#heap.textEnd(string);
    const text = bytes.toString('utf8', start, end);
    if (text.includes('\ufffd') && !isUtf8(bytes.subarray(start, end))) this.#fail('the string is not UTF-8');
    return text;
  }

  #ascii(text: string): void {
    const out = this.#room(text.length);
    for (let at = 0; at < text.length; at++) out[this.#size++] = text.charCodeAt(at);
  }

  #room(bytes: number): Buffer {
    if (this.#size + bytes > this.#out.length) this.#grow(this.#size + bytes);
    return this.#out;
  }

  #grow(needed: number): void {
    const { name, fail } = this.#reading;
    if (needed > maxBytes) fail(`${name}: larger than ${maxBytes / 1024 / 1024} MiB as JSON`);
    const larger = Buffer.allocUnsafe(Math.min(4 * needed, maxBytes));
    larger.set(this.written());
    this.#out = larger;
  }

  #where(): string {
    return (
      this.#reading.name + this.#path.map((part) => (typeof part === 'number' ? `[${part}]` : `.${part}`)).join('')
    );
  }

  #fail(text: string): never {
    return this.#reading.fail(`${this.#where()}: ${text}`);
  }
}

function isString(tag: number): boolean {
  return tag === luaTag.shortString || tag === luaTag.longString;
}

/** Sorts by UTF-16 code units (RFC 8785). Avoids the overhead of sort() for the many tables with few fields. */
function sortFields(fields: Field[]): void {
  if (fields.length > 12) {
    fields.sort((a, b) => (a.name < b.name ? -1 : 1));
    return;
  }
  for (let at = 1; at < fields.length; at++) {
    const field = fields[at] as Field;
    let to = at;
    for (; to > 0 && (fields[to - 1] as Field).name > field.name; to--) fields[to] = fields[to - 1] as Field;
    fields[to] = field;
  }
}

/** The keys are exactly the numbers 1..n, in some order. */
function isRun(fields: readonly Field[]): boolean {
  for (const { key } of fields) if (typeof key !== 'number' || key < 1 || key > fields.length) return false;
  return true;
}

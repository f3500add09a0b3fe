// The kinds of shared records. Each file records.ts declares those of its subject.
import type * as v from 'valibot';
import type { Json } from '../base/json.ts';
import { type Parsed, type Schema, tryParse } from '../base/schema.ts';

/** Values by key; null removes one. */
export type Changes = Readonly<Record<string, Json>>;

/** The store of the agent, or a file that a command has read. */
interface Getter {
  get(key: string): Json | undefined;
}
interface Lister {
  all(kind: string): ReadonlyMap<string, Json>;
}

export interface RecordRules {
  readonly schema: Schema;
  readonly maxBytes: number;
}

/** The records KIND/NAME. A value that does not match the schema counts as not set, but stays stored. */
export interface RecordKind<T> {
  readonly kind: string;
  key(name: string): string;
  /** For a value that the caller has already. */
  read(value: Json | undefined): T | null;
  get(records: Getter, name: string): T | null;
  /** In order of their names. */
  all(records: Lister): ReadonlyMap<string, T>;
  /** The lowest number below `count` that names no record. One that does not match the schema keeps its number. */
  freeNumber(records: Lister, count: number): string | undefined;
  /** For `set` of the store. Null removes the record. */
  change(name: string, value: T | null): Changes;
}

/** A record that exists once, such as settings. */
export interface SingleRecord<T> {
  readonly key: string;
  read(value: Json | undefined): T | null;
  get(records: Getter): T | null;
  change(value: T | null): Changes;
}

export const usualMaxBytes = 4 * 1024;
/** A secret of 16 KiB has about 22 KiB when it is sealed. Other credentials may have keys and certificates. */
export const sealedMaxBytes = 24 * 1024;

const registry = new Map<string, RecordRules>();

/** By kind, or by key for a single record. It has the declarations that this process has loaded. */
export const declaredRecords: ReadonlyMap<string, RecordRules> = registry;

export function rulesOf(key: string): RecordRules | undefined {
  return registry.get(key) ?? registry.get(key.slice(0, key.indexOf('/')));
}

export function recordKind<S extends v.GenericSchema>(
  kind: string,
  schema: S,
  maxBytes = usualMaxBytes,
): RecordKind<Parsed<S>> {
  const read = register(kind, schema, maxBytes);
  const key = (name: string): string => `${kind}/${name}`;
  return {
    kind,
    key,
    read,
    get: (records, name) => read(records.get(key(name))),
    all(records) {
      const values = [...records.all(kind)].map(([name, value]) => [name, read(value)] as const);
      return new Map(values.filter((entry): entry is [string, Parsed<S>] => entry[1] !== null));
    },
    freeNumber(records, count) {
      const taken = records.all(kind);
      return Array.from({ length: count }, (_, index) => String(index)).find((name) => !taken.has(name));
    },
    change: (name, value) => ({ [key(name)]: storable(value) }),
  };
}

export function singleRecord<S extends v.GenericSchema>(
  key: `${string}/${string}`,
  schema: S,
  maxBytes = usualMaxBytes,
): SingleRecord<Parsed<S>> {
  const read = register(key, schema, maxBytes);
  return { key, read, get: (records) => read(records.get(key)), change: (value) => ({ [key]: storable(value) }) };
}

/** Records are signed in their canonical form, which has no undefined fields. */
function storable(value: unknown): Json {
  return JSON.parse(JSON.stringify(value));
}

function register<S extends v.GenericSchema>(
  name: string,
  schema: S,
  maxBytes: number,
): (value: Json | undefined) => Parsed<S> | null {
  if (registry.has(name)) throw new Error(`stellwerk: two declarations of the records ${name}`);
  registry.set(name, { schema, maxBytes });
  // The store keeps a value until it changes, and some are read in each round of the scheduler.
  const known = new WeakMap<object, Parsed<S> | null>();
  return (value) => {
    if (value === undefined || value === null) return null;
    if (typeof value !== 'object') return tryParse(schema, value) ?? null;
    if (!known.has(value)) known.set(value, tryParse(schema, value) ?? null);
    return known.get(value) ?? null;
  };
}

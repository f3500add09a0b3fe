import { isMap, isScalar, isSeq, type Node } from 'yaml';
import { type Invalid, invalid, type Reading, refuseKind, type Schema } from './schema.ts';
import { suggestion } from './suggest.ts';

/** One key of a record: whether it is required, and its default. */
export type Field<T> = {
  readonly schema: Schema<T>;
  readonly description?: string;
  /** A valid value in YAML, for messages. */
  readonly example?: string | undefined;
} & ({ readonly presence: 'required' } | { readonly presence: 'optional'; readonly fallback: T });

export interface RefusedField {
  readonly presence: 'refused';
  readonly reason: string;
  readonly harmless: readonly string[];
}

export function required<T>(schema: Schema<T>): { presence: 'required'; schema: Schema<T> } {
  return {
    presence: 'required',
    schema,
  };
}

export function optional<T, const F>(
  schema: Schema<T>,
  fallback: F,
): { presence: 'optional'; schema: Schema<T | F>; fallback: T | F } {
  return {
    presence: 'optional',
    schema,
    fallback,
  };
}

/**
 * A known but unsupported key. It is refused because ignoring it would mislead the user. The values in `harmless` match
 * the actual behaviour and are accepted.
 */
export function refused(reason: string, harmless: readonly string[] = []): RefusedField {
  return {
    presence: 'refused',
    reason,
    harmless,
  };
}

export type Fields = Readonly<Record<string, Field<unknown> | RefusedField>>;

export type Camel<Name extends string> = Name extends `${infer Head}-${infer Tail}`
  ? `${Head}${Capitalize<Camel<Tail>>}`
  : Name;

export type RecordOf<F extends Fields> = {
  readonly [Name in keyof F & string as F[Name] extends RefusedField ? never : Camel<Name>]: F[Name] extends {
    readonly schema: Schema<infer T>;
  }
    ? T
    : never;
};

/** The name of a key's field in the result of `record`. */
export function camel<Name extends string>(name: Name): Camel<Name> {
  return name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase()) as Camel<Name>;
}

/** Returns the path of a key within a mapping, for messages. */
export function keyBelow(key: string, name: string): string {
  return key === '' ? name : `${key}.${name}`;
}

interface Entry {
  readonly name: string;
  readonly keyNode: Node;
  readonly value: Node | null;
}

/** Returns the entries of a mapping and reports non-scalar keys. An empty value counts as an empty mapping. */
function entries(reading: Reading, given: Node | null, key: string, expected: string): readonly Entry[] | Invalid {
  const node = reading.resolve(given, key);
  if (node === invalid) return invalid;
  if (reading.isNothing(node)) return [];
  if (!isMap(node)) return refuseKind(reading, node, key, expected);
  const result: Entry[] = [];
  let sound = true;
  for (const { key: keyNode, value } of node.items as { key: Node | null; value: Node | null }[]) {
    const resolved = reading.resolve(keyNode, key);
    if (resolved === invalid || keyNode === null || !isScalar(resolved)) {
      if (resolved !== invalid) reading.refuse(keyNode, key, 'a key that is not a string');
      sound = false;
      continue;
    }
    const tag = reading.tagOf(resolved);
    if (tag !== null) {
      reading.refuse(keyNode, key, `tag ${tag} of a key; expected it behind the colon, before the value`);
      sound = false;
      continue;
    }
    result.push({ name: String(resolved.value), keyNode, value });
  }
  return sound ? result : invalid;
}

/**
 * A mapping with fixed keys. `-` and `_` are equivalent, and keys that begin with `_` are ignored. The result has
 * camelCase names. `meantBy` gives the keys that an unknown one may stand for.
 */
export function record<const F extends Fields>(
  what: string,
  fields: F,
  meantBy: (name: string) => readonly string[] = () => [],
): Schema<RecordOf<F>> & { readonly fields: F } {
  const names = Object.keys(fields);
  return {
    expected: what,
    fields,
    shape: { kind: 'record', what, fields },
    read(reading, given, key) {
      const list = entries(reading, given, key, what);
      if (list === invalid) return invalid;
      let sound = true;
      const found = new Map<string, Entry>();
      for (const entry of list) {
        if (entry.name.startsWith('_')) continue;
        const name = entry.name.replaceAll('_', '-');
        const place = keyBelow(key, name);
        if (!Object.hasOwn(fields, name)) {
          const meant = meantBy(name).find((each) => names.includes(each));
          const hint = meant
            ? `; did you mean ${meant}?${exampleText(meant, fields[meant], ' ')}`
            : suggestion(name, names);
          reading.refuse(entry.keyNode, keyBelow(key, entry.name), `unknown key in ${what}${hint}`);
          sound = false;
        } else if (found.has(name)) {
          reading.refuse(entry.keyNode, place, 'the key is there twice');
          sound = false;
        } else {
          found.set(name, entry);
          reading.places.set(place, reading.source.positionOf(entry.keyNode));
        }
      }
      const result: Record<string, unknown> = {};
      for (const [name, field] of Object.entries(fields)) {
        const value = readField(reading, field, found.get(name), given, keyBelow(key, name), what);
        if (value === invalid) sound = false;
        else if (field.presence !== 'refused') result[camel(name)] = value;
      }
      return sound ? (result as RecordOf<F>) : invalid;
    },
  };
}

function exampleText(name: string, field: Fields[string] | undefined, separator: string): string {
  const example = field?.presence === 'refused' ? undefined : field?.example;
  return example === undefined ? '' : `${separator}Example:  ${name}: ${example}`;
}

function readField(
  reading: Reading,
  field: Field<unknown> | RefusedField,
  entry: Entry | undefined,
  parent: Node | null,
  key: string,
  what: string,
): unknown {
  if (field.presence === 'refused') {
    if (entry === undefined || isHarmless(reading, entry.value, field.harmless)) return null;
    return reading.refuse(entry.keyNode, key, `not supported yet: ${field.reason}`);
  }
  // Other formats have a list in many places where these files have a mapping.
  if (field.example !== undefined && field.schema.shape?.kind === 'mapping' && isSeq(entry?.value))
    return refuseKind(reading, entry.value, key, field.schema.expected + exampleText(entry.name, field, '. '));
  if (entry !== undefined && isValue(reading, field, entry.value)) return field.schema.read(reading, entry.value, key);
  if (field.presence === 'optional') return field.fallback;
  return reading.refuse(entry?.keyNode ?? parent, key, `missing; ${what} needs ${field.schema.expected}`);
}

/**
 * Whether a node counts as a value. An empty node does if the schema accepts it, or as an empty list or mapping for a
 * required key.
 */
function isValue(reading: Reading, { presence, schema }: Field<unknown>, node: Node | null): boolean {
  if (schema.takesNothing === true || !reading.isNothing(node) || reading.tagOf(node) !== null) return true;
  const kind = schema.shape?.kind;
  return presence === 'required' && (kind === 'list' || kind === 'mapping');
}

function isHarmless(reading: Reading, node: Node | null, harmless: readonly string[]): boolean {
  return isScalar(node) && reading.tagOf(node) === null && harmless.includes(String(node.value));
}

export function list<T>(item: Schema<T>): Schema<readonly T[]> {
  const expected = `a list, each ${item.expected}`;
  return {
    expected,
    shape: { kind: 'list', item },
    read(reading, given, key) {
      const node = reading.resolve(given, key);
      if (node === invalid) return invalid;
      if (reading.isNothing(node)) return [];
      if (!isSeq(node)) return refuseKind(reading, node, key, expected);
      const values = (node.items as (Node | null)[]).map((each, index) => item.read(reading, each, `${key}[${index}]`));
      return values.includes(invalid) ? invalid : (values as readonly T[]);
    },
  };
}

/** A mapping with user-defined keys. Preserves their order. */
export function mapping<T>(name: Schema<string>, value: Schema<T>): Schema<ReadonlyMap<string, T>> {
  const expected = `a mapping of ${name.expected} to ${value.expected}`;
  return {
    expected,
    shape: { kind: 'mapping', name, value },
    read(reading, given, key) {
      const found = entries(reading, given, key, expected);
      if (found === invalid) return invalid;
      let sound = true;
      const result = new Map<string, T>();
      for (const entry of found) {
        const place = keyBelow(key, entry.name);
        reading.places.set(place, reading.source.positionOf(entry.keyNode));
        const checkedName = name.read(reading, entry.keyNode, place);
        const checkedValue = value.read(reading, entry.value, place);
        if (checkedName === invalid || checkedValue === invalid) sound = false;
        else if (result.has(checkedName)) {
          reading.refuse(entry.keyNode, place, 'the key is there twice');
          sound = false;
        } else result.set(checkedName, checkedValue);
      }
      return sound ? result : invalid;
    },
  };
}

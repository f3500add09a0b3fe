import { asRecord, type JsonRecord } from '../../client/json.ts';

/**
 * Defensive access to scheduler output, in which any field may be missing or have the wrong type. Such fields read as
 * null or empty. Wrong types are also reported in `odd`, with their path.
 */
export interface Shape {
  readonly path: string;
  readonly record: JsonRecord;
  /** Converts numbers and booleans to strings. Returns null for missing, empty and other values. */
  text(key: string): string | null;
  /** Accepts only finite numbers. */
  number(key: string): number | null;
  flag(key: string): boolean | null;
  list(key: string): readonly unknown[];
  /** The strings of a list. Other items are reported in `odd`. */
  texts(key: string): readonly string[];
  /** The nested object, or an empty one if it is missing. */
  at(key: string): Shape;
  /** The entries of an object of objects, in order. Other values are reported in `odd`. */
  each(key: string): readonly (readonly [string, Shape])[];
  has(key: string): boolean;
}

export function shapeOf(value: unknown, path: string, odd: string[]): Shape {
  const record = asRecord(value);
  const mine = (key: string): unknown => (Object.hasOwn(record, key) ? record[key] : undefined);
  const where = (key: string): string => (path === '' ? key : `${path}.${key}`);
  const wrong = (key: string, wanted: string): null => {
    odd.push(`${where(key)} is ${kindOf(mine(key))}, not ${wanted}`);
    return null;
  };
  const absent = (found: unknown): boolean => found === undefined || found === null;
  const listOf = (key: string): readonly unknown[] => {
    const found = mine(key);
    if (absent(found) || isEmptyRecord(found)) return [];
    return Array.isArray(found) ? found : (wrong(key, 'a list') ?? []);
  };
  const objectAt = (key: string): JsonRecord => {
    const found = mine(key);
    // An empty Lua table may have been encoded as a list.
    if (absent(found) || (Array.isArray(found) && found.length === 0)) return {};
    if (typeof found === 'object' && !Array.isArray(found)) return found as JsonRecord;
    return wrong(key, 'an object') ?? {};
  };
  return {
    path,
    record,
    has: (key) => !absent(mine(key)),
    text(key) {
      const found = mine(key);
      if (absent(found) || found === '') return null;
      return textOf(found) ?? wrong(key, 'a text');
    },
    number(key) {
      const found = mine(key);
      if (absent(found)) return null;
      return typeof found === 'number' && Number.isFinite(found) ? found : wrong(key, 'a number');
    },
    flag(key) {
      const found = mine(key);
      if (absent(found)) return null;
      return typeof found === 'boolean' ? found : wrong(key, 'true or false');
    },
    list: listOf,
    texts: (key) =>
      listOf(key).flatMap((item, index) => {
        const text = textOf(item);
        if (text === null) odd.push(`${where(key)}[${index}] is ${kindOf(item)}, not a text`);
        return text === null ? [] : [text];
      }),
    at: (key) => shapeOf(objectAt(key), where(key), odd),
    each(key) {
      const all = objectAt(key);
      return Object.keys(all).flatMap((name): (readonly [string, Shape])[] => {
        const item = all[name];
        const at = `${where(key)}.${name}`;
        if (typeof item === 'object' && item !== null && (!Array.isArray(item) || item.length === 0))
          return [[name, shapeOf(item, at, odd)]];
        if (item !== null) odd.push(`${at} is ${kindOf(item)}, not an object`);
        return [];
      });
    },
  };
}

export function isRecord(value: unknown): value is JsonRecord {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function isEmptyRecord(value: unknown): boolean {
  return isRecord(value) && Object.keys(value).length === 0;
}

function textOf(value: unknown): string | null {
  if (typeof value === 'string') return value;
  return typeof value === 'number' || typeof value === 'boolean' ? String(value) : null;
}

export function kindOf(value: unknown): string {
  if (value === null || value === undefined) return 'nothing';
  if (Array.isArray(value)) return 'a list';
  switch (typeof value) {
    case 'string':
      return 'a text';
    case 'number':
      return 'a number';
    case 'boolean':
      return String(value);
    default:
      return 'an object';
  }
}

const longestWords = 400;

/** Formats any value on one line, for key-value tables. */
export function wordsOf(value: unknown): string {
  if (value === null || value === undefined) return '–';
  const plain = textOf(value);
  if (plain !== null) return plain;
  if (Array.isArray(value) && value.every((item) => textOf(item) !== null)) return value.map(textOf).join(', ');
  const text = JSON.stringify(value);
  return text.length > longestWords ? `${text.slice(0, longestWords)}…` : text;
}

// Reads the fields of a request to the tree.
import { BadRequest } from './bad-request.ts';

export function expect(holds: boolean, key: string, what: string): asserts holds {
  if (!holds) throw new BadRequest(`${key}: expected ${what}`);
}

export function fieldsOf(value: unknown, key: string): Readonly<Record<string, unknown>> {
  expect(typeof value === 'object' && value !== null && !Array.isArray(value), key, 'an object');
  return value as Readonly<Record<string, unknown>>;
}

export function integerOf(value: unknown, key: string, first: number, last: number): number {
  const holds = typeof value === 'number' && Number.isInteger(value) && value >= first && value <= last;
  expect(holds, key, `an integer from ${first} to ${last}`);
  return value;
}

export function listOf<T>(value: unknown, key: string, read: (each: unknown, key: string) => T): readonly T[] {
  expect(Array.isArray(value), key, 'a list');
  return value.map((each, index) => read(each, `${key}[${index}]`));
}

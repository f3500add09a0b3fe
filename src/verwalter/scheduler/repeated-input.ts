import { isObject } from '../../base/json.ts';

// Most of an input are the parents and the runtime metadata. They are immutable and seldom change, so the thread of
// Lua keeps them instead of getting a copy for each round.

const largeKeys = ['parents', 'runtime'] as const;

export interface InputChange {
  /** The repeated keys are null, so that the order of keys stays. */
  readonly rest: unknown;
  readonly repeated: readonly string[];
}

export function changeOf(last: unknown, input: unknown): InputChange {
  if (!isObject(last) || !isObject(input)) return { rest: input, repeated: [] };
  const repeated = largeKeys.filter((key) => key in input && isSame(last[key], input[key]));
  return { rest: { ...input, ...Object.fromEntries(repeated.map((key) => [key, null])) }, repeated };
}

export function applyChange(last: unknown, { rest, repeated }: InputChange): unknown {
  if (!isObject(last) || !isObject(rest)) return rest;
  return { ...rest, ...Object.fromEntries(repeated.map((key) => [key, last[key]])) };
}

function isSame(a: unknown, b: unknown): boolean {
  if (!Array.isArray(a) || !Array.isArray(b)) return a === b;
  return a.length === b.length && a.every((item, at) => item === b[at]);
}
